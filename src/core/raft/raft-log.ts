import {
  addIndex,
  type LogIndex,
  nextIndex,
  previousIndex,
  type Term,
  ZERO_INDEX,
  ZERO_TERM,
} from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { Entry, Snapshot } from '../../wire/raftpb.js'
import { entriesSize } from './entry-size.js'
import { type LogPosition, maxIndex, minIndex } from './log-position.js'
import { UnstableLog } from './log-unstable.js'
import type { RaftLogger } from './logger.js'
import { NO_ENTRIES } from './message.js'
import type { Compacted, RaftStorage, SnapshotUnavailable, Unavailable } from './storage.js'

/** Entries that a leader sends, and the position that they follow. */
export interface LogSlice {
  readonly previous: LogPosition
  readonly entries: readonly Entry[]
}

/**
 * The Raft log: the stable entries in storage, followed by the unstable ones. Invariants: applied
 * <= applying <= committed <= lastIndex. None of the first three ever decreases.
 */
export class RaftLog {
  readonly #storage: RaftStorage
  readonly #logger: RaftLogger
  /** Entries and snapshot that may not be in stable storage yet. */
  readonly unstable: UnstableLog
  readonly #applyingBytesMax: number
  /** Highest index known to be on a quorum. Like `applied`, read-only outside this class. */
  committed: LogIndex
  /** Highest index that the state machine has acknowledged. */
  applied: LogIndex
  /** Highest index that was delivered to the state machine. */
  applying: LogIndex
  /** Encoded bytes of the entries in (applied, applying]. */
  #applyingBytes = 0
  #isApplyingPaused = false

  /** `applyingBytesMax`: see maxCommittedSizePerReadyBytes. */
  constructor(storage: RaftStorage, logger: RaftLogger, applyingBytesMax: number) {
    this.#storage = storage
    this.#logger = logger
    this.#applyingBytesMax = applyingBytesMax
    this.unstable = new UnstableLog(nextIndex(storage.lastIndex()), logger)
    const before = previousIndex(storage.firstIndex())
    this.committed = before
    this.applying = before
    this.applied = before
  }

  get applyingBytesMax(): number {
    return this.#applyingBytesMax
  }

  describe(): string {
    return (
      `committed=${this.committed}, applied=${this.applied}, applying=${this.applying}, ` +
      `unstable.offset=${this.unstable.offset}, ` +
      `unstable.offsetInProgress=${this.unstable.offsetInProgress}, ` +
      `len(unstable.Entries)=${this.unstable.count}`
    )
  }

  firstIndex(): LogIndex {
    const { snapshot } = this.unstable
    return snapshot === undefined ? this.#storage.firstIndex() : nextIndex(snapshot.metadata.index)
  }

  lastIndex(): LogIndex {
    return this.unstable.last
  }

  lastTerm(): Term {
    const term = this.term(this.unstable.last)
    invariant(typeof term === 'number', 'the last entry has a term', () => String(term))
    return term
  }

  /** The term at `index`. Also available for firstIndex() - 1, because appends refer to it. */
  term(index: LogIndex): Term | Compacted | Unavailable {
    const { last, offset, snapshot } = this.unstable
    if (index > last) return 'unavailable'
    if (index < offset && snapshot === undefined) return this.#storage.term(index)
    return this.unstable.maybeTerm(index) ?? 'compacted'
  }

  /** Like `term`, but 0 if the index is out of bounds. For messages and log lines. */
  termOrZero(index: LogIndex): Term {
    const term = this.term(index)
    return typeof term === 'number' ? term : ZERO_TERM
  }

  matches(position: LogPosition): boolean {
    return this.term(position.index) === position.term
  }

  /** Raft §5.4.1: whether a log that ends at `theirs` is at least as up to date as this one. */
  isUpToDate(theirs: LogPosition): boolean {
    const ourTerm = this.lastTerm()
    return theirs.term > ourTerm || (theirs.term === ourTerm && theirs.index >= this.unstable.last)
  }

  /**
   * Appends the leader's entries and commits up to `committed`, but not past those entries. Returns
   * the last index of the slice, or undefined if the entry before it does not match.
   */
  maybeAppend(slice: LogSlice, committed: LogIndex): LogIndex | undefined {
    if (!this.matches(slice.previous)) return undefined
    const { previous, entries } = slice
    const last = addIndex(previous.index, entries.length)
    const conflict = this.#findConflict(entries)
    if (conflict !== ZERO_INDEX) {
      invariant(
        conflict > this.committed,
        'a committed entry is never replaced',
        () => `conflict at ${conflict}, commit index ${this.committed}`,
      )
      const skipped = conflict - previous.index - 1
      this.append(skipped === 0 ? entries : entries.slice(skipped))
    }
    this.commitTo(minIndex(committed, last))
    return last
  }

  /**
   * Appends consecutive entries above the commit index, replacing any from their first index on.
   */
  append(entries: readonly Entry[]): LogIndex {
    const first = entries[0]
    if (first === undefined) return this.unstable.last
    invariant(
      first.index > this.committed,
      'an append starts after the commit index',
      () => `append at ${first.index}, commit index ${this.committed}`,
    )
    this.unstable.truncateAndAppend(entries)
    return this.unstable.last
  }

  /** Index of the first entry that conflicts with this log or is new; 0 if all are present. */
  #findConflict(entries: readonly Entry[]): LogIndex {
    for (const { index, term } of entries) {
      const ourTerm = this.term(index)
      if (ourTerm === term) continue
      if (index <= this.unstable.last) {
        this.#logger.info(
          () =>
            `found conflict at index ${index} [existing term: ${this.termOrZero(index)}, ` +
            `conflicting term: ${term}]`,
        )
      }
      return index
    }
    return ZERO_INDEX
  }

  /**
   * The highest position at or below `index` whose term is at most `term`. That is the last
   * position at which a log with `term` at `index` could match this one. Its term is 0 if unknown.
   */
  findConflictByTerm(index: LogIndex, term: Term): LogPosition {
    for (let at = index; at > 0; at = previousIndex(at)) {
      const ourTerm = this.term(at)
      if (typeof ourTerm !== 'number') return { index: at, term: ZERO_TERM }
      if (ourTerm <= term) return { index: at, term: ourTerm }
    }
    return { index: ZERO_INDEX, term: ZERO_TERM }
  }

  hasNextOrInProgressSnapshot(): boolean {
    return this.unstable.snapshot !== undefined
  }

  /**
   * The committed entries not yet delivered, up to the limit on unapplied bytes. With
   * `allowUnstable`, this includes entries that are not in stable storage yet.
   */
  nextCommittedEntries(allowUnstable: boolean): readonly Entry[] {
    // A snapshot replaces the state: nothing is applied until it is installed.
    if (this.#isApplyingPaused || this.unstable.snapshot !== undefined) return NO_ENTRIES
    const last = this.#appliableIndex(allowUnstable)
    if (last <= this.applying) return NO_ENTRIES
    const bytesMax = this.#applyingBytesMax - this.#applyingBytes
    invariant(bytesMax > 0, 'the entries being applied are within their size limit')
    const entries = this.slice(nextIndex(this.applying), nextIndex(last), bytesMax)
    invariant(typeof entries !== 'string', 'unapplied entries must be readable')
    return entries
  }

  hasNextCommittedEntries(allowUnstable: boolean): boolean {
    if (this.#isApplyingPaused || this.unstable.snapshot !== undefined) return false
    return this.applying < this.#appliableIndex(allowUnstable)
  }

  #appliableIndex(allowUnstable: boolean): LogIndex {
    if (allowUnstable) return this.committed
    return minIndex(this.committed, previousIndex(this.unstable.offset))
  }

  snapshot(): Snapshot | SnapshotUnavailable {
    return this.unstable.snapshot ?? this.#storage.snapshot()
  }

  commitTo(index: LogIndex): void {
    if (index <= this.committed) return
    invariant(
      index <= this.unstable.last,
      'only entries in the Raft log are committed',
      () => `commit index ${index}, last index ${this.unstable.last}`,
    )
    this.committed = index
  }

  /**
   * Raft §5.4.2: commits up to a position that a quorum has, only if it is of the leader's own
   * term.
   */
  maybeCommit(position: LogPosition): boolean {
    if (position.term === 0 || position.index <= this.committed) return false
    if (!this.matches(position)) return false
    this.commitTo(position.index)
    return true
  }

  /** The state machine has applied up to `index`; `bytes` of entries are no longer in flight. */
  appliedTo(index: LogIndex, bytes: number): void {
    invariant(
      index >= this.applied && index <= this.committed,
      'the applied index only advances, up to the commit index',
      () => `${index} is not in [${this.applied}, ${this.committed}]`,
    )
    this.applied = index
    this.applying = maxIndex(this.applying, index)
    this.#applyingBytes = Math.max(0, this.#applyingBytes - bytes)
    this.#isApplyingPaused = this.#applyingBytes >= this.#applyingBytesMax
  }

  /** Entries up to `index`, of total size `bytes`, were delivered to the state machine. */
  acceptApplying(index: LogIndex, bytes: number, allowUnstable: boolean): void {
    invariant(
      index <= this.committed,
      'only committed entries are applied',
      () => `index ${index}, commit index ${this.committed}`,
    )
    this.applying = index
    this.#applyingBytes += bytes
    // Pause if the limit is reached, or if the next entry would have exceeded it.
    this.#isApplyingPaused =
      this.#applyingBytes >= this.#applyingBytesMax || index < this.#appliableIndex(allowUnstable)
  }

  stableTo(position: LogPosition): void {
    this.unstable.stableTo(position)
  }

  stableSnapshotTo(index: LogIndex): void {
    this.unstable.stableSnapshotTo(index)
  }

  /** Resets the log to start after a snapshot. */
  restore(snapshot: Snapshot): void {
    const { index, term } = snapshot.metadata
    this.#logger.info(
      () => `log [${this.describe()}] starts to restore snapshot [index: ${index}, term: ${term}]`,
    )
    this.committed = index
    this.unstable.restore(snapshot)
  }

  /** Entries from `low` to the end of the log, at most `bytesMax` but at least one. */
  entriesFrom(low: LogIndex, bytesMax: number): readonly Entry[] | Compacted {
    if (low > this.unstable.last) return NO_ENTRIES
    return this.slice(low, nextIndex(this.unstable.last), bytesMax)
  }

  /** Entries `low` (inclusive) to `high` (exclusive), at most `bytesMax` but at least one. */
  slice(low: LogIndex, high: LogIndex, bytesMax: number): readonly Entry[] | Compacted {
    invariant(low <= high, 'the bounds of a slice are in order', () => `${low} > ${high}`)
    if (low < this.firstIndex()) return 'compacted'
    invariant(
      high <= this.unstable.last + 1,
      'a slice ends within the Raft log',
      () => `[${low},${high}) of [${this.firstIndex()},${this.unstable.last}]`,
    )
    if (low === high) return NO_ENTRIES
    const unstableOffset = this.unstable.offset
    if (low >= unstableOffset) return this.unstable.slice(low, high, bytesMax)
    const cut = minIndex(high, unstableOffset)
    const stable = this.#storage.entries(low, cut, bytesMax)
    if (stable === 'compacted') return stable
    invariant(stable !== 'unavailable', 'storage has every stable entry', () => {
      return `[${low},${cut}) is missing`
    })
    if (high <= unstableOffset || stable.length < cut - low) return stable
    const size = bytesMax === Number.POSITIVE_INFINITY ? 0 : entriesSize(stable)
    if (size >= bytesMax) return stable
    const unstable = this.unstable.slice(unstableOffset, high, bytesMax - size)
    // The result already has one entry, so omit a single unstable entry that is too large.
    if (unstable.length === 1 && size + entriesSize(unstable) > bytesMax) return stable
    return stable.concat(unstable)
  }
}
