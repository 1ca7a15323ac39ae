import { buggify, threshold } from '../../base/fault-injection/buggify.js'
import { invariant } from '../../base/invariant.js'
import type { DiskFile } from '../../ports/disk.js'
import type { Batch } from './batch.js'

/** Maximum number of writes in flight. */
const WRITES_MAX = 3
/**
 * A batch of at least this fraction of the previous batch's size is written concurrently with it.
 */
const CONCURRENT_FRACTION_MIN = 0.25
/** No batch waits for a larger batch than this: the wait would take longer than its own sync. */
const LARGE_BATCH_BYTES = 64 * 1024

/** A batch that was submitted to the disk. */
export interface Write {
  readonly batch: Batch
  readonly file: DiskFile
  readonly startedMs: number
  /** Undefined while the write is in flight. */
  tookMs: number | undefined
}

/** The writes in flight, oldest first. They may finish in any order, but are reported in order. */
export class InflightWrites {
  readonly #writes: Write[] = []

  get isEmpty(): boolean {
    return this.#writes.length === 0
  }

  /** The batch that was submitted last. */
  get last(): Batch | undefined {
    return this.#writes.at(-1)?.batch
  }

  add(write: Write): void {
    invariant(this.#writes.length < WRITES_MAX, 'the number of WAL writes in flight is limited')
    this.#writes.push(write)
  }

  /** Whether `batch` may be written without waiting for the writes in flight. */
  canStart(batch: Batch): boolean {
    const { last } = this
    if (last === undefined) return true
    // A segment is renamed once its first batch is durable, and the previous one must be complete.
    if (last.startsSegment !== undefined || batch.startsSegment !== undefined) return false
    if (this.#writes.length >= WRITES_MAX) return false
    const bytesMin =
      last.out.position > threshold('wal/large-batch-bytes', LARGE_BATCH_BYTES)
        ? 0
        : last.out.position * CONCURRENT_FRACTION_MIN
    return batch.out.position >= bytesMin || buggify('wal/write-beside')
  }

  /** Removes and returns the finished writes, up to the first unfinished one. */
  takeFinished(): readonly Write[] {
    const open = this.#writes.findIndex(({ tookMs }) => tookMs === undefined)
    return this.#writes.splice(0, open < 0 ? this.#writes.length : open)
  }

  /** After a failure no write counts. Drops the finished writes and returns the batches of all. */
  fail(): readonly Batch[] {
    const batches = this.#writes.map(({ batch }) => batch)
    const open = this.#writes.filter(({ tookMs }) => tookMs === undefined)
    this.#writes.splice(0, this.#writes.length, ...open)
    return batches
  }
}
