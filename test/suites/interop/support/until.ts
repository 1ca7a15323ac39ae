import { processTimeout } from './process-timeout.js'

type Probe<T> = () => Promise<T | undefined | false> | T | undefined | false

/** Waits `ms` milliseconds. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}

async function poll<T>(
  what: string,
  probe: Probe<T>,
  withinMs: number,
  timeoutError: (message: string) => Error,
): Promise<T> {
  const end = Date.now() + withinMs
  let last = ''
  let hasAssertionFailed = false
  while (Date.now() < end) {
    try {
      const answer = await probe()
      if (answer !== undefined && answer !== false) return answer
      last = ''
    } catch (error) {
      last = error instanceof Error ? error.message : String(error)
      hasAssertionFailed ||= error instanceof Error && error.name === 'AssertionError'
    }
    await pause(50)
  }
  const message = `not within ${withinMs} ms: ${what}${last === '' ? '' : ` (last: ${last})`}`
  throw hasAssertionFailed ? new Error(message) : timeoutError(message)
}

/**
 * Polls until `probe` returns something other than `undefined` or `false`, and returns that value.
 *
 * A probe that throws counts as "not yet". Throws after `withinMs`, with the last error's message. This is an assertion: the
 * test is not retried.
 */
export function until<T>(what: string, probe: Probe<T>, withinMs = 20_000): Promise<T> {
  return poll(what, probe, withinMs, (message) => new Error(message))
}

/**
 * Like `until`, for a process to start serving or a cluster to elect a leader. If the deadline expires, the test may be retried
 * once. Never use it to wait for data.
 */
export function untilReady<T>(what: string, probe: Probe<T>, withinMs = 60_000): Promise<T> {
  return poll(what, probe, withinMs, processTimeout)
}
