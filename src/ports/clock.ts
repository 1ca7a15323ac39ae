/** Interfaces to time, scheduling and randomness. Types only. */

export interface Clock {
  /** Milliseconds since an arbitrary start; never goes back, fractions allowed. */
  monotonicMs(): number
  /** Unix milliseconds; may step. */
  wallMs(): number
}

/** Runs work later on the member's thread. */
export interface Scheduler {
  /** Runs `work` once, after all ready input has been read, so that concurrent input is batched. */
  soon(work: () => void): void
  /**
   * Runs `work` once, as soon as the current call stack has returned. For input that arrives all at
   * once, when there is nothing to wait for.
   */
  next(work: () => void): void
  /** Runs `work` once, after at least `delayMs`. Returns a function that cancels it. */
  later(delayMs: number, work: () => void): () => void
}

export interface Entropy {
  /** An integer from 0 (inclusive) to `bound` (exclusive); `bound` from 1 to 2^32. */
  below(bound: number): number
}
