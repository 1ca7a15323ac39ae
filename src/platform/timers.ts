/**
 * Replacements for the global timers that accept any delay. Node.js fires a timer of more than 2^31
 * - 1 ms after 1 ms, and operators do write `720h`.
 */

/** Longest delay that Node.js supports, ms: almost 25 days. */
export const TIMER_MS_MAX = 2 ** 31 - 1

/** The interval of `waitWhile`, ms. */
const POLL_MS = 5

type Timer = NodeJS.Timeout

/** Splits a delay into equal supported parts. Infinity is capped at MAX_SAFE_INTEGER. */
function partsOf(delayMs: number): { parts: number; partMs: number } {
  // Node.js prints a warning for a negative delay, such as the time until an expired deadline.
  const wholeMs = Math.min(Math.max(delayMs, 0), Number.MAX_SAFE_INTEGER)
  const parts = Math.max(1, Math.ceil(wholeMs / TIMER_MS_MAX))
  return { parts, partMs: wholeMs / parts }
}

/** Runs `work` once after `delayMs`. */
export function setTimeout(work: () => void, delayMs: number): Timer {
  const { parts, partMs } = partsOf(delayMs)
  if (parts === 1) return globalThis.setTimeout(work, partMs)
  let left = parts
  const timer: Timer = globalThis.setTimeout(() => {
    left--
    // Reuse the timer, so that the caller can still clear it.
    if (left > 0) timer.refresh()
    else work()
  }, partMs)
  return timer
}

/** Runs `work` every `intervalMs`. */
export function setInterval(work: () => void, intervalMs: number): Timer {
  const { parts, partMs } = partsOf(intervalMs)
  if (parts === 1) return globalThis.setInterval(work, partMs)
  let left = parts
  return globalThis.setInterval(() => {
    left--
    if (left > 0) return
    left = parts
    work()
  }, partMs)
}

/** Resolves after `delayMs`, or as soon as `signal` is aborted. */
export function sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) {
      resolve()
      return
    }
    const finish = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', finish)
      resolve()
    }
    const timer = setTimeout(finish, delayMs)
    signal?.addEventListener('abort', finish)
  })
}

/** Polls `isBusy`. Resolves with true once it is false, or with false after `limitMs`. */
export async function waitWhile(
  isBusy: () => boolean | Promise<boolean>,
  limitMs: number,
): Promise<boolean> {
  const untilMs = monotonicMs() + limitMs
  while (await isBusy()) {
    if (monotonicMs() >= untilMs) return false
    await sleep(POLL_MS)
  }
  return true
}

/**
 * Monotonic milliseconds from an arbitrary origin. `performance.now` would do, but loading its
 * Node.js modules takes longer than all the work of a short command.
 */
export function monotonicMs(): number {
  const [seconds, nanoseconds] = process.hrtime()
  return seconds * 1000 + nanoseconds / 1e6
}

/** Resolves in the next event-loop iteration, after pending I/O and signals were handled. */
export const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))
