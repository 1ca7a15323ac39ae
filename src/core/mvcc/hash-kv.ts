import { crc32c } from '../../base/bytes/crc32c.js'
import type { StoreState } from './store-state.js'

/** Rows selected in one step, which blocks the event loop for about 1 ms. */
const ROWS_PER_STEP = 2000
/** Keys visited in one step. A key without a row to select costs far less. */
const SLOTS_PER_STEP = 8 * ROWS_PER_STEP
const BUCKET_NAME = new Uint8Array([0x6b, 0x65, 0x79])

export interface KeyValueHash {
  readonly hash: number
  /** The revision up to which rows are covered. */
  readonly revision: number
  /** The compacted revision that the hash was computed with; -1 = never compacted. */
  readonly compactRevision: number
}

/**
 * Computes etcd's HashKV in chunks: the CRC-32C of bucket `key` up to `revision`, without the rows
 * that a compaction at `compactRevision` removes. Later compactions wait until it is done, and
 * concurrent writes are above `revision` and do not count. Set `keepsTombstones` for the hash of a
 * compaction at `revision` that keeps the tombstones there: etcd counts them when it checks whether
 * any row is kept.
 */
export function hashRows(
  state: StoreState,
  bounds: Readonly<{ revision: number; compactRevision: number; keepsTombstones?: boolean }>,
  done: (hash: KeyValueHash) => void,
): void {
  const { revision, compactRevision, keepsTombstones = false } = bounds
  const pin = state.pin(compactRevision)
  const { index, rows } = state
  const hasher = rows.rowHasher()
  const skipsInvisible =
    hasLiveKey(state, revision) || (keepsTombstones && hasTombstoneAt(state, revision))
  // Of the rows up to the compacted revision, only those that are visible here are hashed.
  const visibleMain = skipsInvisible ? revision : compactRevision
  const slotEnd = compactRevision > 0 ? index.slotEnd : 0
  const select = (from: number): void => {
    const until = Math.min(slotEnd, from + SLOTS_PER_STEP)
    let slot = from
    for (let rowsLeft = ROWS_PER_STEP; slot < until && rowsLeft > 0; slot++) {
      const link = index.visibleAt(slot, visibleMain)
      const main = index.chains.main(link)
      if (link === 0 || main > compactRevision) continue
      hasher.select(main, index.chains.sub(link))
      rowsLeft--
    }
    if (slot < slotEnd) {
      rows.defer(() => select(slot))
      return
    }
    const range = { seed: crc32c(BUCKET_NAME), selectedToMain: compactRevision, toMain: revision }
    hasher.hash(range, (hash) => {
      state.unpin(pin)
      done({ hash, revision, compactRevision })
    })
  }
  rows.defer(() => select(0))
}

function hasTombstoneAt({ index }: StoreState, revision: number): boolean {
  for (let slot = 0; slot < index.slotEnd; slot++) {
    if (index.hasTombstoneAt(slot, revision)) return true
  }
  return false
}

/**
 * Whether any key is live at `revision`. If so, etcd's hash skips the rows visible only before
 * `revision`. Otherwise it hashes all stored rows: once the compaction has finished, those visible
 * at the compacted revision.
 */
export function hasLiveKey(state: StoreState, revision: number): boolean {
  let isFound = false
  for (let slot = 0; slot < state.index.slotEnd && !isFound; slot++) {
    isFound = state.index.visibleAt(slot, revision) !== 0
  }
  return isFound
}
