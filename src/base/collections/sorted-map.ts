import { threshold } from '../fault-injection/buggify.js'
import { lowerBound } from './lower-bound.js'

/** A shard with more entries is split. An insertion or a deletion moves half of a shard. */
const SHARD_ENTRIES_MAX = 255
/** Shards that one call concatenates. All of them could exceed the limit on arguments. */
const CHUNK_SHARDS = 32

interface Shard<Value> {
  keys: string[]
  values: Value[]
}

/**
 * A map in key order, for as many strings as fit in memory. It hashes no key, because Node.js 26
 * adds each key of a `Map` to one table, which every full garbage collection scans in one step.
 */
export class SortedMap<Value> {
  /** Only a sole shard is empty. */
  #shards: Shard<Value>[] = [{ keys: [], values: [] }]
  /** The inclusive upper bound of each shard before the last. */
  #bounds: string[] = []
  #size = 0

  get size(): number {
    return this.#size
  }

  /** Cost: O(log n), as for `set` and `delete`. */
  get(key: string): Value | undefined {
    const { keys, values } = this.#shard(lowerBound(this.#bounds, key))
    const at = lowerBound(keys, key)
    return keys[at] === key ? values[at] : undefined
  }

  /** The entry with the greatest key that is `key` or less. */
  floor(key: string): Readonly<{ key: string; value: Value }> | undefined {
    const index = lowerBound(this.#bounds, key)
    const shard = this.#shard(index)
    const at = lowerBound(shard.keys, key)
    if (shard.keys[at] === key) return entryAt(shard, at)
    if (at > 0) return entryAt(shard, at - 1)
    return index === 0 ? undefined : entryAt(this.#shard(index - 1), -1)
  }

  /** Returns the value that it replaced. */
  set(key: string, value: Value): Value | undefined {
    const index = lowerBound(this.#bounds, key)
    const { keys, values } = this.#shard(index)
    const at = lowerBound(keys, key)
    if (keys[at] === key) {
      const before = values[at]
      values[at] = value
      return before
    }
    keys.splice(at, 0, key)
    values.splice(at, 0, value)
    this.#size++
    if (keys.length > threshold('large-map/shard-entries', SHARD_ENTRIES_MAX)) this.#split(index)
    return undefined
  }

  /** Returns the value that it removed. */
  delete(key: string): Value | undefined {
    const index = lowerBound(this.#bounds, key)
    const { keys, values } = this.#shard(index)
    const at = lowerBound(keys, key)
    if (keys[at] !== key) return undefined
    keys.splice(at, 1)
    const [before] = values.splice(at, 1)
    this.#size--
    if (keys.length === 0 && this.#size > 0) {
      this.#shards.splice(index, 1)
      this.#bounds.splice(Math.min(index, this.#bounds.length - 1), 1)
    }
    return before
  }

  clear(): void {
    this.#shards = [{ keys: [], values: [] }]
    this.#bounds = []
    this.#size = 0
  }

  /** In key order. The map must not change meanwhile. */
  *values(): Generator<Value, void> {
    for (const { values } of this.#shards) yield* values
  }

  /** The same values, which takes a few milliseconds per million. */
  valueArray(): Value[] {
    const chunks: Value[][] = []
    for (let index = 0; index < this.#shards.length; index += CHUNK_SHARDS) {
      const shards = this.#shards.slice(index, index + CHUNK_SHARDS)
      chunks.push(([] as Value[]).concat(...shards.map(({ values }) => values)))
    }
    return ([] as Value[]).concat(...chunks)
  }

  *[Symbol.iterator](): Generator<[string, Value], void> {
    for (const { keys, values } of this.#shards)
      for (const [at, key] of keys.entries()) yield [key, values[at] as Value]
  }

  #shard(index: number): Shard<Value> {
    return this.#shards[index] as Shard<Value>
  }

  /** Both halves are new arrays, because an array keeps its capacity. */
  #split(index: number): void {
    const { keys, values } = this.#shard(index)
    const cut = keys.length >>> 1
    const lower = { keys: keys.slice(0, cut), values: values.slice(0, cut) }
    const upper = { keys: keys.slice(cut), values: values.slice(cut) }
    this.#shards.splice(index, 1, lower, upper)
    this.#bounds.splice(index, 0, keys[cut - 1] as string)
  }
}

const entryAt = <Value>({ keys, values }: Shard<Value>, at: number) => ({
  key: keys.at(at) as string,
  value: values.at(at) as Value,
})
