import type { Revision } from '../../base/ids.js'
import type { PreviousDone } from '../../core/mvcc/previous-values.js'
import type { StoreClosed } from '../../core/mvcc/store-closed.js'
import type { StoreEvent } from '../../core/mvcc/store-event.js'

/** Events of past revisions, or why there are none. */
export type EventsOutcome =
  | Readonly<{
      kind: 'events'
      /** In revision order; a revision is never split. */
      events: readonly StoreEvent[]
      /**
       * `events` holds everything from the start of the read up to, but excluding, this revision.
       */
      nextRevision: Revision
    }>
  | Readonly<{ kind: 'compacted'; compactRevision: Revision }>
  | StoreClosed

/** The part of `MvccStore` that watches need. */
export interface WatchHistory {
  /** The revision of the newest change. */
  readonly currentRevision: Revision
  /** Events below it are gone; -1 when nothing was ever compacted. */
  readonly compactedRevision: Revision
  /**
   * Reads the events from `from` to `to` inclusive, in order: at least one revision, only whole
   * ones, and without gaps below `nextRevision`. `done` is called once, synchronously or later. The
   * outcome is `compacted` if `from` is no longer available.
   */
  eventsSince(
    wanted: Readonly<{ from: number; to: number; revisionsMax: number; bytesMax?: number }>,
    done: (outcome: EventsOutcome) => void,
  ): void
  /**
   * The encoded KeyValue before the event; undefined when there was none or it was compacted.
   * Synchronous.
   */
  prevKv(event: StoreEvent): Uint8Array | undefined
  /** Whether the disk is too slow for more calls of `prevKv` in this event-loop iteration. */
  readonly isReadBudgetSpent: boolean
  /** Like `prevKv`, without blocking, for one or more of the first events. */
  prevKvs(events: readonly StoreEvent[], done: PreviousDone): void
}
