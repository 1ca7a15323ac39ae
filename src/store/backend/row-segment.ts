import type { Row, TombstoneRun } from '../../core/mvcc/rows.js'
import { encodeTombstone, tombstoneBytes } from '../../core/mvcc/stored-key-value.js'

/**
 * The rows of one batch, in revision order, with binary search. Until the batch is written this is
 * the write buffer; afterwards it is a cache of recent rows.
 */
export class RowSegment {
  readonly #mains: number[] = []
  readonly #subs: number[] = []
  readonly #areTombstones: boolean[] = []
  /** A bulk tombstone is stored as its key and encoded on demand, because few are ever read. */
  readonly #values: (Uint8Array | string | undefined)[] = []
  /** Bytes of the values. */
  bytes = 0
  /** Main revision of the first row; Infinity when there is none. */
  firstMain = Number.POSITIVE_INFINITY

  get count(): number {
    return this.#mains.length
  }

  append(main: number, sub: number, isTombstone: boolean, value: Uint8Array): void {
    if (this.#mains.length === 0) this.firstMain = main
    this.#mains.push(main)
    this.#subs.push(sub)
    this.#areTombstones.push(isTombstone)
    this.#values.push(value)
    this.bytes += value.length
  }

  appendTombstones({ main, sub, keys }: TombstoneRun): void {
    if (this.#mains.length === 0 && keys.length > 0) this.firstMain = main
    let at = sub
    for (const key of keys) {
      this.#mains.push(main)
      this.#subs.push(at++)
      this.#areTombstones.push(true)
      this.#values.push(key)
      this.bytes += tombstoneBytes(key)
    }
  }

  /** The value of a row or tombstone; undefined if it is not in this segment. */
  get(main: number, sub: number): Uint8Array | undefined {
    const at = this.lowerBound(main, sub)
    if (this.#mains[at] !== main || this.#subs[at] !== sub) return undefined
    const value = this.#values[at]
    return typeof value === 'string' ? encodeTombstone(value) : value
  }

  /** Removes a row, if it is in this segment. */
  delete(main: number, sub: number): void {
    const at = this.lowerBound(main, sub)
    if (this.#mains[at] === main && this.#subs[at] === sub) this.#values[at] = undefined
  }

  /** The row at a position; undefined if it was deleted. */
  rowAt(at: number): Row | undefined {
    const value = this.#values[at]
    if (value === undefined) return undefined
    return {
      main: this.#mains[at] as number,
      sub: this.#subs[at] as number,
      isTombstone: this.#areTombstones[at] as boolean,
      value: typeof value === 'string' ? encodeTombstone(value) : value,
    }
  }

  /** Appends the rows of the next segment, which is left unchanged for its open cursors. */
  appendAll(next: RowSegment): void {
    for (let at = 0; at < next.count; at++) {
      const row = next.rowAt(at)
      if (row !== undefined) this.append(row.main, row.sub, row.isTombstone, row.value)
    }
  }

  /** The first position whose revision is not below (main, sub). */
  lowerBound(main: number, sub: number): number {
    const mains = this.#mains
    let low = 0
    let high = mains.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const here = mains[middle] as number
      if (here < main || (here === main && (this.#subs[middle] as number) < sub)) low = middle + 1
      else high = middle
    }
    return low
  }
}
