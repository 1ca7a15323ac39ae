import { WordColumn } from '../../base/collections/columns.js'
import type { Sequence } from '../../base/collections/sequence.js'
import { threshold } from '../../base/fault-injection/buggify.js'
import type { KeyArena } from '../../base/keys/key-arena.js'
import { KeyTree } from '../../base/keys/key-tree.js'
import type { MaySkip } from '../../base/keys/keys-outside.js'
import type { Lease } from './lease.js'
import { EMPTY_LIST, SlotLists } from './slot-lists.js'

/** Keys per chunk of a lease. Deleting them takes a few milliseconds. */
const CHUNK_KEYS_MAX = 4096
/** A lease with more keys gets a tree, which costs the garbage collector at least five objects. */
const LIST_KEYS_MAX = 16

/**
 * Which keys are attached to which lease. A key is its slot in the key index, and costs 16 to 24
 * bytes outside the JavaScript heap. It must be detached before its slot is freed.
 */
export class LeasedKeys {
  readonly #keys: KeyArena
  /** All attached keys. */
  readonly #ordered: KeyTree
  readonly #lists: SlotLists
  /** For each slot, the index of its lease in `#leases`; 0 = none. */
  readonly #leaseIndexes = new WordColumn()
  /** The leases that have keys. An unused element has the next unused index, or 0. */
  #leases: (Lease | number)[] = [0]
  #unusedIndex = 0

  constructor(keys: KeyArena) {
    this.#keys = keys
    this.#ordered = new KeyTree(keys)
    this.#lists = new SlotLists(keys)
  }

  /** Number of attached keys. */
  get size(): number {
    return this.#ordered.liveCount
  }

  /** Cost: O(1). */
  leaseOf(slot: number): Lease | undefined {
    const index = this.#leaseIndexes.get(slot)
    return index === 0 ? undefined : (this.#leases[index] as Lease)
  }

  /** Attaches a key to this lease instead of any other. Cost: O(log n). */
  attach(lease: Lease, key: string, slot: number): void {
    const before = this.leaseOf(slot)
    if (before === lease) return
    if (before === undefined) this.#ordered.insert(key, slot)
    else this.#removeFrom(before, key, slot)
    this.#addTo(lease, key, slot)
    this.#leaseIndexes.set(slot, lease.keysIndex)
  }

  /** Detaches a key from its lease, if it has one. */
  detach(slot: number): void {
    const lease = this.leaseOf(slot)
    if (lease === undefined) return
    const key = this.#keys.keyOf(slot)
    this.#ordered.remove(key, slot)
    this.#removeFrom(lease, key, slot)
    this.#leaseIndexes.set(slot, 0)
    if (this.size > 0) return
    this.#leases = [0]
    this.#unusedIndex = 0
  }

  /** The keys that the lease has now, in ascending order. */
  snapshotOf({ slots }: Lease): Sequence<string> {
    if (typeof slots === 'object') return slots.snapshot()
    return this.#lists.slotsOf(slots).map((slot) => this.#keys.keyOf(slot))
  }

  /** The slots of the lease's keys in key order, in chunks. Keys may be detached meanwhile. */
  *slotChunksOf({ slots }: Lease): Generator<Uint32Array, void> {
    if (typeof slots === 'number') {
      if (slots !== EMPTY_LIST) yield Uint32Array.from(this.#lists.slotsOf(slots))
      return
    }
    const keysMax = threshold('txn/slice-keys', CHUNK_KEYS_MAX)
    for (let start = ''; ; ) {
      const chunk = new Uint32Array(Math.min(keysMax, slots.countLive(start, undefined)))
      if (chunk.length === 0) return
      slots.findLive(start, undefined, chunk.length, chunk)
      start = `${this.#keys.keyOf(chunk[chunk.length - 1] as number)}\0`
      yield chunk
    }
  }

  /** The keys of one lease; it may omit those that `maySkip` covers. */
  keysOutside(lease: Lease, maySkip: MaySkip): Iterable<string> {
    if (typeof lease.slots === 'object') return lease.slots.keysOutside(maySkip)
    const last = this.#lists.slotsOf(lease.slots).at(-1)
    if (last === undefined) return []
    const isCovered = maySkip(this.#keys.keyOf(lease.slots), `${this.#keys.keyOf(last)}\0`)
    return isCovered ? [] : this.snapshotOf(lease)
  }

  /** The keys of all leases, without those that `maySkip` covers. */
  allKeysOutside(maySkip: MaySkip): Iterable<string> {
    return this.#ordered.keysOutside(maySkip)
  }

  #addTo(lease: Lease, key: string, slot: number): void {
    if (!lease.hasKeys) this.#assignIndex(lease)
    const { slots } = lease
    if (typeof slots === 'object') slots.insert(key, slot)
    else if (this.#lists.lengthOf(slots) < threshold('large-map/shard-entries', LIST_KEYS_MAX))
      lease.slots = this.#lists.add(slots, slot)
    else {
      lease.slots = new KeyTree(this.#keys)
      for (const each of [...this.#lists.slotsOf(slots), slot])
        lease.slots.insert(this.#keys.keyOf(each), each)
    }
  }

  #assignIndex(lease: Lease): void {
    lease.keysIndex = this.#unusedIndex === 0 ? this.#leases.length : this.#unusedIndex
    if (this.#unusedIndex !== 0) this.#unusedIndex = this.#leases[this.#unusedIndex] as number
    this.#leases[lease.keysIndex] = lease
  }

  #removeFrom(lease: Lease, key: string, slot: number): void {
    if (typeof lease.slots === 'number') lease.slots = this.#lists.remove(lease.slots, slot)
    else {
      lease.slots.remove(key, slot)
      if (lease.slots.liveCount === 0) lease.slots = EMPTY_LIST
    }
    if (lease.hasKeys) return
    this.#leases[lease.keysIndex] = this.#unusedIndex
    this.#unusedIndex = lease.keysIndex
  }
}
