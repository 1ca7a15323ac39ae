/** The timers of the peer transport. The simulator replaces them with virtual ones. */
export interface PeerTimers {
  /** Runs `work` once, after at least `delayMs`. Returns a function that cancels it. */
  later(delayMs: number, work: () => void): () => void
  /** Runs `work` at each interval. Returns a function that cancels it. */
  every(intervalMs: number, work: () => void): () => void
}

/** The timers of Node.js. */
export const NODE_TIMERS: PeerTimers = {
  later(delayMs, work) {
    const timer = setTimeout(work, delayMs)
    return () => clearTimeout(timer)
  },
  every(intervalMs, work) {
    const timer = setInterval(work, intervalMs)
    return () => clearInterval(timer)
  },
}
