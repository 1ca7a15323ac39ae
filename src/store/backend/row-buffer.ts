import { KeyList } from '../../base/keys/key-list.js'
import { LargeKeyValue } from '../../core/mvcc/large-key-value.js'
import type { NewValue, Row, TombstoneRun } from '../../core/mvcc/rows.js'
import { encodeKeyValue } from '../../core/mvcc/stored-key-value.js'

/** The rows of one batch that are not in a segment yet, in revision order. Only grows. */
export class RowBuffer {
  readonly #mains: number[] = []
  readonly #subs: number[] = []
  readonly #areTombstones: boolean[] = []
  /**
   * A bulk deletion is one item, its keys, so that it fits in a nearly full heap. Its tombstones
   * are encoded on demand.
   */
  readonly #values: (NewValue | KeyList)[] = []
  /** The position after the last row of each item. */
  readonly #ends: number[] = []
  #count = 0

  get count(): number {
    return this.#count
  }

  append(main: number, sub: number, isTombstone: boolean, value: NewValue | KeyList): void {
    this.#mains.push(main)
    this.#subs.push(sub)
    this.#areTombstones.push(isTombstone)
    this.#values.push(value)
    this.#count += value instanceof KeyList ? value.length : 1
    this.#ends.push(this.#count)
  }

  appendTombstones({ main, sub, keys }: TombstoneRun): void {
    if (keys.length > 0) this.append(main, sub, true, keys)
  }

  /** The value of a row; undefined if the row is not in this buffer. */
  get(main: number, sub: number): Uint8Array | undefined {
    if (this.#count === 0 || main < (this.#mains[0] as number)) return undefined
    const at = this.lowerBound(main, sub)
    const row = at < this.#count ? this.rowAt(at) : undefined
    return row?.main === main && row.sub === sub ? row.value : undefined
  }

  rowAt(at: number): Row {
    const row = this.#newRowAt(at)
    return row.value instanceof LargeKeyValue ? { ...row, value: row.value.bytes } : (row as Row)
  }

  #newRowAt(at: number): Row<NewValue> {
    const item = this.#itemAt(at)
    const offset = at - this.#startOf(item)
    const value = this.#values[item] as NewValue | KeyList
    return {
      main: this.#mains[item] as number,
      sub: (this.#subs[item] as number) + offset,
      isTombstone: this.#areTombstones[item] as boolean,
      value: value instanceof KeyList ? encodeKeyValue({ key: value.bytesAt(offset) }) : value,
    }
  }

  /** The rows to write. Large values are not copied. */
  *rows(): Generator<Row<NewValue>> {
    for (let at = 0; at < this.count; at++) yield this.#newRowAt(at)
  }

  /** The first position whose revision is not below (main, sub); `count` if there is none. */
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
    const start = this.#startOf(low)
    if (low === 0 || mains[low - 1] !== main) return start
    // The revision may be within the item before.
    return Math.min(start, this.#startOf(low - 1) + sub - (this.#subs[low - 1] as number))
  }

  #startOf(item: number): number {
    return item === 0 ? 0 : (this.#ends[item - 1] as number)
  }

  #itemAt(at: number): number {
    let low = 0
    let high = this.#ends.length
    if (high === this.#count) return at
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#ends[middle] as number) <= at) low = middle + 1
      else high = middle
    }
    return low
  }
}
