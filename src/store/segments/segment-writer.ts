import { isBytes } from '../../base/any-realm.js'
import { crc32c } from '../../base/bytes/crc32c.js'
import { putWord } from '../../base/bytes/words.js'
import { failpoint } from '../../base/fault-injection/failpoints.js'
import { invariant } from '../../base/invariant.js'
import { type Operation, type Steps, wait } from '../../base/scheduling/steps.js'
import type { NewValue, Row } from '../../core/mvcc/rows.js'
import type { SpaceGate } from '../../ports/space-gate.js'
import type { SealedIndex, Segment } from './segment.js'
import {
  RECORD_PREFIX_BYTES,
  segmentHeader,
  valueOffset,
  writeRecordHeader,
} from './segment-format.js'
import { INDEX_BYTES_MAX, SegmentIndexWriter } from './segment-index.js'

/** A larger value is written from its own array, without a copy. */
const COPIED_BYTES_MAX = 8 * 1024
const BUFFER_BYTES_MIN = 4 * 1024
/** Limits of one write. Encoding it blocks the event loop for about 2 ms. */
const WRITE_ROWS_MAX = 3000
const WRITE_COPIED_BYTES_MAX = 1000 * 1024
const WRITE_BYTES_MAX = 4 * 1024 * 1024
/** Offsets in a segment are stored in 32 bits. */
const FILE_BYTES_MAX = 0xffff_ffff

/**
 * Appends rows to a segment file. It fills the segment's table, but leaves it to the caller to make
 * the rows readable. One operation at a time.
 */
export class SegmentWriter {
  readonly segment: Segment
  /** If set, a write that finds the disk full waits instead of failing. */
  space: SpaceGate | undefined
  readonly #index: SegmentIndexWriter
  #chunks: Uint8Array[] = []
  #buffer = new Uint8Array(0)
  /** The part of the buffer that is in use and not in `#chunks` yet. */
  #bufferFrom = 0
  #bufferUntil = 0
  #writtenBytes: number
  #writtenRows: number
  #syncedBytes: number
  /** Size of the key index after the records; 0 until the segment is sealed. */
  #sealedIndexBytes = 0

  /** Begins a new segment. The first write creates its file. */
  static create(segment: Segment): SegmentWriter {
    const writer = new SegmentWriter(segment, new SegmentIndexWriter(), 0)
    writer.#chunks.push(segmentHeader())
    return writer
  }

  /** Continues a file of `fileBytes`, whose rows are in the segment's table and in `index`. */
  constructor(segment: Segment, index: SegmentIndexWriter, fileBytes: number) {
    this.segment = segment
    this.#index = index
    segment.memoryIndex = index
    this.#writtenBytes = fileBytes
    this.#syncedBytes = fileBytes
    this.#writtenRows = segment.table.count
  }

  /** Whether the segment should be sealed instead of taking another row. */
  get isFull(): boolean {
    return this.#end >= this.segment.files.segmentBytes || this.#index.bytes >= INDEX_BYTES_MAX
  }

  /** Whether `write` should be called before another row is added. */
  get isWriteDue(): boolean {
    return (
      this.segment.table.count - this.#writtenRows >= WRITE_ROWS_MAX ||
      this.#bufferUntil >= WRITE_COPIED_BYTES_MAX ||
      this.#end - this.#writtenBytes >= WRITE_BYTES_MAX
    )
  }

  get unsyncedBytes(): number {
    return this.#end - this.#syncedBytes
  }

  get #end(): number {
    const { table } = this.segment
    return table.offset(table.count)
  }

  /** Adds a row. Unless it `isTransient`, its value must not change until it is written. */
  add(row: Row<NewValue>, isTransient = false): void {
    const { value } = row
    invariant(this.#sealedIndexBytes === 0, 'no row is added to a sealed segment')
    const isCopied = isBytes(value) && (isTransient || value.length <= COPIED_BYTES_MAX)
    const headerBytes = valueOffset(row.isTombstone)
    invariant(this.#end + headerBytes + value.length <= FILE_BYTES_MAX, 'a row fits its segment')
    const at = this.#reserve(isCopied ? headerBytes + value.length : headerBytes)
    const buffer = this.#buffer
    writeRecordHeader(buffer, at, row)
    if (isCopied) buffer.set(value, at + headerBytes)
    let checksum = crc32c(buffer, at + RECORD_PREFIX_BYTES, this.#bufferUntil)
    if (!isCopied) {
      this.#endChunk()
      for (const part of isBytes(value) ? [value] : value.parts) {
        checksum = crc32c(part, 0, part.length, checksum)
        this.#chunks.push(part)
      }
    }
    putWord(buffer, at, checksum)
    this.segment.table.push(row.main, row.sub, row.isTombstone, value.length, checksum)
    this.#index.add(row, checksum)
  }

  /** Writes the rows that were added. They are not durable yet. */
  *write(): Steps {
    this.#endChunk()
    yield* this.#writeChunks()
    const fileBytes = this.#end + this.#sealedIndexBytes
    invariant(this.#writtenBytes === fileBytes, 'a segment file has exactly the rows of its table')
    this.#bufferFrom = 0
    this.#bufferUntil = 0
    this.#writtenRows = this.segment.table.count
  }

  /** Writes the rows that were added, and makes them durable. */
  *sync(): Steps {
    yield* this.write()
    if (this.#syncedBytes === this.#writtenBytes) return
    const { files, id } = this.segment
    failpoint('segmentBeforeSync')
    yield* wait((done) => files.sync(id, done))
    this.#syncedBytes = this.#writtenBytes
  }

  /** Appends the index and makes the file durable. No row may follow. */
  *seal(): Steps<SealedIndex> {
    invariant(this.segment.table.count > 0, 'an empty segment is not sealed')
    const index = this.#index.view()
    this.#sealedIndexBytes = index.length
    this.#endChunk()
    this.#chunks.push(index)
    yield* this.sync()
    this.segment.table.trim()
    this.segment.memoryIndex = undefined
    return { bytes: index.length, checksum: crc32c(index) }
  }

  /** Frees the write buffer. No operation may be in progress. */
  releaseBuffer(): void {
    this.#buffer = new Uint8Array(0)
  }

  *#writeChunks(): Steps {
    const chunks = this.#chunks
    if (chunks.length === 0) return
    this.#chunks = []
    const { files, id } = this.segment
    if (this.#writtenBytes === 0) yield* this.#whenSpace((done) => files.create(id, done))
    yield* this.#whenSpace((done) => files.write(id, chunks, this.#writtenBytes, done))
    for (const chunk of chunks) this.#writtenBytes += chunk.length
  }

  *#whenSpace(operation: Operation<void>): Steps {
    const { space } = this
    yield* wait(space === undefined ? operation : (done) => space.write(operation, done))
  }

  /** Returns the offset of `bytes` free bytes in the buffer. */
  #reserve(bytes: number): number {
    if (this.#bufferUntil + bytes > this.#buffer.length) {
      this.#endChunk()
      this.#buffer = new Uint8Array(Math.max(BUFFER_BYTES_MIN, bytes, 2 * this.#buffer.length))
      this.#bufferFrom = 0
      this.#bufferUntil = 0
    }
    const at = this.#bufferUntil
    this.#bufferUntil += bytes
    return at
  }

  #endChunk(): void {
    if (this.#bufferUntil === this.#bufferFrom) return
    this.#chunks.push(this.#buffer.subarray(this.#bufferFrom, this.#bufferUntil))
    this.#bufferFrom = this.#bufferUntil
  }
}
