import { type Revision, revision } from '../../base/ids.js'
import type { Row } from './rows.js'
import type { StoreClosed } from './store-closed.js'
import { eventOfRow, type StoreEvent } from './store-event.js'
import type { StoreState } from './store-state.js'

const ROWS_PER_CHUNK = 500
/** Limit on the event bytes read in one call. A single revision may exceed it. */
const BYTES_MAX = 8 * 1024 * 1024

/** Which events to read. A read has at least one event, and otherwise ends at its first limit. */
export interface EventsWanted {
  /** The first and the last revision, inclusive. */
  readonly from: number
  readonly to: number
  /** The `nextSub` of an earlier read, to continue within revision `from`. Default 0. */
  readonly fromSub?: number
  /** `revisionsMax` and `bytesMax` never split a revision. */
  readonly revisionsMax: number
  readonly bytesMax?: number
  /** Maximum number of events, which can split a revision. Default: no limit. */
  readonly eventsMax?: number
}

/** Events of past revisions, or why there are none. */
export type EventsOutcome =
  | Readonly<{
      kind: 'events'
      /** In revision order, without gaps. */
      events: readonly StoreEvent[]
      /** The revision at which to continue. Everything below it was read. */
      nextRevision: Revision
      /** The sub revision at which to continue, if `eventsMax` has split that revision. */
      nextSub?: number
    }>
  | Readonly<{ kind: 'compacted'; compactRevision: Revision }>
  | StoreClosed

/**
 * Reads rows and reconstructs their events. A compaction at or below `from` has no effect, because
 * it keeps every row of its own revision. A compaction above `from` makes the read fail, because
 * rows may be missing, unless `MvccStore.holdEvents` protects them.
 */
export function readEvents(
  state: StoreState,
  wanted: EventsWanted,
  done: (outcome: EventsOutcome) => void,
): void {
  const { bytesMax = BYTES_MAX, eventsMax = Number.POSITIVE_INFINITY } = wanted
  const cursor = state.rows.rowCursor(wanted.from, wanted.to, wanted.fromSub)
  const events: StoreEvent[] = []
  let revisions = 0
  let bytes = 0
  let last = 0
  const finish = (next: number, nextSub = 0): void => {
    cursor.close()
    const compactRevision = state.compactedRevision
    if (!state.isWatchable(wanted.from)) {
      done({ kind: 'compacted', compactRevision: revision(compactRevision) })
    } else {
      done({
        kind: 'events',
        events,
        nextRevision: revision(next),
        ...(nextSub > 0 && { nextSub }),
      })
    }
  }
  const onRows = (rows: readonly Row[]): void => {
    for (const row of rows) {
      if (events.length >= eventsMax) {
        finish(row.main, row.main === last ? row.sub : 0)
        return
      }
      if (row.main !== last) {
        const isFull = revisions >= wanted.revisionsMax || bytes >= bytesMax
        if (isFull && revisions > 0) {
          finish(row.main)
          return
        }
        revisions++
        last = row.main
      }
      bytes += row.value.length
      events.push(eventOfRow(row))
    }
    if (rows.length === 0) finish(wanted.to + 1)
    else cursor.next(ROWS_PER_CHUNK, onRows)
  }
  cursor.next(ROWS_PER_CHUNK, onRows)
}
