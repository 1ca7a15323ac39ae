import { buggify, mark } from '../../base/buggify.js'
import { type LogIndex, nextIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { entrySize } from '../../core/raft/entry-size.js'
import type { WalSnapshot } from '../../wire/disk-messages.js'
import type { Entry, HardState } from '../../wire/raftpb.js'
import { type Batch, BatchPool } from './batch.js'
import type { OpenedLog } from './open-log.js'
import { RecordEncoder } from './record-encoder.js'
import { segmentName } from './segment-name.js'
import { LAZY_BYTES_MAX } from './wal-options.js'

/** What a record can take beside an entry's own encoding. */
const RECORD_OVERHEAD_BYTES = 32
/** What the records of a hard state and of a segment's start can take, generously. */
const STATE_ALLOWANCE_BYTES = 1024
/** For entries from this size on, room is made for all of a save at once. */
const LARGE_ENTRY_BYTES = 16 * 1024
/**
 * Buffers up to this share of a segment are used again: new memory costs a large batch more than
 * its checksum. Segments are small where memory is.
 */
const KEPT_SHARE = 1 / 8
const KEPT_BYTES_MIN = 1024 * 1024
/** In a simulated run some segments are full at this part of their size. */
const SMALL_SEGMENT_PART = 16

/**
 * What is saved and not with the disk yet: records, encoded at once, in batches that each go into
 * one segment. A batch that fills its segment is sealed; what is saved next opens a new one.
 */
export class RecordBatches {
  readonly #segmentBytes: number
  /** At how many bytes the segment that is filled now counts as full. */
  #segmentLimit: number
  readonly #metadata: Uint8Array
  readonly #encoder: RecordEncoder
  readonly #pool: BatchPool
  /** Full batches that end their segment, oldest first. */
  readonly #sealed: Batch[] = []
  #filling: Batch
  /** Where the next record will be in its segment, which may not exist yet. */
  #position: number
  /** Sequence number of that segment. */
  #sequence: number
  #hardState: HardState | undefined
  #lastIndex: LogIndex
  #queuedBytes = 0

  constructor(segmentBytes: number, { contents, held, offset, crc, tailHasMetadata }: OpenedLog) {
    invariant(contents.metadata !== undefined, 'a log that is open for appending has metadata')
    this.#segmentBytes = segmentBytes
    this.#segmentLimit = segmentBytes
    this.#metadata = contents.metadata
    this.#encoder = new RecordEncoder(crc)
    this.#pool = new BatchPool(Math.max(KEPT_BYTES_MIN, segmentBytes * KEPT_SHARE))
    this.#filling = this.#pool.take()
    this.#position = offset
    this.#sequence = held.tail.segment.sequence
    this.#hardState = contents.hardState
    this.#lastIndex = contents.lastIndex
    if (!tailHasMetadata) this.#addOpening()
  }

  /** Index of the last entry, or snapshot, that was added. */
  get lastIndex(): LogIndex {
    return this.#lastIndex
  }

  /** Bytes that were added and are not `onWritten`. */
  get queuedBytes(): number {
    return this.#queuedBytes
  }

  /** The batch that takes what is added next. */
  get filling(): Batch {
    return this.#filling
  }

  /** The last batch that ends its segment and still waits. */
  get lastSealed(): Batch | undefined {
    return this.#sealed.at(-1)
  }

  /** The batch that has to be written next; undefined = what there is may wait. */
  get next(): Batch | undefined {
    return this.#sealed[0] ?? (this.#filling.mustWrite ? this.#filling : undefined)
  }

  /** Whether what is added next begins a new segment. */
  get isSegmentFull(): boolean {
    return this.#position >= this.#segmentLimit
  }

  /** Whether records that need no sync have waited for company long enough. */
  get isLazyFull(): boolean {
    return this.#filling.out.position >= LAZY_BYTES_MAX || buggify('wal/write-lazy-at-once')
  }

  /** No less than where the segment would end with these entries and a hard state in it. */
  endWith(entries: readonly Entry[]): number {
    return this.#position + sizeBound(entries) + STATE_ALLOWANCE_BYTES
  }

  /** Whether a segment that ends there is full. */
  isFullAt(end: number): boolean {
    return end >= this.#segmentLimit
  }

  add(entries: readonly Entry[], hardState: HardState | undefined): void {
    const isEmpty = hardState === undefined || isEmptyHardState(hardState)
    if (entries.length === 0 && isEmpty) return
    this.#maybeStartSegment()
    const { out } = this.#filling
    // Room for all of them at once: a buffer that grows by doubling copies large ones many times.
    const isLarge = (entries[0]?.data.length ?? 0) > LARGE_ENTRY_BYTES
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

  /** Takes out the batch that is written now: `next`, or `filling`. */
  take(batch: Batch): void {
    if (batch === this.#filling) this.#filling = this.#pool.take()
    else this.#sealed.shift()
  }

  /** Takes out everything, when nothing will be written any more. */
  takeAll(): readonly Batch[] {
    const all = [...this.#sealed.splice(0), this.#filling]
    this.#filling = this.#pool.take()
    this.#queuedBytes = 0
    return all
  }

  onWritten(bytes: number): void {
    this.#queuedBytes -= bytes
  }

  /** The batch's buffer may be used again. */
  giveBack(batch: Batch): void {
    this.#pool.giveBack(batch)
  }

  /** Frees the buffers that hold no records. */
  forgetBuffers(): void {
    this.#pool.forgetSpare()
    this.#filling.out.shrink()
  }

  #count(bytes: number): void {
    this.#position += bytes
    this.#queuedBytes += bytes
  }

  #maybeStartSegment(): void {
    if (!this.isSegmentFull) return
    mark('wal/segment-begun')
    this.#segmentLimit = buggify('wal/small-segment')
      ? Math.ceil(this.#segmentBytes / SMALL_SEGMENT_PART)
      : this.#segmentBytes
    if (this.#filling.out.position > 0) {
      this.#sealed.push(this.#filling)
      this.#filling = this.#pool.take()
    }
    this.#sequence++
    this.#filling.startsSegment = segmentName(this.#sequence, nextIndex(this.#lastIndex))
    this.#position = 0
    this.#addOpening()
  }

  /** A segment can be read without those before it: checksum so far, metadata, hard state. */
  #addOpening(): void {
    const { out } = this.#filling
    this.#count(this.#encoder.chain(out))
    this.#count(this.#encoder.metadata(out, this.#metadata))
    if (this.#hardState !== undefined) this.#count(this.#encoder.state(out, this.#hardState))
  }
}

const isEmptyHardState = (state: HardState): boolean =>
  state.term === 0 && state.vote === 0n && state.commit === 0

/** No less than the bytes that the entries' records take. */
function sizeBound(entries: readonly Entry[]): number {
  let bytes = 0
  for (const entry of entries) bytes += entrySize(entry) + RECORD_OVERHEAD_BYTES
  return bytes
}
