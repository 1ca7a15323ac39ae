import type { Sequence } from '../collections/sequence.js'
import type { KeyList } from './key-list.js'
import { KeyProbe, type KeyRecord } from './key-record.js'

/** The keys that a `KeyTree` had at some time, in ascending order. */
export class KeySnapshot implements Sequence<string> {
  readonly length: number
  readonly #leaves: readonly (() => KeyList)[]

  constructor(leaves: readonly (() => KeyList)[], length: number) {
    this.#leaves = leaves
    this.length = length
  }

  *[Symbol.iterator](): Generator<string, void> {
    for (const keysOfLeaf of this.#leaves) yield* keysOfLeaf()
  }

  /** The same keys, without the cost of a string for each. */
  *records(): Generator<KeyRecord, void> {
    for (const keysOfLeaf of this.#leaves) {
      const keys = keysOfLeaf()
      for (let at = 0; at < keys.length; at++) yield keys.recordAt(at)
    }
  }
}

/** Latin1 keys as records. Only those of a snapshot are not copied. */
export function recordsOf(keys: Sequence<string>): Sequence<KeyRecord> {
  if (keys instanceof KeySnapshot)
    return { length: keys.length, [Symbol.iterator]: () => keys.records() }
  return Array.from(keys, (key) => ({ view: new KeyProbe(0).load(key), offset: 0 }))
}
