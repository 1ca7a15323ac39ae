/** Entries in the table block format, from `at` to `end`. */
export interface Block {
  readonly bytes: Uint8Array
  readonly at: number
  readonly end: number
}

/** Blocks in key order. */
export interface BlockSource {
  /** The next block, valid until the next call; undefined after the last. */
  next(): Block | undefined
  close(): void
}

/** The trailer of a key: its type (value or deletion), then a sequence number. */
export const KEY_TRAILER_BYTES = 8
export const DELETION = 0
const FIRST_KEY_BYTES = 64
/** A length takes 5 bytes at most. */
const VARINT_END = 2 ** 35

/**
 * A cursor over entries in key order; for equal keys the newest comes first. One class serves all
 * sources, so that V8 compiles the per-row code once. Checksums are not verified: corruption causes
 * a RangeError or bogus entries, but no excessive time or memory use.
 */
export class SortedRun {
  /** The first `keyBytes` bytes are the current key. */
  key = new Uint8Array(FIRST_KEY_BYTES)
  keyBytes = 0
  /** Whether the current entry is a tombstone. */
  isDeletion = false
  readonly #source: BlockSource
  #bytes = new Uint8Array()
  #at = 0
  #end = 0
  #valueAt = 0

  constructor(source: BlockSource) {
    this.#source = source
  }

  /** Advances to the next entry, initially the first. Returns false after the last. */
  next(): boolean {
    while (this.#at >= this.#end) {
      const block = this.#source.next()
      if (block === undefined) return false
      this.#bytes = block.bytes as Uint8Array<ArrayBuffer>
      this.#at = block.at
      this.#end = block.end
    }
    const shared = this.#varint()
    const ownBytes = this.#varint()
    const valueBytes = this.#varint()
    const keyEnd = shared + ownBytes
    const isWithin = this.#at + ownBytes + valueBytes <= this.#end
    if (!isWithin || shared > this.keyBytes + KEY_TRAILER_BYTES || keyEnd < KEY_TRAILER_BYTES) {
      throw new RangeError('a LevelDB entry is corrupt')
    }
    if (keyEnd > this.key.length) this.#growKey(keyEnd)
    const bytes = this.#bytes
    const { key } = this
    let at = this.#at
    for (let index = shared; index < keyEnd; index++) key[index] = bytes[at++] as number
    this.keyBytes = keyEnd - KEY_TRAILER_BYTES
    this.isDeletion = key[this.keyBytes] === DELETION
    this.#valueAt = at
    this.#at = at + valueBytes
    return true
  }

  /** Length of the current value. */
  get valueBytes(): number {
    return this.#at - this.#valueAt
  }

  /** The current value, as a view that is valid until the next call of `next`. */
  value(): Uint8Array {
    return this.#bytes.subarray(this.#valueAt, this.#at)
  }

  close(): void {
    this.#source.close()
  }

  #growKey(bytes: number): void {
    const larger = new Uint8Array(bytes * 2)
    larger.set(this.key)
    this.key = larger
  }

  #varint(): number {
    const bytes = this.#bytes
    let value = 0
    for (let factor = 1; factor < VARINT_END; factor *= 128) {
      const byte = bytes[this.#at++] as number
      if (byte < 0x80) return value + byte * factor
      value += (byte - 0x80) * factor
    }
    throw new RangeError('a length in a LevelDB entry is corrupt')
  }
}
