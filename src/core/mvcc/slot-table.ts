import { invariant } from '../../base/invariant.js'
import { GatheredHashes, hashOf, startOf } from './key-hash.js'

const SHARDS = 64
const SHARD_BITS = 6
const PLACES_MIN = 16

/**
 * Two words that make the hash of a key hard to foresee, so that no client can choose keys that
 * all collide.
 */
export interface HashSeed {
  readonly low: number
  readonly high: number
}

/** Without a seed of its own a table is as quick, but its collisions can be looked up. */
const PLAIN_SEED: HashSeed = { low: 0x0706_0504, high: 0x0302_0100 }

/** Open addressing with linear probing: a hash and a slot plus one (0 = free) at each place. */
interface Shard {
  places: Int32Array
  mask: number
  used: number
}

/**
 * From keys to their slots. The keys stay in the caller's list; a place costs 8 bytes outside the
 * JavaScript heap, which a map of strings would fill with three words a key for the collector to go
 * through. Shards keep each growing step small.
 */
export class SlotTable {
  readonly #keys: readonly string[]
  /** The state of a hash before the first word. */
  readonly #start: Int32Array
  readonly #shards: readonly Shard[] = Array.from({ length: SHARDS }, () => ({
    places: new Int32Array(PLACES_MIN * 2),
    mask: PLACES_MIN - 1,
    used: 0,
  }))
  /** Hash of the key that was looked for last. */
  #lastHash = 0

  /** `keys[slot]` is the key of a slot, from before it is added until after it is deleted. */
  constructor(keys: readonly string[], seed: HashSeed = PLAIN_SEED) {
    this.#keys = keys
    this.#start = startOf(seed)
  }

  /** The key's slot; -1 when it is absent. */
  get(key: string): number {
    const hash = hashOf(key, this.#start, 0)
    this.#lastHash = hash
    const shard = this.#shardOf(hash)
    const place = this.#find(shard, hash, key)
    return (shard.places[place * 2 + 1] as number) - 1
  }

  /** Begins to gather the hashes of keys, for `fill`. */
  gather(): GatheredHashes {
    return new GatheredHashes(this.#start)
  }

  /**
   * Fills the empty table with distinct keys whose slots are the places of their hashes. No shard
   * grows on the way, and the short loop lets the processor wait for many places at once.
   */
  fill(gathered: GatheredHashes): void {
    const shards = this.#shards
    invariant(
      shards.every(({ used }) => used === 0),
      'only an empty table is filled',
    )
    const hashes = gathered.all()
    for (let slot = 0; slot < hashes.length; slot++) this.#shardOf(hashes[slot] as number).used++
    for (const shard of shards) {
      while (isCrowded(shard, shard.used)) shard.mask = shard.mask * 2 + 1
      // A page that is read before it is written has to be provided twice by the system.
      shard.places = new Int32Array((shard.mask + 1) * 2).fill(0)
    }
    for (let slot = 0; slot < hashes.length; slot++) {
      const hash = hashes[slot] as number
      put(this.#shardOf(hash), hash, slot + 1)
    }
  }

  /** Adds the key that `get` just said is absent. */
  addSought(slot: number): void {
    const shard = this.#shardOf(this.#lastHash)
    if (isCrowded(shard, shard.used + 1)) grow(shard)
    shard.used++
    put(shard, this.#lastHash, slot + 1)
  }

  /** Removes a key that must be present. */
  delete(key: string): void {
    const hash = hashOf(key, this.#start, 0)
    const shard = this.#shardOf(hash)
    const { places, mask } = shard
    let hole = this.#find(shard, hash, key)
    invariant(places[hole * 2 + 1] !== 0, 'a deleted key must be present')
    // What was pushed behind its own place moves up: a search ends at the first free place.
    for (let at = (hole + 1) & mask; places[at * 2 + 1] !== 0; at = (at + 1) & mask) {
      const home = ((places[at * 2] as number) >>> SHARD_BITS) & mask
      if (((at - home) & mask) < ((at - hole) & mask)) continue
      places[hole * 2] = places[at * 2] as number
      places[hole * 2 + 1] = places[at * 2 + 1] as number
      hole = at
    }
    places[hole * 2] = 0
    places[hole * 2 + 1] = 0
    shard.used--
  }

  #shardOf(hash: number): Shard {
    return this.#shards[hash & (SHARDS - 1)] as Shard
  }

  /** The place of the key, or the free one where a search for it ends. */
  #find(shard: Shard, hash: number, key: string): number {
    const { places, mask } = shard
    let at = (hash >>> SHARD_BITS) & mask
    for (;;) {
      const slot = places[at * 2 + 1] as number
      if (slot === 0) return at
      if (places[at * 2] === hash && this.#keys[slot - 1] === key) return at
      at = (at + 1) & mask
    }
  }
}

const isCrowded = ({ mask }: Shard, used: number): boolean => used * 4 > (mask + 1) * 3

function put(shard: Shard, hash: number, slotPlusOne: number): void {
  const { places, mask } = shard
  let at = (hash >>> SHARD_BITS) & mask
  while (places[at * 2 + 1] !== 0) at = (at + 1) & mask
  places[at * 2] = hash
  places[at * 2 + 1] = slotPlusOne
}

function grow(shard: Shard): void {
  const old = shard.places
  shard.places = new Int32Array(old.length * 2)
  shard.mask = shard.mask * 2 + 1
  for (let at = 0; at < old.length; at += 2) {
    const slotPlusOne = old[at + 1] as number
    if (slotPlusOne !== 0) put(shard, old[at] as number, slotPlusOne)
  }
}
