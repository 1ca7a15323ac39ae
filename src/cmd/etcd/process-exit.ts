import { existsSync } from 'node:fs'
import { isError } from '../../base/any-realm.js'
import { failureText } from '../../base/failure-text.js'
import { writeError } from '../../cli/standard-output.js'
import type { ProcessLog } from '../../platform/log/log.js'
import { exitBySignal } from '../../platform/process/exit-by-signal.js'

/** Exit code after an uncaught exception or invariant violation. */
const INVARIANT_EXIT_CODE = 70
const SIGNALS = ['SIGINT', 'SIGTERM'] as const

/** Prints the result of a command line that starts nothing, such as `--help` or an unknown flag. */
export function printOutcome(outcome: {
  readonly stdout: string
  readonly stderr: string
  readonly exitCode: number
}): void {
  process.stdout.write(outcome.stdout)
  writeError(outcome.stderr)
  process.exitCode = outcome.exitCode
}

/**
 * Error codes of a broken connection. EPIPE is excluded: standard output can fail with it too, and
 * logging that would loop.
 */
const CONNECTION_CODES = new Set([
  'ECONNABORTED',
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOTCONN',
  'ETIMEDOUT',
])

const isBrokenConnection = (error: unknown): boolean =>
  isError(error) && 'code' in error && CONNECTION_CODES.has(String(error.code))

/** Exits on any uncaught error: the state is unreliable, and no write may be acknowledged. */
export function exitOnUncaughtErrors(log: ProcessLog): void {
  const onError = (error: unknown): void => {
    if (isBrokenConnection(error)) {
      // Every user of the socket sees its close event, and the member's state is unaffected.
      log.warn('unhandled error on a broken connection', { error: failureText(error) })
      return
    }
    const stack = isError(error) ? (error.stack ?? error.message) : String(error)
    log.fatal('fatal: uncaught exception or invariant violation; exiting', { error: stack })
    log.flush()
    process.exit(INVARIANT_EXIT_CODE)
  }
  process.on('uncaughtException', onError)
  process.on('unhandledRejection', onError)
}

/** A program that exits immediately with code 0. */
const TRUE_PROGRAM = '/bin/true'

/** `process.execve` exists since Node.js 22.15, but not in the types of Node.js 20. */
type Execve = (file: string, words: readonly string[], env: NodeJS.ProcessEnv) => never

/**
 * Exits PID 1 of a container with code 0. A normal exit waits for all threads, and one may be
 * blocked for half a minute resolving the name of a member that is gone. `execve` ends them at
 * once.
 */
export function exitAsPid1(): never {
  const { execve } = process as { readonly execve?: Execve }
  if (execve !== undefined && existsSync(TRUE_PROGRAM)) execve(TRUE_PROGRAM, [TRUE_PROGRAM], {})
  return process.exit(0)
}

/**
 * On a signal, shuts down gracefully and then re-raises it, as etcd does. Supervisors check that.
 * Later signals are ignored: after Ctrl-C, a parent such as npm forwards a second SIGINT.
 */
export function stopOnSignals(stop: () => Promise<void>, log: ProcessLog): void {
  let isStopping = false
  for (const signal of SIGNALS) {
    process.on(signal, () => {
      if (isStopping) return
      isStopping = true
      log.info('received signal; shutting down', {
        signal: signal === 'SIGTERM' ? 'terminated' : 'interrupt',
      })
      void stop().then(() => {
        log.flush()
        if (process.pid === 1) exitAsPid1()
        for (const other of SIGNALS) process.removeAllListeners(other)
        exitBySignal(signal)
      })
    })
  }
}
