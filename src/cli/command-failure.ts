import { failureText } from '../base/failure-text.js'
import { systemReason } from '../base/system-error.js'

/** Exit codes of the command-line tools. Scripts depend on them. */
export const EXIT = {
  ok: 0,
  /** The server rejected the request, or a command or flag is unknown. */
  error: 1,
  badConnection: 2,
  /** Invalid standard input or file of keys, or `check` found existing keys under its prefix. */
  invalidInput: 3,
  /** Unsupported output format or flag value. */
  badFeature: 4,
  /** The server cancelled a watch or a snapshot stream. */
  interrupted: 5,
  /** `etcdctl doctor` reported a BROKEN or DANGER finding. */
  findings: 6,
  /** `etcdutl rescue` created a data directory, but data is or may be lost. */
  dataLost: 7,
  /** `etcdctl apply --dry-run` found a difference. */
  differs: 8,
  /** `etcdctl lock --timeout` gave up. EX_TEMPFAIL, which few commands return themselves. */
  lockBusy: 75,
  badArguments: 128,
} as const

/**
 * Fails the command: prints `Error: ` and the message, unless it is empty, and sets the exit code.
 */
export class CommandFailure extends Error {
  override readonly name = 'CommandFailure'
  readonly exitCode: number

  constructor(message: string, exitCode: number = EXIT.error, cause?: unknown) {
    super(message, cause === undefined ? {} : { cause })
    this.exitCode = exitCode
  }
}

export const badArguments = (message: string): CommandFailure =>
  new CommandFailure(message, EXIT.badArguments)

/** A failed system call, worded as in Go: `open x: no such file or directory`. */
export const goFailure = (call: string, path: string, cause: unknown): CommandFailure =>
  new CommandFailure(`${call} ${path}: ${systemReason(cause) ?? failureText(cause)}`)
