import { crc32c } from '../../base/bytes/crc32c.js'
import { NO_SLOT } from './key-index/key-index.js'
import { encodeRowKey, ROW_KEY_BYTES, TOMBSTONE_KEY_BYTES, writeRevision } from './row-key.js'
import type { Row } from './rows.js'
import type { StoreState } from './store-state.js'
import { readStoredKey } from './stored-key-value.js'

/** Rows hashed in one step, which blocks the event loop for about 1 ms. */
const ROWS_PER_CHUNK = 500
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
  const cursor = state.rows.rowCursor(0, revision)
  const skipsInvisible =
    hasLiveKey(state, revision) || (keepsTombstones && hasTombstoneAt(state, revision))
  let hash = crc32c(BUCKET_NAME)
  /**
   * One buffer for all keys. It ends in the tombstone mark, which is hashed only for tombstones.
   */
  const key = encodeRowKey(0, 0, true)
  const isHashed = (row: Row): boolean => {
    if (row.main > compactRevision) return true
    return isVisible(state, row, skipsInvisible ? revision : compactRevision)
  }
  const onRows = (rows: readonly Row[]): void => {
    if (rows.length === 0) {
      cursor.close()
      state.unpin(pin)
      done({ hash, revision, compactRevision })
      return
    }
    // Read ahead while the current rows are hashed.
    cursor.next(ROWS_PER_CHUNK, onRows)
    for (const row of rows) {
      if (!isHashed(row)) continue
      writeRevision(key, 0, row.main, row.sub)
      const keyBytes = row.isTombstone ? TOMBSTONE_KEY_BYTES : ROW_KEY_BYTES
      hash = crc32c(row.value, 0, row.value.length, crc32c(key, 0, keyBytes, hash))
    }
  }
  cursor.next(ROWS_PER_CHUNK, onRows)
}

/** Whether this row is the one visible at `revision`. A tombstone is never visible. */
function isVisible(state: StoreState, row: Row, revision: number): boolean {
  if (row.isTombstone) return false
  const { index } = state
  const slot = index.slotOf(readStoredKey(row.value))
  const link = slot === NO_SLOT ? 0 : index.visibleAt(slot, revision)
  // Link 0, the null link, has revision 0.
  return index.chains.main(link) === row.main && index.chains.sub(link) === row.sub
}

function hasTombstoneAt({ index }: StoreState, revision: number): boolean {
  const { chains } = index
  for (let slot = 0; slot < index.slotEnd; slot++) {
    const link = chains.find(index.head(slot), revision)
    if (link !== 0 && chains.main(link) === revision && chains.isTombstone(link)) return true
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
