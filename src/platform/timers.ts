/**
 * The timers of the process. Node.js fires a timer of more than 2^31 - 1 ms after 1 ms, and
 * operators do write `720h`. These have the names of the global ones and take any delay.
 */

/** Longest delay that a timer of Node.js takes, ms: almost 25 days. */
export const TIMER_MS_MAX = 2 ** 31 - 1

type Timer = NodeJS.Timeout

/** Equal parts of a delay that each fit; an endless one is as long as numbers are exact. */
function partsOf(delayMs: number): { parts: number; partMs: number } {
  const wholeMs = Math.min(delayMs, Number.MAX_SAFE_INTEGER)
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
    // The same timer again, so that the caller can still end it.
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

/** Resolves after `delayMs`, or at once when `signal` ends the wait. */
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

/**
 * Milliseconds on a clock that only goes forward, from a moment of its own. `performance.now` says
 * the same, but loads more of Node.js than all that a short command does.
 */
export function monotonicMs(): number {
  const [seconds, nanoseconds] = process.hrtime()
  return seconds * 1000 + nanoseconds / 1e6
}
