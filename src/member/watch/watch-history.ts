import type { PooledBuffer } from '../../base/bytes/buffer-pool.js'
import type { Revision } from '../../base/ids.js'
import type { EventsOutcome, EventsWanted } from '../../core/mvcc/events-since.js'
import type { PreviousDone } from '../../core/mvcc/previous-values.js'
import type { CompactionHold } from '../../core/mvcc/range/compaction-hold.js'
import type { StoreEvent } from '../../core/mvcc/store-event.js'

/** A hold that keeps events readable after they have been compacted. */
export type EventHold = Pick<CompactionHold, 'isReadable' | 'onClientProgress' | 'release'>

/** The part of `MvccStore` that watches need. */
export interface WatchHistory {
  /** The revision of the newest change. */
  readonly currentRevision: Revision
  /** Events below it are gone; -1 when nothing was ever compacted. */
  readonly compactedRevision: Revision
  /** Holds the events from the newest revision on. */
  holdEvents(): EventHold
  /**
   * Reads past events. `done` is called once, synchronously or later. The outcome is `compacted` if
   * `from` is no longer available.
   */
  eventsSince(wanted: EventsWanted, done: (outcome: EventsOutcome) => void): void
  /**
   * The encoded KeyValue before the event; undefined when there was none or it was compacted.
   * Synchronous.
   */
  prevKv(event: StoreEvent): Uint8Array | undefined
  /** Like `prevKv`, if the key-value is large and cheap to read. The caller owns the result. */
  pooledPrevKv(event: StoreEvent): PooledBuffer | undefined
  /** Whether the disk is too slow for more calls of `prevKv` in this event-loop iteration. */
  readonly isReadBudgetSpent: boolean
  /** Like `prevKv`, without blocking, for one or more of the first events. */
  prevKvs(events: readonly StoreEvent[], done: PreviousDone): void
}
