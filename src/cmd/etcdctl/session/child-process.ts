import { type ChildProcess, spawn } from 'node:child_process'
import { constants } from 'node:os'
import { systemReason } from '../../../base/system-error.js'
import type { Environment } from './environment.js'
import { stopProcessTree } from './process-tree.js'
import { aborted } from './signals.js'

/** Why a child process failed, worded as in Go. */
interface ChildFailure {
  readonly text: string
  /** The child's exit code, or 255 after a signal. Undefined if it could not be started. */
  readonly exitCode: number | undefined
}

const SIGNALLED_CODE = 255
/** Signals as Go names them. */
const SIGNAL_TEXTS: Readonly<Record<string, string>> = {
  SIGHUP: 'hangup',
  SIGINT: 'interrupt',
  SIGQUIT: 'quit',
  SIGABRT: 'aborted',
  SIGKILL: 'killed',
  SIGTERM: 'terminated',
  SIGPIPE: 'broken pipe',
  SIGSEGV: 'segmentation fault',
  SIGALRM: 'alarm clock',
}

function startFailure(program: string, error: NodeJS.ErrnoException): string {
  const { code, message } = error
  if (program.includes('/')) {
    return `fork/exec ${program}: ${systemReason(error) ?? message}`
  }
  const isMissing = code === 'ENOENT' || code === 'EACCES'
  return `exec: "${program}": ${isMissing ? 'executable file not found in $PATH' : message}`
}

/**
 * Runs a command without input and with this process's output. Resolves when it exits: to the
 * failure, or to undefined on success. If `stop` is aborted meanwhile, the command and its
 * descendants are stopped.
 */
export async function runChild(
  [program = '', ...args]: readonly string[],
  environment: Environment,
  stop?: AbortSignal,
): Promise<ChildFailure | undefined> {
  const child = spawn(program, args, {
    env: environment,
    stdio: ['ignore', 'inherit', 'inherit'],
  })
  const exited = exitOf(child, program)
  if (stop === undefined || child.pid === undefined) return exited
  await Promise.race([exited, aborted(stop)])
  if (child.exitCode === null && child.signalCode === null) await stopProcessTree(child.pid)
  return exited
}

function exitOf(child: ChildProcess, program: string): Promise<ChildFailure | undefined> {
  return new Promise((resolve) => {
    child.once('error', (error) =>
      resolve({ text: startFailure(program, error), exitCode: undefined }),
    )
    child.once('close', (exitCode, signal) => {
      if (exitCode === 0) resolve(undefined)
      else if (exitCode !== null) resolve({ text: `exit status ${exitCode}`, exitCode })
      else {
        const name = signal ?? 'SIGKILL'
        const text = SIGNAL_TEXTS[name] ?? `signal ${constants.signals[name]}`
        resolve({ text: `signal: ${text}`, exitCode: SIGNALLED_CODE })
      }
    })
  })
}
