import { invariant } from '../invariant.js'
import type { KeyArena } from './key-arena.js'
import type { KeyList } from './key-list.js'
import { KeyProbe } from './key-record.js'

/** Entries of the smallest leaf. Most leases with several keys have only a few. */
const CAPACITY_MIN = 4

const probe = new KeyProbe()

/** The keys that a leaf had at some time. They are listed only if the leaf changes. */
interface LeafSnapshot {
  keys: KeyList | undefined
}

/** A leaf of a `KeyTree`: slots in the order of their keys, each either live or deleted. */
export class KeyLeaf {
  readonly kind = 'leaf'
  readonly #keys: KeyArena
  /** Each entry is twice the slot, plus one if the key is live. */
  #entries: Int32Array
  #width = 0
  #live = 0
  #snapshot: LeafSnapshot | undefined = undefined

  constructor(keys: KeyArena, capacity = CAPACITY_MIN) {
    this.#keys = keys
    this.#entries = new Int32Array(capacity)
  }

  /** Number of keys. */
  get width(): number {
    return this.#width
  }

  /** Number of live keys. */
  get live(): number {
    return this.#live
  }

  slotAt(at: number): number {
    return (this.#entries[at] as number) >> 1
  }

  keyAt(at: number): string {
    return this.#keys.keyOf(this.slotAt(at))
  }

  /** The first position whose key is not below `key`; `width` if there is none. */
  lowerBound(key: string): number {
    const wanted = probe.load(key)
    let low = 0
    let high = this.#width
    // Ascending inserts, and ranges that continue after this leaf, need only this comparison.
    if (high === 0 || this.#keys.compare(this.slotAt(--high), wanted) < 0) return this.#width
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#keys.compare(this.slotAt(middle), wanted) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  /** The position of a slot that must be present. The search reads no key. */
  positionOf(slot: number): number {
    let at = 0
    while (at < this.#width && this.slotAt(at) !== slot) at++
    invariant(at < this.#width, 'a changed key must be present')
    return at
  }

  /** Number of live keys before a position. */
  liveBefore(until: number): number {
    if (this.#live === this.#width) return until
    let count = 0
    for (let at = 0; at < until; at++) count += (this.#entries[at] as number) & 1
    return count
  }

  /**
   * Writes the live slots of the positions [from, until) into `found`, from index `count` up to
   * `max`. Returns the next index.
   */
  findLive(
    from: number,
    until: number,
    found: number[] | Uint32Array,
    count: number,
    max: number,
  ): number {
    const entries = this.#entries
    let next = count
    for (let at = from; at < until && next < max; at++) {
      const entry = entries[at] as number
      if ((entry & 1) === 1) found[next++] = entry >> 1
    }
    return next
  }

  insert(at: number, slot: number, isLive: boolean): void {
    this.#prepareChange(this.#width + 1)
    if (at < this.#width) this.#entries.copyWithin(at + 1, at, this.#width)
    this.#entries[at] = slot * 2 + Number(isLive)
    this.#width++
    this.#live += Number(isLive)
  }

  remove(at: number): void {
    this.#prepareChange(0)
    this.#live -= (this.#entries[at] as number) & 1
    this.#entries.copyWithin(at, at + 1, this.#width--)
  }

  /** Makes a deleted key live, or a live key deleted. */
  setLive(at: number, isLive: boolean): void {
    const entry = this.#entries[at] as number
    invariant((entry & 1) !== Number(isLive), 'a key is created and deleted in turn')
    this.#entries[at] = entry ^ 1
    this.#live += isLive ? 1 : -1
  }

  /** Moves the keys from a position on to the end of another leaf. */
  moveTo(target: KeyLeaf, from: number): void {
    const live = this.#live - this.liveBefore(from)
    const count = this.#width - from
    this.#prepareChange(0)
    target.#prepareChange(target.#width + count)
    target.#entries.set(this.#entries.subarray(from, this.#width), target.#width)
    target.#width += count
    target.#live += live
    this.#width = from
    this.#live -= live
  }

  /** Returns a function that lists the keys that the leaf has now. Cost: O(1). */
  snapshot(): () => KeyList {
    this.#snapshot ??= { keys: undefined }
    const snapshot = this.#snapshot
    return () => snapshot.keys ?? this.#list()
  }

  #list(): KeyList {
    const slots: number[] = []
    for (let at = 0; at < this.#width; at++) slots.push(this.slotAt(at))
    return this.#keys.list(slots)
  }

  /** A slot that leaves the leaf may get another key, so a snapshot needs the keys now. */
  #prepareChange(width: number): void {
    if (this.#snapshot !== undefined) this.#snapshot.keys = this.#list()
    this.#snapshot = undefined
    let capacity = this.#entries.length
    if (width <= capacity) return
    while (capacity < width) capacity *= 2
    const entries = new Int32Array(capacity)
    entries.set(this.#entries)
    this.#entries = entries
  }
}
