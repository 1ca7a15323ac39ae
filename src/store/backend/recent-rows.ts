import type { TombstoneRun } from '../../core/mvcc/rows.js'
import type { SegmentPart } from './row-cursor.js'
import { RowSegment } from './row-segment.js'

/** Smaller segments are merged, because each segment has an overhead of 1 KB. */
const SEGMENT_BYTES_MIN = 64 * 1024

/**
 * The rows in memory: those of the open batch, of the batch in flight, and of written batches as
 * far as they fit. All rows of a revision are in one segment, because batches end between
 * revisions.
 */
export class RecentRows {
  /** Oldest first. The last one is being filled, and the one before it may be in flight. */
  readonly #segments: RowSegment[] = [new RowSegment()]
  /** Size of all segments but the last. */
  #bytes = 0

  append(main: number, sub: number, isTombstone: boolean, value: Uint8Array): void {
    const last = this.#segments[this.#segments.length - 1] as RowSegment
    last.append(main, sub, isTombstone, value)
  }

  appendTombstones(run: TombstoneRun): void {
    const last = this.#segments[this.#segments.length - 1] as RowSegment
    last.appendTombstones(run)
  }

  get(main: number, sub: number): Uint8Array | undefined {
    return this.#segments[this.#segmentIndexOf(main)]?.get(main, sub)
  }

  delete(main: number, sub: number): void {
    this.#segments[this.#segmentIndexOf(main)]?.delete(main, sub)
  }

  /** Revision of the oldest row in memory; Infinity if there is none. */
  get oldestMain(): number {
    return this.#segments[0]?.firstMain ?? Number.POSITIVE_INFINITY
  }

  /** The segment ranges that hold the rows of revisions `fromMain` to `toMain`, inclusive. */
  parts(fromMain: number, toMain: number): SegmentPart[] {
    const parts: SegmentPart[] = []
    const last = this.#segmentIndexOf(toMain)
    for (let at = Math.max(0, this.#segmentIndexOf(fromMain)); at <= last; at++) {
      const segment = this.#segments[at] as RowSegment
      parts.push({
        segment,
        from: segment.lowerBound(fromMain, 0),
        until: segment.lowerBound(toMain + 1, 0),
      })
    }
    return parts
  }

  /** Seals the current segment with its batch. Later rows go into a new segment. */
  cut(): void {
    const filled = this.#segments[this.#segments.length - 1] as RowSegment
    if (filled.count === 0) return
    this.#bytes += filled.bytes
    this.#segments.push(new RowSegment())
  }

  /** Evicts the oldest written rows until at most `bytesMax` remain. No batch may be in flight. */
  dropOldest(bytesMax: number): void {
    while (this.#segments.length > 1 && this.#bytes > bytesMax) {
      this.#bytes -= this.#segments.shift()?.bytes ?? 0
    }
    this.#mergeNewest()
  }

  /** Merges the newest written segment into the previous one, if both are small. */
  #mergeNewest(): void {
    const at = this.#segments.length - 2
    const older = this.#segments[at - 1]
    const newer = this.#segments[at]
    if (older === undefined || newer === undefined) return
    if (older.bytes + newer.bytes > SEGMENT_BYTES_MIN) return
    this.#bytes -= older.bytes + newer.bytes
    older.appendAll(newer)
    this.#bytes += older.bytes
    this.#segments.splice(at, 1)
  }

  /**
   * Index of the segment that can hold a revision; -1 if the revision is older than all segments.
   */
  #segmentIndexOf(main: number): number {
    let low = 0
    let high = this.#segments.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#segments[middle] as RowSegment).firstMain <= main) low = middle + 1
      else high = middle
    }
    return low - 1
  }
}
