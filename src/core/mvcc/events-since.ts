import { type Revision, revision } from '../../base/ids.js'
import { findChanges, readChanges, type WatchedRange } from './indexed-events.js'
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
  /**
   * The only keys whose events are needed. If the key index finds all their events within
   * `bytesMax` and `eventsMax`, the read returns just those, regardless of `revisionsMax`.
   */
  readonly ranges?: Iterable<WatchedRange> | undefined
}

/** Events of past revisions, or why there are none. */
export type EventsOutcome =
  | Readonly<{
      kind: 'events'
      /** In revision order, without gaps, except for keys outside the `ranges`. */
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
  const { from, to, fromSub = 0, ranges, bytesMax = BYTES_MAX } = wanted
  // A scan reads at least one row for each revision, but reads sequentially.
  const stepsMax = Math.min(wanted.eventsMax ?? Number.POSITIVE_INFINITY, to - from)
  const isIndexed = ranges !== undefined && fromSub === 0 && from > state.compactedRevision
  const changes = isIndexed
    ? findChanges(state, ranges, { from, to, stepsMax, bytesMax })
    : undefined
  const finish = (outcome: EventsOutcome): void =>
    done(
      state.isWatchable(from)
        ? outcome
        : { kind: 'compacted', compactRevision: revision(state.compactedRevision) },
    )
  if (changes === undefined) scanEvents(state, wanted, finish)
  else
    readChanges(state, changes, (events) =>
      finish({ kind: 'events', events, nextRevision: revision(to + 1) }),
    )
}

function scanEvents(
  state: StoreState,
  wanted: EventsWanted,
  done: (outcome: EventsOutcome) => void,
): void {
  const { bytesMax = BYTES_MAX, eventsMax = Number.POSITIVE_INFINITY } = wanted
  let { to } = wanted
  let cursor = state.rows.rowCursor(wanted.from, to, wanted.fromSub)
  const events: StoreEvent[] = []
  let revisions = 0
  let bytes = 0
  let last = 0
  const finish = (next: number, nextSub = 0): void => {
    cursor.close()
    done({ kind: 'events', events, nextRevision: revision(next), ...(nextSub > 0 && { nextSub }) })
  }
  const isFull = (): boolean =>
    revisions > 0 && (revisions >= wanted.revisionsMax || bytes >= bytesMax)
  const onRows = (rows: readonly Row[]): void => {
    for (const row of rows) {
      if (events.length >= eventsMax) {
        finish(row.main, row.main === last ? row.sub : 0)
        return
      }
      if (row.main !== last) {
        if (isFull()) {
          finish(row.main)
          return
        }
        revisions++
        last = row.main
      }
      bytes += row.value.length
      events.push(eventOfRow(row))
    }
    const newest = rows.at(-1)
    if (newest === undefined) {
      finish(to + 1)
      return
    }
    if (last < to && isFull() && state.rows.isClosed !== true) {
      // Only the rest of this revision is wanted. Later rows would be read in vain.
      to = last
      cursor.close()
      cursor = state.rows.rowCursor(last, to, newest.sub + 1)
    }
    cursor.next(ROWS_PER_CHUNK, onRows)
  }
  cursor.next(ROWS_PER_CHUNK, onRows)
}
