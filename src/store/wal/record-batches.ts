import { buggify, mark, threshold } from '../../base/fault-injection/buggify.js'
import { type LogIndex, nextIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { entrySize } from '../../core/raft/entry-size.js'
import type { WalSnapshot } from '../../wire/disk-messages.js'
import type { Entry, HardState } from '../../wire/raftpb.js'
import { type Batch, BatchPool } from './batch.js'
import type { WalFiles } from './open-wal.js'
import { RecordEncoder } from './record-encoder.js'
import { segmentName } from './segment-name.js'
import { LAZY_BYTES_MAX } from './wal-options.js'

/** Upper bound on the bytes that a record adds to the encoded entry. */
const RECORD_OVERHEAD_BYTES = 32
/** If the first entry of a save is larger, buffer space for the whole save is reserved at once. */
const LARGE_ENTRY_BYTES = 16 * 1024
/**
 * Buffers up to this fraction of the segment size are reused: for a large batch, allocation costs
 * more than the checksum. The limit scales with the segment size, which is small when memory is.
 */
const REUSED_FRACTION = 1 / 8
const REUSED_BYTES_MIN = 1024 * 1024
/** In a simulation, some segments are cut at the segment size divided by this number. */
const SMALL_SEGMENT_DIVISOR = 16

/**
 * Records that were saved but not yet submitted to the disk. They are encoded immediately, into
 * batches that never span segments. When a segment is full its batch is sealed, and the next save
 * starts a new segment.
 */
export class RecordBatches {
  readonly #segmentBytes: number
  /** Size at which the current segment counts as full. */
  #segmentLimit: number
  readonly #metadata: Uint8Array
  readonly #encoder: RecordEncoder
  readonly #pool: BatchPool
  /** Batches that complete their segment, oldest first. */
  readonly #sealed: Batch[] = []
  #filling: Batch
  /** Offset of the next record in its segment, whose file may not exist yet. */
  #position: number
  /** Sequence number of that segment. */
  #sequence: number
  #hardState: HardState | undefined
  #lastIndex: LogIndex
  #queuedBytes = 0

  constructor(
    segmentBytes: number,
    { contents, segments: held, offset, crc, tailHasMetadata }: WalFiles,
  ) {
    invariant(contents.metadata !== undefined, 'a WAL that is open for appending has metadata')
    this.#segmentBytes = segmentBytes
    this.#segmentLimit = segmentBytes
    this.#metadata = contents.metadata
    this.#encoder = new RecordEncoder(crc)
    this.#pool = new BatchPool(Math.max(REUSED_BYTES_MIN, segmentBytes * REUSED_FRACTION))
    this.#filling = this.#pool.take()
    this.#position = offset
    this.#sequence = held.tail.segment.sequence
    this.#hardState = contents.hardState
    this.#lastIndex = contents.lastIndex
    if (!tailHasMetadata) this.#addInitialRecords()
  }

  /** Index of the last entry, or snapshot, that was added. */
  get lastIndex(): LogIndex {
    return this.#lastIndex
  }

  /** Bytes that were added and not yet reported through `onWritten`. */
  get queuedBytes(): number {
    return this.#queuedBytes
  }

  /** The batch that receives the next records. */
  get filling(): Batch {
    return this.#filling
  }

  /** The newest sealed batch that has not been taken for writing. */
  get lastSealed(): Batch | undefined {
    return this.#sealed.at(-1)
  }

  /** The batch that must be written next; undefined if the buffered records can wait. */
  get next(): Batch | undefined {
    return this.#sealed[0] ?? (this.#filling.mustWrite ? this.#filling : undefined)
  }

  /** Whether so many records that need no sync are buffered that they should be written. */
  get isLazyFull(): boolean {
    return (
      this.#filling.out.position >= threshold('wal/lazy-bytes', LAZY_BYTES_MAX) ||
      buggify('wal/write-lazy-at-once')
    )
  }

  add(entries: readonly Entry[], hardState: HardState | undefined): void {
    const isEmpty = hardState === undefined || isEmptyHardState(hardState)
    if (entries.length === 0 && isEmpty) return
    this.#maybeStartSegment()
    const { out } = this.#filling
    // Reserve once: a buffer that grows by doubling would copy large entries many times.
    const isLarge =
      (entries[0]?.data.length ?? 0) > threshold('wal/large-entry-bytes', LARGE_ENTRY_BYTES)
    if (isLarge) out.reserve(sizeBound(entries))
    for (const entry of entries) {
      invariant(entry.index <= this.#lastIndex + 1, 'entries are saved without a gap')
      this.#lastIndex = entry.index
      this.#count(this.#encoder.entry(out, entry))
    }
    if (isEmpty) return
    this.#hardState = hardState
    this.#count(this.#encoder.state(out, hardState))
  }

  addSnapshot(snapshot: WalSnapshot): void {
    this.#maybeStartSegment()
    this.#count(this.#encoder.snapshot(this.#filling.out, snapshot))
    if (snapshot.index > this.#lastIndex) this.#lastIndex = snapshot.index
  }

  /** Removes the batch that is about to be written: `next` or `filling`. */
  take(batch: Batch): void {
    invariant(batch === (this.#sealed[0] ?? this.#filling), 'batches are written in order')
    if (batch === this.#filling) this.#filling = this.#pool.take()
    else this.#sealed.shift()
  }

  /** Removes all batches. Called when nothing will be written any more. */
  takeAll(): readonly Batch[] {
    const all = [...this.#sealed.splice(0), this.#filling]
    this.#filling = this.#pool.take()
    this.#queuedBytes = 0
    return all
  }

  onWritten(bytes: number): void {
    this.#queuedBytes -= bytes
    invariant(this.#queuedBytes >= 0, 'only queued bytes are written')
  }

  /** Returns the batch's buffer to the pool. */
  release(batch: Batch): void {
    this.#pool.release(batch)
  }

  /** Frees the buffers that hold no records. */
  releaseBuffers(): void {
    this.#pool.clear()
    this.#filling.out.shrink()
  }

  #count(bytes: number): void {
    this.#position += bytes
    this.#filling.end = this.#position
    this.#queuedBytes += bytes
  }

  #maybeStartSegment(): void {
    if (this.#position < this.#segmentLimit) return
    mark('wal/segment-begun')
    this.#segmentLimit = buggify('wal/small-segment')
      ? Math.ceil(this.#segmentBytes / SMALL_SEGMENT_DIVISOR)
      : this.#segmentBytes
    if (this.#filling.out.position > 0) {
      this.#sealed.push(this.#filling)
      this.#filling = this.#pool.take()
    }
    this.#sequence++
    this.#filling.startsSegment = segmentName(this.#sequence, nextIndex(this.#lastIndex))
    this.#position = 0
    this.#addInitialRecords()
  }

  /**
   * Adds the running checksum, metadata and hard state, so that a segment can be read on its own.
   */
  #addInitialRecords(): void {
    const { out } = this.#filling
    this.#count(this.#encoder.chain(out))
    this.#count(this.#encoder.metadata(out, this.#metadata))
    if (this.#hardState !== undefined) this.#count(this.#encoder.state(out, this.#hardState))
  }
}

const isEmptyHardState = (state: HardState): boolean =>
  state.term === 0 && state.vote === 0n && state.commit === 0

/** Upper bound on the size of the entries' records. */
function sizeBound(entries: readonly Entry[]): number {
  let bytes = 0
  for (const entry of entries) bytes += entrySize(entry) + RECORD_OVERHEAD_BYTES
  return bytes
}
