import { SLAB_BYTES } from '../../base/bytes/slab.js'

/**
 * Rows with a sub revision of this or more are not cached, because the cache key packs the main and
 * the sub revision into one number.
 */
const SUBS = 1024
const MAIN_MAX = Number.MAX_SAFE_INTEGER / SUBS
/** Reading a larger value from the page cache costs little compared with sending it. */
export const CACHED_BYTES_MAX = 4000
/** Each value follows its length. */
const LENGTH_BYTES = 2
/** A bucket has four cells of two numbers, a key and a position, and fills one CPU cache line. */
const BUCKET_NUMBERS = 8
const BUCKET_BYTES = 64
/** Share of the cache's size that the buckets take at most. */
const INDEX_SHARE = 1 / 16
/** Values are evicted in at least this many steps. */
const SLABS_MIN = 4
const NO_CELLS = new Float64Array(0)

/**
 * Cache of small values read from the segments, bounded in bytes. Values are appended to slabs,
 * and the oldest slab is evicted as a whole. The index is a typed array, so the garbage collector
 * traces nothing per value. A slab is never overwritten, so a returned value stays valid.
 */
export class ValueCache {
  readonly #slabBytes: number
  readonly #slabsMax: number
  readonly #bucketBits: number
  #cells = NO_CELLS
  /** Oldest first. A position counts the bytes of all slabs, including the evicted ones. */
  #slabs: Uint8Array[] = []
  #firstPosition = 0
  /** Bytes used in the newest slab. */
  #usedBytes = 0

  constructor(bytesMax: number) {
    const valueBytes = bytesMax * (1 - INDEX_SHARE)
    this.#slabBytes = Math.min(SLAB_BYTES, Math.floor(valueBytes / SLABS_MIN))
    this.#slabsMax = Math.floor(valueBytes / this.#slabBytes)
    this.#bucketBits = Math.max(1, Math.floor(Math.log2((bytesMax * INDEX_SHARE) / BUCKET_BYTES)))
  }

  get(main: number, sub: number): Uint8Array | undefined {
    const cells = this.#cells
    if (sub >= SUBS || cells === NO_CELLS) return undefined
    const key = main * SUBS + sub
    const cell = this.#cellOf(main, sub)
    const offset = (cells[cell + 1] as number) - this.#firstPosition
    if (cells[cell] !== key || offset < 0) return undefined
    const index = Math.floor(offset / this.#slabBytes)
    const slab = this.#slabs[index] as Uint8Array
    const at = offset - index * this.#slabBytes
    const length = ((slab[at] as number) << 8) | (slab[at + 1] as number)
    return new Uint8Array(slab.buffer, at + LENGTH_BYTES, length)
  }

  /** Copies the value, unless it is too large or already cached. `main` must be above 0. */
  set(main: number, sub: number, value: Uint8Array): void {
    const { length } = value
    const bytes = LENGTH_BYTES + length
    if (sub >= SUBS || main >= MAIN_MAX || length > CACHED_BYTES_MAX || bytes > this.#slabBytes)
      return
    // Concurrent lists miss the same rows, which never change. Copies would evict other rows.
    if (this.get(main, sub) !== undefined) return
    if (this.#cells === NO_CELLS) this.#cells = new Float64Array(BUCKET_NUMBERS << this.#bucketBits)
    if (this.#slabs.length === 0 || this.#usedBytes + bytes > this.#slabBytes) this.#addSlab()
    const index = this.#slabs.length - 1
    const slab = this.#slabs[index] as Uint8Array
    const at = this.#usedBytes
    slab[at] = length >>> 8
    slab[at + 1] = length
    slab.set(value, at + LENGTH_BYTES)
    this.#usedBytes += bytes
    const cell = this.#cellOf(main, sub)
    this.#cells[cell] = main * SUBS + sub
    this.#cells[cell + 1] = this.#firstPosition + index * this.#slabBytes + at
  }

  clear(): void {
    this.#cells = NO_CELLS
    this.#slabs = []
  }

  #addSlab(): void {
    this.#slabs.push(new Uint8Array(this.#slabBytes))
    this.#usedBytes = 0
    if (this.#slabs.length <= this.#slabsMax) return
    this.#slabs.shift()
    this.#firstPosition += this.#slabBytes
  }

  /** The cell of a revision, or else the one to replace: a free cell, or the bucket's oldest. */
  #cellOf(main: number, sub: number): number {
    const cells = this.#cells
    const key = main * SUBS + sub
    const hash = Math.imul(main, 0x9e37_79b1) + Math.imul(sub, 0x85eb_ca6b)
    const first = (hash >>> (32 - this.#bucketBits)) * BUCKET_NUMBERS
    let oldest = first
    for (let cell = first; cell < first + BUCKET_NUMBERS; cell += 2) {
      if (cells[cell] === key || cells[cell] === 0) return cell
      if ((cells[cell + 1] as number) < (cells[oldest + 1] as number)) oldest = cell
    }
    return oldest
  }
}
