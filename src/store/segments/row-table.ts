import { crc32cCombine } from '../../base/bytes/crc32c-combine.js'
import { invariant } from '../../base/invariant.js'
import { RECORD_PREFIX_BYTES, recordBytes, SEGMENT_HEADER_BYTES } from './segment-format.js'

/** 32-bit words per row: the main revision (two words), the sub revision, the end, the checksum. */
const WORDS = 5
const HIGH = 1
const SUB = 2
const END = 3
const CHECKSUM = 4
const HIGH_UNIT = 0x1_0000_0000
/** Tombstone flag, stored in the word of the sub revision. */
const TOMBSTONE = 0x8000_0000
const SUB_MASK = TOMBSTONE - 1
const ROWS_MIN = 16

/**
 * The revision, location and checksum of each row of one segment, by position in the segment: 20
 * bytes per row, outside the JavaScript heap.
 */
export class RowTable {
  #words: Uint32Array
  /** Read-only outside this class. */
  count = 0

  constructor(expectedRows = ROWS_MIN) {
    this.#words = new Uint32Array(expectedRows * WORDS)
  }

  /** Adds the row that follows the last one in the file and in revision order. */
  push(main: number, sub: number, isTombstone: boolean, valueBytes: number, sum: number): void {
    const position = this.count
    const isInOrder = position === 0 || this.isBefore(position - 1, main, sub)
    invariant(isInOrder && sub <= SUB_MASK, 'the rows of a segment are in revision order')
    const at = position * WORDS
    if (at === this.#words.length) {
      const grown = new Uint32Array(Math.max(2 * at, ROWS_MIN * WORDS))
      grown.set(this.#words)
      this.#words = grown
    }
    const words = this.#words
    words[at] = main
    words[at + HIGH] = main / HIGH_UNIT
    words[at + SUB] = isTombstone ? sub + TOMBSTONE : sub
    words[at + END] = this.offset(position) + recordBytes(isTombstone, valueBytes)
    words[at + CHECKSUM] = sum
    this.count++
  }

  /** Frees the capacity for further rows. */
  trim(): void {
    this.#words = this.#words.slice(0, this.count * WORDS)
  }

  main(position: number): number {
    const at = position * WORDS
    return (this.#words[at + HIGH] as number) * HIGH_UNIT + (this.#words[at] as number)
  }

  sub(position: number): number {
    return (this.#words[position * WORDS + SUB] as number) & SUB_MASK
  }

  isTombstone(position: number): boolean {
    return (this.#words[position * WORDS + SUB] as number) >= TOMBSTONE
  }

  /** The file offset of a row's record. At position `count`, the end of the last record. */
  offset(position: number): number {
    if (position === 0) return SEGMENT_HEADER_BYTES
    return this.#words[(position - 1) * WORDS + END] as number
  }

  recordBytes(position: number): number {
    return this.offset(position + 1) - this.offset(position)
  }

  checksum(position: number): number {
    return this.#words[position * WORDS + CHECKSUM] as number
  }

  /** Continues a CRC-32C over a row's key and value, without reading them. */
  extendHash(hash: number, position: number): number {
    const bytes = this.recordBytes(position) - RECORD_PREFIX_BYTES
    return crc32cCombine(hash, this.checksum(position), bytes)
  }

  /** Whether a row is older than a revision. */
  isBefore(position: number, main: number, sub: number): boolean {
    const own = this.main(position)
    return own < main || (own === main && this.sub(position) < sub)
  }

  /** The first position whose revision is not below (main, sub); `count` if there is none. */
  lowerBound(main: number, sub: number): number {
    let low = 0
    let high = this.count
    // Until a segment is merged, most revisions have exactly one row.
    const guess = main - this.main(0)
    if (guess >= 0 && guess < high && this.main(guess) === main && this.sub(guess) === sub) {
      return guess
    }
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.isBefore(middle, main, sub)) low = middle + 1
      else high = middle
    }
    return low
  }
}
