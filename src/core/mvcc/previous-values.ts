import { NO_SLOT } from './key-index/key-index.js'
import { STORE_CLOSED, type StoreClosed } from './store-closed.js'
import type { StoreEvent } from './store-event.js'
import type { StoreState } from './store-state.js'

/** A chunk ends with the value that reaches this total size. */
const CHUNK_BYTES = 1024 * 1024

/** Gets the previous key-values of one or more events. It is never called synchronously. */
export type PreviousDone = (values: readonly (Uint8Array | undefined)[] | StoreClosed) => void

/** The revision that an event replaced; 0 if the key was not live, or it was compacted. */
export function previousLink(state: StoreState, event: StoreEvent): number {
  const { index } = state
  const before = event.modRevision - 1
  if (event.isCreate || !state.isWatchable(before)) return 0
  const slot = index.slotOf(event.key)
  return slot === NO_SLOT ? 0 : index.visibleAt(slot, before)
}

/** Reads the previous key-values of the first events, up to one chunk. */
export function readPrevious(
  state: StoreState,
  events: readonly StoreEvent[],
  done: PreviousDone,
): void {
  const { index, rows } = state
  if (rows.isClosed) {
    rows.defer(() => done(STORE_CLOSED))
    return
  }
  const links: number[] = []
  let bytes = 0
  for (const event of events) {
    const link = previousLink(state, event)
    links.push(link)
    bytes += index.chains.rowBytes(link)
    if (bytes >= CHUNK_BYTES) break
  }
  const { mains, subs } = index.chains.revisionsOf(links.filter((link) => link !== 0))
  const onRead = (values: readonly (Uint8Array | undefined)[]): void => {
    let next = 0
    if (rows.isClosed) done(STORE_CLOSED)
    else done(links.map((link) => (link === 0 ? undefined : values[next++])))
  }
  rows.getRows(mains, subs, onRead, true)
}
