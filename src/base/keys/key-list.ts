import type { Sequence } from '../collections/sequence.js'
import { compareRecords, KeyProbe, type KeyRecord, keyBytes, keyString } from './key-record.js'

const probe = new KeyProbe()

/**
 * Keys of a `KeyArena`, at 12 bytes each. The list refers to their records, which never change, so
 * it stays valid after the keys have left the arena. It keeps their pages in memory until then.
 */
export class KeyList implements Sequence<string> {
  readonly #views: readonly DataView[]
  readonly #offsets: Uint32Array

  constructor(views: readonly DataView[], offsets: Uint32Array) {
    this.#views = views
    this.#offsets = offsets
  }

  get length(): number {
    return this.#views.length
  }

  /** The key at a position from 0 on, as a new string; undefined after the last key. */
  keyAt(at: number): string | undefined {
    const view = this.#views[at]
    return view === undefined ? undefined : keyString(view, this.#offsets[at] as number)
  }

  /** A view of the key at a position, which must exist. The caller must not change it. */
  bytesAt(at: number): Uint8Array {
    return keyBytes(this.#views[at] as DataView, this.#offsets[at] as number)
  }

  /** The record at a position, which must exist. */
  recordAt(at: number): KeyRecord {
    return { view: this.#views[at] as DataView, offset: this.#offsets[at] as number }
  }

  /** In a sorted list, the first position whose key is not below `key`; `length` if none is. */
  lowerBound(key: string): number {
    const wanted = probe.load(key)
    let low = 0
    let high = this.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const view = this.#views[middle] as DataView
      if (compareRecords(view, this.#offsets[middle] as number, wanted, 0) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  *[Symbol.iterator](): Generator<string, void> {
    for (let at = 0; at < this.length; at++) yield this.keyAt(at) as string
  }
}
