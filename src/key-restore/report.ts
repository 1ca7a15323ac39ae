/** Counts what a restore did, or would do, with each key. */

export const OUTCOMES = [
  /** The key was missing. */
  'recreated',
  /** The key had another value or lease. */
  'reverted',
  /** The key did not exist in the source. */
  'deleted',
  /** The key already has its old value and lease. */
  'unchanged',
  /** The key has another value or lease, and the restore does not revert keys. */
  'keptChanged',
  /** The key did not exist in the source, and the restore does not delete keys. */
  'keptNewer',
  /** Skipped: without its old lease, the key would never expire. */
  'leaseExpired',
  /** Skipped: a client may act on a lock or an election only through its own key. */
  'lock',
  /** Failed: another client changed the key after the restore was planned. */
  'conflict',
  /** Failed: the user may not write this key, or another key of its lease. */
  'denied',
  /** Failed: a transaction with only this key exceeds the member's request size limit. */
  'tooLarge',
] as const
export type Outcome = (typeof OUTCOMES)[number]

/** The most sample keys of one outcome. */
export const SAMPLE_KEYS_MAX = 5

export interface OutcomeCount {
  readonly count: number
  /** The smallest keys, in ascending order. */
  readonly samples: readonly string[]
}

export interface RestoreReport {
  readonly outcomes: Readonly<Record<Outcome, OutcomeCount>>
  /** The progress: `examined` of the `total` keys that the source has in the range. */
  readonly examined: number
  readonly total: number
  /** The number of keys whose transaction got no response. They have no outcome. */
  readonly inDoubt: number
}

const sumOf = ({ outcomes }: RestoreReport, ...names: readonly Outcome[]): number =>
  names.reduce((sum, name) => sum + outcomes[name].count, 0)

/** The number of keys that were written or deleted, or that would be. */
export const writtenCount = (report: RestoreReport): number =>
  sumOf(report, 'recreated', 'reverted', 'deleted')

/** The number of keys that should have been written and were not. 0 = the restore is complete. */
export const failedCount = (report: RestoreReport): number =>
  sumOf(report, 'conflict', 'denied', 'tooLarge')

const NONE: OutcomeCount = { count: 0, samples: [] }

/** Builds a report, in constant memory. */
export class Tally {
  readonly #outcomes = Object.fromEntries(OUTCOMES.map((name) => [name, NONE])) as Record<
    Outcome,
    OutcomeCount
  >
  #examined = 0
  #total = 0
  #inDoubt = 0

  add(outcome: Outcome, key: string): void {
    let { count, samples } = this.#outcomes[outcome]
    // Transactions complete in any order.
    const largest = samples[SAMPLE_KEYS_MAX - 1]
    if (largest === undefined || key < largest)
      samples = [...samples, key].sort().slice(0, SAMPLE_KEYS_MAX)
    this.#outcomes[outcome] = { count: count + 1, samples }
  }

  addInDoubt(count: number): void {
    this.#inDoubt += count
  }

  setProgress(examined: number, total: number): void {
    this.#examined = examined
    this.#total = total
  }

  report(): RestoreReport {
    return {
      outcomes: { ...this.#outcomes },
      examined: this.#examined,
      total: this.#total,
      inDoubt: this.#inDoubt,
    }
  }
}
