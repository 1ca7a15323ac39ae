import { invariant } from '../../base/invariant.js'
import type { DiskError, DiskFile } from '../../ports/disk.js'
import { SECTOR_BYTES } from './record.js'

const MIB = 1024 * 1024
/** Sizes of successive preallocation steps. The last one repeats. */
export const PREALLOCATION_STEPS_BYTES = [MIB, 4 * MIB, 16 * MIB] as const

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
 * quarter of its time. Preallocation grows only with use, so an idle member stays at one step. A
 * step is filled in chunks, with WAL writes in between. A failed fill is not an error: the file
 * then grows with its writes.
 */
export class WalPreallocator {
  readonly #file: DiskFile
  readonly #limit: number
  readonly #onFilled: () => void
  #step = 0
  #lastBytes: number = PREALLOCATION_STEPS_BYTES[0]
  /** End offset of the current step. */
  #stepEnd = 0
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
   * Fills the next chunk of the current step. Starts a new step if less than half of the last one
   * remains after `end`, the end of the finished and in-flight writes. Calls `onFilled` when the
   * chunk is written; the caller must then request the next chunk. `hasSpace` can veto a chunk.
   */
  maybeFill(end: number, hasSpace?: () => boolean): boolean {
    if (this.isFilling || this.#hasFailed) return false
    const start = Math.max(this.#file.bytes, end)
    if (start >= this.#stepEnd) {
      if (start - end >= this.#lastBytes / 2 || !this.#maybeBeginStep(start)) return false
    }
    if (hasSpace?.() === false) return false
    this.#fillStart = start
    const chunkEnd = Math.min(alignPreallocation(start + CHUNK_BYTES), this.#stepEnd)
    invariant(start < chunkEnd && chunkEnd <= this.#limit, 'a fill lies within the segment')
    this.#file.fillZeros(start, chunkEnd, (error) => this.#filled(error))
    return true
  }

  #maybeBeginStep(start: number): boolean {
    const step = PREALLOCATION_STEPS_BYTES[this.#step] as number
    const stepEnd = Math.min(alignPreallocation(start + step), this.#limit)
    if (stepEnd <= start) return false
    this.#lastBytes = step
    this.#stepEnd = stepEnd
    this.#step = Math.min(this.#step + 1, PREALLOCATION_STEPS_BYTES.length - 1)
    return true
  }

  #filled(error: DiskError | undefined): void {
    invariant(this.#fillStart !== undefined, 'only a fill in flight completes')
    this.#fillStart = undefined
    this.#hasFailed = error !== undefined
    this.#onFilled()
  }
}
