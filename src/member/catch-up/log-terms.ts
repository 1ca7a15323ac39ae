import { type LogIndex, previousIndex, type Term } from '../../base/ids.js'
import type { LogPosition } from '../../core/raft/log-position.js'

/**
 * The terms of the Raft log, derived from the records of a WAL in the order of their writing.
 *
 * A WAL also has entries that a later leader overwrote, and entries from before a snapshot that
 * replaced the log. Once all records are added, an entry belongs to the log exactly if `termAt` its
 * index is its term (Raft §5.3).
 */
export class LogTerms {
  /** The first known entry of each term, ascending. No entry is missing after the first. */
  #starts: LogPosition[] = []
  #lastIndex: number

  /** `lastIndex` is the end of the log before the first record. */
  constructor(lastIndex: number) {
    this.#lastIndex = lastIndex
  }

  /** The number of terms, to which the memory use is proportional. */
  get count(): number {
    return this.#starts.length
  }

  /** Adds an entry, which replaces any earlier one with its index, and that one's successors. */
  addEntry({ index, term }: LogPosition): void {
    if (index > this.#lastIndex + 1) this.#starts = []
    const starts = this.#starts
    while ((starts.at(-1)?.index ?? -1) >= index) starts.pop()
    if (starts.at(-1)?.term !== term) starts.push({ index, term })
    this.#lastIndex = index
  }

  /** Adds a snapshot. Unless the log has its last entry, the snapshot has replaced the log. */
  addSnapshot(snapshot: LogPosition): void {
    const { index, term } = snapshot
    const isInLog = index <= this.#lastIndex && (this.termAt(index) ?? term) === term
    if (!isInLog) this.restartAt(snapshot)
  }

  /** Drops what is known before this entry, which is now the last one. */
  restartAt({ index, term }: LogPosition): void {
    this.#starts = [{ index, term }]
    this.#lastIndex = index
  }

  /** Undefined before the first known entry. Entries after the last one count as of its term. */
  termAt(index: LogIndex): Term | undefined {
    return this.#starts.findLast((start) => start.index <= index)?.term
  }

  /** Whether a record of the WAL is an entry of the log. */
  has({ index, term }: LogPosition): boolean {
    return this.termAt(index) === term
  }

  /** The highest index up to `index` whose term is at most `term`, or is unknown. */
  findConflictByTerm(index: LogIndex, term: Term): LogIndex {
    const later = this.#starts.find((start) => start.term > term)
    return later === undefined || later.index > index ? index : previousIndex(later.index)
  }
}
