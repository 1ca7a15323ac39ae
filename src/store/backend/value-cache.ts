import { SlabAllocator } from '../../base/bytes/slab.js'

/** Revisions with a larger sub revision are not cached, because the map key packs main and sub. */
const SUBS = 1024
const MAIN_MAX = Number.MAX_SAFE_INTEGER / SUBS
/** Reading a larger value from the page cache costs little compared with sending it. */
const VALUE_BYTES_MAX = 4000
/** Memory overhead of a map entry and a typed array. */
const ENTRY_BYTES = 160

const isCacheable = (main: number, sub: number, value: Uint8Array): boolean =>
  sub < SUBS && main < MAIN_MAX && value.length <= VALUE_BYTES_MAX

/**
 * Cache of small values read from the segments, bounded in bytes. It has two generations. When the
 * young one reaches half of the limit, it replaces the old one, which evicts the values not read
 * since. Values are copied into the cache's own slabs, which are freed with their generation.
 */
export class ValueCache {
  readonly #bytesMax: number
  #slabs = new SlabAllocator()
  #young = new Map<number, Uint8Array>()
  #old = new Map<number, Uint8Array>()
  #youngBytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get(main: number, sub: number): Uint8Array | undefined {
    if (sub >= SUBS) return undefined
    const cacheKey = main * SUBS + sub
    const young = this.#young.get(cacheKey)
    if (young !== undefined) return young
    const old = this.#old.get(cacheKey)
    if (old !== undefined) this.#add(cacheKey, old)
    return old
  }

  set(main: number, sub: number, value: Uint8Array): void {
    if (isCacheable(main, sub, value)) this.#add(main * SUBS + sub, value)
  }

  clear(): void {
    this.#slabs = new SlabAllocator()
    this.#old = new Map()
    this.#young = new Map()
    this.#youngBytes = 0
  }

  #add(cacheKey: number, value: Uint8Array): void {
    this.#young.set(cacheKey, this.#slabs.copy(value))
    this.#youngBytes += value.length + ENTRY_BYTES
    if (this.#youngBytes * 2 < this.#bytesMax) return
    this.#old = this.#young
    this.#young = new Map()
    this.#youngBytes = 0
  }
}
