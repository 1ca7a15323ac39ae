/** The only error after which a test is retried; see test/support/retry-on-timeout.ts. */
class ProcessTimeoutError extends Error {
  override readonly name = 'ProcessTimeoutError'
}

/** Signals with which tests stop a process. Any other signal is a crash. */
const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGINT', 'SIGKILL', 'SIGTERM']

let hasProcessFailed = false

/** Records how a server process of this test file exited. */
export function recordExit(code: number | null, signal: NodeJS.Signals | null): void {
  hasProcessFailed ||= signal === null ? code !== 0 : !STOP_SIGNALS.includes(signal)
}

/**
 * The error for a process that did not become ready or did not respond in time.
 *
 * Once a server of this test file has crashed or failed to start, the error is an ordinary one: the timeout may be a symptom of
 * that failure, and a retry could hide it.
 */
export function processTimeout(message: string): Error {
  return hasProcessFailed ? new Error(message) : new ProcessTimeoutError(message)
}

export const isProcessTimeout = (error: unknown): boolean => error instanceof ProcessTimeoutError
