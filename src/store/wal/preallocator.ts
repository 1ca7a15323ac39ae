import { invariant } from '../../base/invariant.js'
import type { DiskError, DiskFile } from '../../ports/disk.js'
import { SECTOR_BYTES } from './record.js'

/** The size of a new WAL. */
export const INITIAL_PREALLOCATION_BYTES = 1024 * 1024

/**
 * Preallocated space ends at a multiple of this, so that the remainder after the last record is
 * never a partial frame.
 */
const ALIGNMENT_BYTES = 4096
/** Bytes zeroed at a time. This bounds the wait of a write that reaches the region being zeroed. */
const CHUNK_BYTES = 512 * 1024
invariant(ALIGNMENT_BYTES % SECTOR_BYTES === 0, 'preallocated space ends at a sector boundary')

/** Rounds a size up to the alignment of preallocated space. */
export const alignPreallocation = (segmentBytes: number): number =>
  Math.ceil(segmentBytes / ALIGNMENT_BYTES) * ALIGNMENT_BYTES

/**
 * Preallocates a segment by writing zeros ahead of the write position. A durable write into
 * preallocated space changes neither the file's length nor its block allocation, which would take a
 * quarter of its time. One chunk is filled for each chunk that is used, because a burst of fills
 * would delay WAL writes on all members at once. A failed fill is not an error: the file then grows
 * with its writes.
 */
export class WalPreallocator {
  readonly #file: DiskFile
  readonly #limit: number
  readonly #onFilled: () => void
  /** Start offset of the chunk in flight. */
  #fillStart: number | undefined
  #hasFailed = false

  /** @param limit No zeros are written at or after this offset. */
  constructor(file: DiskFile, limit: number, onFilled: () => void) {
    this.#file = file
    this.#limit = limit
    this.#onFilled = onFilled
  }

  get isFilling(): boolean {
    return this.#fillStart !== undefined
  }

  /**
   * Whether the file may be written up to `end` (exclusive) without overlapping a fill in flight.
   */
  isFree(end: number): boolean {
    return this.#fillStart === undefined || end <= this.#fillStart
  }

  /**
   * Fills a chunk if less than one remains after `end`, the end of the finished and in-flight
   * writes. Calls `onFilled` when the chunk is written. `hasSpace` can veto a chunk.
   */
  maybeFill(end: number, hasSpace?: () => boolean): boolean {
    if (this.isFilling || this.#hasFailed) return false
    const start = Math.max(this.#file.bytes, end)
    if (start - end >= CHUNK_BYTES || start >= this.#limit) return false
    if (hasSpace?.() === false) return false
    this.#fillStart = start
    const chunkEnd = Math.min(alignPreallocation(start + CHUNK_BYTES), this.#limit)
    invariant(start < chunkEnd && chunkEnd <= this.#limit, 'a fill lies within the segment')
    this.#file.fillZeros(start, chunkEnd, (error) => this.#filled(error))
    return true
  }

  #filled(error: DiskError | undefined): void {
    invariant(this.#fillStart !== undefined, 'only a fill in flight completes')
    this.#fillStart = undefined
    this.#hasFailed = error !== undefined
    this.#onFilled()
  }
}
