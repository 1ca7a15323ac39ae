import type { Row, TombstoneRun } from '../../core/mvcc/rows.js'
import { encodeTombstone } from '../../core/mvcc/stored-key-value.js'

/** The rows of one batch that are not in a segment yet, in revision order. Only grows. */
export class RowBuffer {
  readonly #mains: number[] = []
  readonly #subs: number[] = []
  readonly #areTombstones: boolean[] = []
  /** A bulk tombstone is stored as its key and encoded on demand, in chunks. */
  readonly #values: (Uint8Array | string)[] = []

  get count(): number {
    return this.#mains.length
  }

  append(main: number, sub: number, isTombstone: boolean, value: Uint8Array | string): void {
    this.#mains.push(main)
    this.#subs.push(sub)
    this.#areTombstones.push(isTombstone)
    this.#values.push(value)
  }

  appendTombstones({ main, sub, keys }: TombstoneRun): void {
    let at = sub
    for (const key of keys) this.append(main, at++, true, key)
  }

  /** The value of a row; undefined if the row is not in this buffer. */
  get(main: number, sub: number): Uint8Array | undefined {
    if (this.#mains.length === 0 || main < (this.#mains[0] as number)) return undefined
    const at = this.lowerBound(main, sub)
    return this.#mains[at] === main && this.#subs[at] === sub ? this.#valueAt(at) : undefined
  }

  rowAt(at: number): Row {
    return {
      main: this.#mains[at] as number,
      sub: this.#subs[at] as number,
      isTombstone: this.#areTombstones[at] as boolean,
      value: this.#valueAt(at),
    }
  }

  *rows(): Generator<Row> {
    for (let at = 0; at < this.count; at++) yield this.rowAt(at)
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
    return low
  }

  #valueAt(at: number): Uint8Array {
    const value = this.#values[at] as Uint8Array | string
    return typeof value === 'string' ? encodeTombstone(value) : value
  }
}
