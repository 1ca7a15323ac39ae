import { invariant } from '../../base/invariant.js'
import type { IndexedRows } from '../../core/mvcc/restore/restore-target.js'
import { ROW_KEY_BYTES } from '../../core/mvcc/row-key.js'
import type { TombstoneRun } from '../../core/mvcc/rows.js'
import { tombstoneBytes } from '../../core/mvcc/stored-key-value.js'

/** Approximate engine overhead per entry, in addition to key and value. */
export const ENTRY_OVERHEAD_BYTES = 12

/** Running totals over the rows of the store. */
export class RowTotals {
  rowCount = 0
  /** Rows counted individually since startup: all except those covered by a persisted index. */
  addedCount = 0
  /** Bytes used by the rows. */
  inUseBytes = 0
  /** Bytes used by the other buckets. */
  otherBytes = 0
  /** Peak of `inUseBytes` plus `otherBytes` since the last defragmentation. */
  peakBytes = 0
  /** Main revision of the newest row. */
  lastMain = 0

  /** Restores the totals of the rows that a persisted index covers. */
  restoreIndexed({ rowCount, tombstoneCount, valueBytes }: IndexedRows, lastMain: number): void {
    const inUseBytes = rowCount * bytesInUse(false, 0) + tombstoneCount + valueBytes
    this.#restore({ rowCount, inUseBytes, lastMain })
  }

  #restore(known: Readonly<{ rowCount: number; inUseBytes: number; lastMain: number }>): void {
    this.rowCount = known.rowCount
    this.inUseBytes = known.inUseBytes
    this.peakBytes = known.inUseBytes
    this.lastMain = known.lastMain
  }

  /** Copies the totals of rows that were counted individually elsewhere. */
  copyFrom(counted: RowTotals): void {
    this.#restore(counted)
    this.addedCount = counted.addedCount
  }

  /** Resets the totals, so that all rows can be counted again. */
  reset(): void {
    this.#restore({ rowCount: 0, inUseBytes: 0, lastMain: 0 })
    this.addedCount = 0
  }

  /** Counts a new row and returns its bytes. */
  add(main: number, isTombstone: boolean, valueBytes: number): number {
    const bytes = bytesInUse(isTombstone, valueBytes)
    this.rowCount++
    this.addedCount++
    this.lastMain = main
    this.inUseBytes += bytes
    this.#updatePeak()
    return bytes
  }

  /** Counts the growth of another bucket; negative if it shrinks. */
  addOther(bytes: number): void {
    this.otherBytes += bytes
    this.#updatePeak()
  }

  #updatePeak(): void {
    const bytes = this.inUseBytes + this.otherBytes
    if (bytes > this.peakBytes) this.peakBytes = bytes
  }

  /** Counts the tombstones of many keys and returns their bytes. */
  addTombstones({ main, keys }: TombstoneRun): number {
    let bytes = 0
    for (const key of keys) bytes += this.add(main, true, tombstoneBytes(key))
    return bytes
  }

  remove(isTombstone: boolean, valueBytes: number): void {
    this.inUseBytes -= bytesInUse(isTombstone, valueBytes)
    this.rowCount--
    invariant(this.inUseBytes >= 0, 'a row is deleted once')
  }
}

function bytesInUse(isTombstone: boolean, valueBytes: number): number {
  return ROW_KEY_BYTES + (isTombstone ? 2 : 1) + valueBytes + ENTRY_OVERHEAD_BYTES
}
