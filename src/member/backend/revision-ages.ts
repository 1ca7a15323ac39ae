/** The number of samples per retention period. A revision's age is known to that fraction of it. */
const SAMPLES_PER_RETENTION = 32

/**
 * Finds the newest revision that is known to be older than the retention. Revisions carry no time,
 * so a revision counts as written when this process first saw it, which is never too early.
 */
export class RevisionAges {
  readonly #retentionMs: number
  /** The samples within the retention, oldest first; at most SAMPLES_PER_RETENTION + 1. */
  readonly #retained: { readonly atMs: number; readonly revision: number }[] = []
  #expired = 0

  constructor(retentionMs: number) {
    this.#retentionMs = retentionMs
  }

  /** The newest sampled revision that is older than the retention; 0 during the first period. */
  get expired(): number {
    return this.#expired
  }

  /** Records the current revision. `nowMs` is monotonic. */
  record(nowMs: number, revision: number): void {
    const retained = this.#retained
    while (retained[0] !== undefined && nowMs - retained[0].atMs >= this.#retentionMs)
      this.#expired = retained.shift()?.revision ?? 0
    const lastMs = retained.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY
    if (nowMs - lastMs >= this.#retentionMs / SAMPLES_PER_RETENTION)
      retained.push({ atMs: nowMs, revision })
  }
}
