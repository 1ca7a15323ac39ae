/** The current revision at a monotonic time. */
export interface TimedRevision {
  readonly atMs: number
  readonly revision: number
}

interface RevisionAgesOptions {
  /** A sample expires at this age. */
  readonly retentionMs: number
  /** The least time between two samples. */
  readonly intervalMs: number
}

/**
 * Samples of the current revision over a retention period. Revisions carry no time, so a revision
 * counts as written when it was first sampled, which is never too early.
 */
export class RevisionAges {
  readonly #options: RevisionAgesOptions
  readonly #retained: TimedRevision[] = []
  #expired = 0

  constructor(options: RevisionAgesOptions) {
    this.#options = options
  }

  /** The newest sampled revision that is older than the retention; 0 during the first period. */
  get expired(): number {
    return this.#expired
  }

  /** The samples within the retention, oldest first; at most one per interval. */
  get retained(): readonly TimedRevision[] {
    return this.#retained
  }

  /** Expires old samples, and adds one unless the last is more recent than the interval. */
  record(nowMs: number, revision: number): void {
    const { retentionMs, intervalMs } = this.#options
    const retained = this.#retained
    while (retained[0] !== undefined && nowMs - retained[0].atMs >= retentionMs)
      this.#expired = retained.shift()?.revision ?? 0
    const lastMs = retained.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY
    if (nowMs - lastMs >= intervalMs) retained.push({ atMs: nowMs, revision })
  }
}
