import { type LogIndex, nextIndex, previousIndex, type Term } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { Entry, Snapshot } from '../../wire/raftpb.js'
import { countWithin } from './entry-size.js'
import type { LogPosition } from './log-position.js'
import { maxIndex, minIndex } from './log-position.js'
import type { RaftLogger } from './logger.js'
import { NO_ENTRIES } from './message.js'

/**
 * The part of the log that may not be in stable storage yet: the entries from `offset` on, and
 * possibly a snapshot that precedes them. Entries below `offsetInProgress` are being written.
 * Invariant: offset <= offsetInProgress <= last + 1. The fields are read-only outside this class.
 */
export class UnstableLog {
  readonly #logger: RaftLogger
  /** The unstable entries start at #start. Earlier elements are stable and await removal. */
  #entries: Entry[] = []
  #start = 0
  /** Index of the first unstable entry, which may not exist yet. */
  offset: LogIndex
  offsetInProgress: LogIndex
  /** Index of the last entry of the whole log; `offset - 1` if there are no unstable entries. */
  last: LogIndex
  /** An incoming snapshot whose installation has not been confirmed. */
  snapshot: Snapshot | undefined
  #isSnapshotInProgress = false

  constructor(offset: LogIndex, logger: RaftLogger) {
    this.offset = offset
    this.offsetInProgress = offset
    this.last = previousIndex(offset)
    this.#logger = logger
  }

  get count(): number {
    return this.last + 1 - this.offset
  }

  /** The term at `index`, if the unstable log has it. */
  maybeTerm(index: LogIndex): Term | undefined {
    if (index < this.offset) {
      const metadata = this.snapshot?.metadata
      return metadata?.index === index ? metadata.term : undefined
    }
    return this.#entries[this.#start + (index - this.offset)]?.term
  }

  /** A copy of the entries that are not being written yet. */
  nextEntries(): readonly Entry[] {
    if (this.offsetInProgress > this.last) return NO_ENTRIES
    return this.#entries.slice(this.#start + (this.offsetInProgress - this.offset))
  }

  /** The snapshot, if it is not being written yet. */
  nextSnapshot(): Snapshot | undefined {
    return this.#isSnapshotInProgress ? undefined : this.snapshot
  }

  /** Marks all entries and the snapshot as being written. */
  acceptInProgress(): void {
    this.offsetInProgress = nextIndex(this.last)
    if (this.snapshot !== undefined) this.#isSnapshotInProgress = true
  }

  /** Marks entries up to `position` as stable. Ignored if that entry has since been replaced. */
  stableTo(position: LogPosition): void {
    const { index, term } = position
    const ourTerm = this.maybeTerm(index)
    if (ourTerm === undefined) {
      this.#logger.info(() => `entry at index ${index} missing from unstable log; ignoring`)
      return
    }
    if (index < this.offset) {
      this.#logger.info(() => `entry at index ${index} matched unstable snapshot; ignoring`)
      return
    }
    if (ourTerm !== term) {
      this.#logger.info(
        () =>
          `entry at (index,term)=(${index},${term}) mismatched with entry at ` +
          `(${index},${ourTerm}) in unstable log; ignoring`,
      )
      return
    }
    this.#start += index + 1 - this.offset
    this.offset = nextIndex(index)
    this.offsetInProgress = maxIndex(this.offsetInProgress, this.offset)
    // Copying when half is garbage costs amortized O(1) per entry and at most doubles the memory.
    if (this.#start * 2 >= this.#entries.length) {
      this.#entries = this.#entries.slice(this.#start)
      this.#start = 0
    }
  }

  /** The snapshot at `index` is installed. */
  stableSnapshotTo(index: LogIndex): void {
    if (this.snapshot?.metadata.index === index) this.snapshot = undefined
  }

  /** Resets the log to start after `snapshot`. */
  restore(snapshot: Snapshot): void {
    this.last = snapshot.metadata.index
    this.offset = nextIndex(this.last)
    this.offsetInProgress = this.offset
    this.#entries = []
    this.#start = 0
    this.snapshot = snapshot
    this.#isSnapshotInProgress = false
  }

  /** Appends consecutive entries, after dropping any existing ones from their first index on. */
  truncateAndAppend(entries: readonly Entry[]): void {
    const first = entries[0]
    const last = entries.at(-1)
    invariant(first !== undefined && last !== undefined, 'an append has entries')
    const from = first.index
    const end = nextIndex(this.last)
    invariant(from <= end, 'entries must not leave a gap', () => `${from} > ${end}`)
    this.last = last.index
    if (from <= this.offset && from !== end) {
      this.#logger.info(() => `replace the unstable entries from index ${from}`)
      this.#entries = entries.slice()
      this.#start = 0
      this.offset = from
      this.offsetInProgress = from
      return
    }
    if (from < end) {
      this.#logger.info(() => `truncate the unstable entries before index ${from}`)
      this.#entries.length = this.#start + (from - this.offset)
      this.offsetInProgress = minIndex(this.offsetInProgress, from)
    }
    for (let i = 0; i < entries.length; i++) this.#entries.push(entries[i] as Entry)
  }

  /**
   * A copy of entries `low` (inclusive) to `high` (exclusive), at most `bytesMax` but at least one.
   */
  slice(low: LogIndex, high: LogIndex, bytesMax: number): readonly Entry[] {
    invariant(low <= high, 'the bounds of a slice are in order', () => `${low} > ${high}`)
    invariant(
      low >= this.offset && high <= this.last + 1,
      'a slice lies within the unstable entries',
      () => `[${low},${high}) of [${this.offset},${this.last + 1}]`,
    )
    const from = this.#start + (low - this.offset)
    const to = from + (high - low)
    const count = countWithin(this.#entries, { from, to, bytesMax })
    return this.#entries.slice(from, from + count)
  }
}
