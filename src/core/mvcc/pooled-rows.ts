/**
 * Reads large rows into pooled buffers, for one receiver. Each function returns undefined if there
 * is no such row, if its size is not pooled, or if it cannot be read cheaply. The caller then takes
 * the general path, which also reports every error.
 */
import { isPooledLength, PooledBuffer } from '../../base/bytes/buffer-pool.js'
import { NO_SLOT } from './key-index/key-index.js'
import { type RangeQuery, readableRevision } from './range/range-query.js'
import type { StoreState } from './store-state.js'

/** The row of a link, which may be 0. It must not belong to an open transaction. */
export function readPooledRow(
  { index: { chains }, rows }: StoreState,
  link: number,
  bytesMax = Number.POSITIVE_INFINITY,
): PooledBuffer | undefined {
  if (link === 0 || rows.isClosed === true) return undefined
  const length = chains.rowBytes(link)
  if (length > bytesMax || !isPooledLength(length)) return undefined
  const row = new PooledBuffer(length)
  if (rows.tryReadRow?.(chains.main(link), chains.sub(link), row.bytes, 0, length) === true)
    return row
  row.release()
  return undefined
}

/** The row of one key at a revision, if it has at most `bytesMax`. */
export function readPooledKey(
  state: StoreState,
  { key, revision = 0 }: Pick<RangeQuery, 'key' | 'revision'>,
  bytesMax: number,
): PooledBuffer | undefined {
  const at = readableRevision(state, revision, state.currentRevision)
  const slot = state.index.slotOf(key)
  if (typeof at !== 'number' || slot === NO_SLOT) return undefined
  return readPooledRow(state, state.index.visibleAt(slot, at), bytesMax)
}
