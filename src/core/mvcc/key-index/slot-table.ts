import { invariant } from '../../../base/invariant.js'
import type { KeyArena } from '../../../base/keys/key-arena.js'
import { KeyProbe } from '../../../base/keys/key-record.js'
import { hashOf, initialHashState } from './key-hash.js'

const SHARDS = 64
const SHARD_BITS = 6
const CELLS_MIN = 16

const probe = new KeyProbe()

/** Seed that makes key hashes unpredictable, so that no client can choose keys that collide. */
export interface HashSeed {
  readonly low: number
  readonly high: number
}

/** The default seed. It is just as fast, but its collisions are predictable. */
const DEFAULT_SEED: HashSeed = { low: 0x0706_0504, high: 0x0302_0100 }

/** Open addressing with linear probing. Each cell holds a hash and a slot plus one (0 = free). */
interface Shard {
  cells: Int32Array
  mask: number
  used: number
}

/**
 * Hash table from keys to slots. The keys stay in the caller's arena. A cell costs 8 bytes outside
 * the JavaScript heap, whereas a Map would add three words per key for the garbage collector to
 * trace. Sharding keeps each resize small.
 */
export class SlotTable {
  readonly #keys: KeyArena
  /** The initial hash state. */
  readonly #start: Int32Array
  readonly #shards: readonly Shard[] = Array.from({ length: SHARDS }, () => ({
    cells: new Int32Array(CELLS_MIN * 2),
    mask: CELLS_MIN - 1,
    used: 0,
  }))
  /** Hash of the key last passed to `get`. */
  #lastHash = 0

  /** `keys` has the key of a slot from before it is added until after it is deleted. */
  constructor(keys: KeyArena, seed: HashSeed = DEFAULT_SEED) {
    this.#keys = keys
    this.#start = initialHashState(seed)
  }

  /** The key's slot; -1 when it is absent. */
  get(key: string): number {
    const wanted = probe.load(key)
    const hash = hashOf(wanted, 0, this.#start)
    this.#lastHash = hash
    const { cells, mask } = this.#shardOf(hash)
    for (let at = (hash >>> SHARD_BITS) & mask; ; at = (at + 1) & mask) {
      const slot = (cells[at * 2 + 1] as number) - 1
      if (slot < 0 || (cells[at * 2] === hash && this.#keys.compare(slot, wanted) === 0))
        return slot
    }
  }

  /** Adds the key that the last `get` did not find. */
  addLastLookup(slot: number): void {
    const shard = this.#shardOf(this.#lastHash)
    if (isOverloaded(shard, shard.used + 1)) grow(shard)
    shard.used++
    put(shard, this.#lastHash, slot + 1)
  }

  /** Removes a slot that must be present. */
  delete(slot: number): void {
    const hash = hashOf(this.#keys.viewOf(slot), this.#keys.offsetOf(slot), this.#start)
    const shard = this.#shardOf(hash)
    const { cells, mask } = shard
    let hole = (hash >>> SHARD_BITS) & mask
    for (; cells[hole * 2 + 1] !== slot + 1; hole = (hole + 1) & mask)
      invariant(cells[hole * 2 + 1] !== 0, 'a deleted key must be present')
    // Backward-shift deletion: a search ends at the first free cell, so displaced entries move up.
    for (let at = (hole + 1) & mask; cells[at * 2 + 1] !== 0; at = (at + 1) & mask) {
      const home = ((cells[at * 2] as number) >>> SHARD_BITS) & mask
      if (((at - home) & mask) < ((at - hole) & mask)) continue
      cells[hole * 2] = cells[at * 2] as number
      cells[hole * 2 + 1] = cells[at * 2 + 1] as number
      hole = at
    }
    cells[hole * 2] = 0
    cells[hole * 2 + 1] = 0
    shard.used--
  }

  #shardOf(hash: number): Shard {
    return this.#shards[hash & (SHARDS - 1)] as Shard
  }
}

const isOverloaded = ({ mask }: Shard, used: number): boolean => used * 4 > (mask + 1) * 3

function put(shard: Shard, hash: number, slotPlusOne: number): void {
  const { cells, mask } = shard
  let at = (hash >>> SHARD_BITS) & mask
  while (cells[at * 2 + 1] !== 0) at = (at + 1) & mask
  cells[at * 2] = hash
  cells[at * 2 + 1] = slotPlusOne
}

function grow(shard: Shard): void {
  const old = shard.cells
  shard.cells = new Int32Array(old.length * 2)
  shard.mask = shard.mask * 2 + 1
  for (let at = 0; at < old.length; at += 2) {
    const slotPlusOne = old[at + 1] as number
    if (slotPlusOne !== 0) put(shard, old[at] as number, slotPlusOne)
  }
}
