/**
 * Reads the past events of a few keys through the key index. A watch of one key then costs as much
 * as that key's own history, instead of a scan of every row since its start revision.
 */
import { invariant } from '../../base/invariant.js'
import type { KeyChange } from './key-index/key-index.js'
import { endBound } from './range/range-query.js'
import { deleteEvent, eventOfRow, type StoreEvent } from './store-event.js'
import type { StoreState } from './store-state.js'

/** `end` is as in `RangeQuery`. */
export type WatchedRange = Readonly<{ key: string; end: string }>

interface Bounds {
  /** The first and the last revision, inclusive. `from` is above the compacted revision. */
  readonly from: number
  readonly to: number
  /** Limit on the ranges, keys and changes that are visited, together. */
  readonly stepsMax: number
  readonly bytesMax: number
}

/** All changes in the ranges, in revision order; undefined if they exceed a limit. */
export function findChanges(
  { index }: StoreState,
  ranges: Iterable<WatchedRange>,
  { from, to, stepsMax, bytesMax }: Bounds,
): KeyChange[] | undefined {
  const changes: KeyChange[] = []
  // Ranges may overlap.
  const visited = new Set<number>()
  let steps = 0
  let bytes = 0
  const isWithinLimits = (): boolean => steps <= stepsMax && bytes <= bytesMax
  const visit = (slot: number): boolean => {
    steps++
    if (visited.has(slot)) return isWithinLimits()
    visited.add(slot)
    for (const change of index.changesOf(slot, from, to)) {
      changes.push(change)
      steps++
      bytes += change.rowBytes
      if (!isWithinLimits()) break
    }
    return isWithinLimits()
  }
  for (const { key, end } of ranges) {
    steps++
    index.walk(key, end === '' ? `${key}\0` : endBound(end), visit)
    if (!isWithinLimits()) return undefined
  }
  return changes.sort((a, b) => a.main - b.main || a.sub - b.sub)
}

/** Reads the events of these changes. `done` is never called synchronously. */
export function readChanges(
  { rows }: StoreState,
  changes: readonly KeyChange[],
  done: (events: StoreEvent[]) => void,
): void {
  const puts = changes.filter(({ isTombstone }) => !isTombstone)
  const onRead = (values: readonly (Uint8Array | undefined)[]): void => {
    let next = 0
    done(
      changes.map((change) => {
        if (change.isTombstone) return deleteEvent(change.key, change)
        const value = values[next++]
        invariant(value !== undefined, 'a revision in the index has a row')
        return eventOfRow({ ...change, value })
      }),
    )
  }
  const [mains, subs] = [puts.map(({ main }) => main), puts.map(({ sub }) => sub)]
  rows.getRows(mains, subs, onRead, true)
}
