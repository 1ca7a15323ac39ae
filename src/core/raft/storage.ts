import type { LogIndex, Term } from '../../base/ids.js'
import type { ConfState, Entry, HardState, Snapshot } from '../../wire/raftpb.js'

/** The requested index was compacted after a snapshot. */
export type Compacted = 'compacted'
/** The requested index is beyond the end of the log. */
export type Unavailable = 'unavailable'
/** A snapshot is being created; retry later. */
export type SnapshotUnavailable = 'snapshot-temporarily-unavailable'

/**
 * Raft's read access to the durable part of its log. Pure and synchronous; expected failures are
 * return values. Entries that Raft asked to be written must be readable here before they are
 * acknowledged (MsgStorageAppendResp or `advance`).
 */
export interface RaftStorage {
  /** The state persisted before startup. A new member has an empty hard state. */
  initialState(): Readonly<{ hardState: HardState; confState: ConfState }>
  /**
   * Entries `low` (inclusive) to `high` (exclusive), limited to an encoded size of `bytesMax`, but
   * at least one. Returns 'compacted' if `low` is gone, and 'unavailable' if `high` is beyond the
   * log. The caller owns the array; the entries are immutable.
   */
  entries(
    low: LogIndex,
    high: LogIndex,
    bytesMax: number,
  ): readonly Entry[] | Compacted | Unavailable
  /** Term of the entry at `index`, which may be `firstIndex() - 1`. */
  term(index: LogIndex): Term | Compacted | Unavailable
  /** Index of the first entry that can still be read; `lastIndex() + 1` when there is none. */
  firstIndex(): LogIndex
  /** Index of the last entry; that of the snapshot when there is none. */
  lastIndex(): LogIndex
  /** The newest snapshot, for a member that needs entries before `firstIndex()`. */
  snapshot(): Snapshot | SnapshotUnavailable
}
