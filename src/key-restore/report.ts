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
  /** The key has changed, and the restore does not revert keys, or not this change. */
  'keptChanged',
  /** The key did not exist in the source, and the restore does not delete keys. */
  'keptNewer',
  /** Skipped: without its old lease, the key would never expire. */
  'leaseExpired',
  /** Skipped: a client may act on a lock or an election only through its own key. */
  'lock',
  /** Skipped: the key currently has a lease, so it belongs to a running client. */
  'leased',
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
  /** The smallest keys, or all keys of a listed outcome, in ascending order. */
  readonly samples: readonly string[]
}

export interface RestoreReport {
  readonly outcomes: Readonly<Record<Outcome, OutcomeCount>>
  /** The progress: `examined` of the `total` keys that the source has in the range. */
  readonly examined: number
  readonly total: number
  /** The number of keys that may or may not have been written. They have no outcome. */
  readonly inDoubt: number
  /** The revisions that this run certainly wrote, in no particular order. */
  readonly revisions: readonly number[]
}

const sumOf = ({ outcomes }: RestoreReport, ...names: readonly Outcome[]): number =>
  names.reduce((sum, name) => sum + outcomes[name].count, 0)

/** The outcomes of keys that are written or deleted. */
export const WRITTEN: readonly Outcome[] = ['recreated', 'reverted', 'deleted']

/** The number of keys that were written or deleted, or that would be. */
export const writtenCount = (report: RestoreReport): number => sumOf(report, ...WRITTEN)

/** The number of keys that should have been written and were not. 0 = the restore is complete. */
export const failedCount = (report: RestoreReport): number =>
  sumOf(report, 'conflict', 'denied', 'tooLarge')

const NONE: OutcomeCount = { count: 0, samples: [] }

/** Builds a report. It keeps only samples of the keys, except for the listed outcomes. */
export class Tally {
  readonly #outcomes = Object.fromEntries(OUTCOMES.map((name) => [name, NONE])) as Record<
    Outcome,
    OutcomeCount
  >
  #examined = 0
  #total = 0
  readonly #revisions: number[] = []
  readonly #lists: ReadonlyMap<Outcome, string[]>

  constructor(listed: readonly Outcome[] = []) {
    this.#lists = new Map(listed.map((outcome) => [outcome, []]))
  }

  add(outcome: Outcome, key: string): void {
    this.#lists.get(outcome)?.push(key)
    let { count, samples } = this.#outcomes[outcome]
    // Transactions complete in any order.
    const largest = samples[SAMPLE_KEYS_MAX - 1]
    if (largest === undefined || key < largest)
      samples = [...samples, key].sort().slice(0, SAMPLE_KEYS_MAX)
    this.#outcomes[outcome] = { count: count + 1, samples }
  }

  addRevision(revision: number): void {
    this.#revisions.push(revision)
  }

  setProgress(examined: number, total: number): void {
    this.#examined = examined
    this.#total = total
  }

  /** The report so far, with samples only. */
  progress(): RestoreReport {
    const progress = { examined: this.#examined, total: this.#total }
    return { outcomes: { ...this.#outcomes }, ...progress, inDoubt: 0, revisions: this.#revisions }
  }

  report(inDoubt = 0): RestoreReport {
    const outcomes = { ...this.#outcomes }
    for (const [outcome, keys] of this.#lists)
      outcomes[outcome] = { count: keys.length, samples: keys.sort() }
    return { ...this.progress(), outcomes, inDoubt }
  }
}
