import { threshold } from '../fault-injection/buggify.js'

/** A shard with more entries is split. Copying one takes a few milliseconds. */
const SHARD_ENTRIES_MAX = 8191
/** Number of keys from which a split estimates the median. */
const SAMPLE_SIZE = 32

const NO_BOUNDS: readonly never[] = []

/**
 * A map for as many ids as fit in memory. V8 limits a `Map` to 2^24 entries, deleted ones
 * included, and copies all of them in one step when it grows or shrinks. This map consists of
 * `Map`s of bounded size, each for one range of keys.
 *
 * Iteration is in insertion order until the first split, and then in an order that depends only on
 * the operations so far. Entries may be deleted during an iteration, but not added.
 */
export class LargeMap<Key extends bigint, Value> {
  /** A change replaces the array, so an iteration keeps its own. Only a sole shard is empty. */
  #shards: readonly Map<Key, Value>[] = [new Map()]
  /** The inclusive lower bound of each shard after the first. */
  #bounds: readonly Key[] = NO_BOUNDS
  #size = 0

  get size(): number {
    return this.#size
  }

  /** Cost: O(log n), as for `has`, `set` and `delete`. */
  get(key: Key): Value | undefined {
    return this.#shard(this.#indexOf(key)).get(key)
  }

  has(key: Key): boolean {
    return this.#shard(this.#indexOf(key)).has(key)
  }

  set(key: Key, value: Value): void {
    const index = this.#indexOf(key)
    const shard = this.#shard(index)
    const sizeBefore = shard.size
    this.#size += shard.set(key, value).size - sizeBefore
    if (shard.size > threshold('large-map/shard-entries', SHARD_ENTRIES_MAX)) this.#split(index)
  }

  /** Returns whether the key was present. */
  delete(key: Key): boolean {
    const index = this.#indexOf(key)
    const shard = this.#shard(index)
    if (!shard.delete(key)) return false
    this.#size--
    if (shard.size === 0 && this.#shards.length > 1) {
      this.#shards = this.#shards.toSpliced(index, 1)
      this.#bounds = this.#bounds.toSpliced(Math.max(0, index - 1), 1)
    }
    return true
  }

  clear(): void {
    this.#shards = [new Map()]
    this.#bounds = NO_BOUNDS
    this.#size = 0
  }

  *values(): Generator<Value, void> {
    for (const shard of this.#shards) yield* shard.values()
  }

  /** The values in the order of `values`, which takes several times as long. */
  valueArray(): Value[] {
    return ([] as Value[]).concat(...this.#shards.map((shard) => [...shard.values()]))
  }

  #shard(index: number): Map<Key, Value> {
    return this.#shards[index] as Map<Key, Value>
  }

  #indexOf(key: Key): number {
    const bounds = this.#bounds
    let low = 0
    let high = bounds.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (key < (bounds[middle] as Key)) high = middle
      else low = middle + 1
    }
    return low
  }

  /** Both halves are new, because a `Map` keeps its capacity until it is a quarter full. */
  #split(index: number): void {
    const shard = this.#shard(index)
    const stride = Math.ceil(shard.size / SAMPLE_SIZE)
    const sample = [...shard.keys()].filter((_, at) => at % stride === 0).sort(compareKeys)
    const bound = sample[sample.length >>> 1] as Key
    const [lower, upper] = [new Map<Key, Value>(), new Map<Key, Value>()]
    shard.forEach((value, key) => {
      const half = key < bound ? lower : upper
      half.set(key, value)
    })
    this.#shards = this.#shards.toSpliced(index, 1, lower, upper)
    this.#bounds = this.#bounds.toSpliced(index, 0, bound)
  }
}

const compareKeys = (a: bigint, b: bigint): number => (a < b ? -1 : 1)
