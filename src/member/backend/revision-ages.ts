/** The number of samples per retention period. A revision's age is known to that fraction of it. */
const SAMPLES_PER_RETENTION = 32

/** The state of the MVCC store at one moment. */
export interface RevisionSample {
  readonly revision: number
  /** Rows that had become history by then, including those that compactions have freed. */
  readonly obsoleteRowCount: number
}

/**
 * Finds the newest revision that is known to be older than the retention. Revisions carry no time,
 * so a revision counts as written when this process first saw it, which is never too early.
 */
export class RevisionAges {
  readonly #retentionMs: number
  /** The samples within the retention, oldest first; at most SAMPLES_PER_RETENTION + 1. */
  readonly #retained: { readonly atMs: number; readonly sample: RevisionSample }[] = []
  #expired: RevisionSample | undefined

  constructor(retentionMs: number) {
    this.#retentionMs = retentionMs
  }

  /** The newest sample that is older than the retention; undefined during the first period. */
  get expired(): RevisionSample | undefined {
    return this.#expired
  }

  /** Records the present state. `nowMs` is monotonic. */
  record(nowMs: number, sample: RevisionSample): void {
    const retained = this.#retained
    while (retained[0] !== undefined && nowMs - retained[0].atMs >= this.#retentionMs)
      this.#expired = retained.shift()?.sample
    const lastMs = retained.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY
    if (nowMs - lastMs >= this.#retentionMs / SAMPLES_PER_RETENTION)
      retained.push({ atMs: nowMs, sample })
  }
}
