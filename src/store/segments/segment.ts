import { crc32c } from '../../base/bytes/crc32c.js'
import { invariant } from '../../base/invariant.js'
import type { Steps } from '../../base/scheduling/steps.js'
import { ROW_KEY_BYTES, writeRevision } from '../../core/mvcc/row-key.js'
import type { Row } from '../../core/mvcc/rows.js'
import type { FileSpan, SegmentFiles } from '../../ports/segment-files.js'
import { CorruptSegment, keySuffix, UnreadableSegment } from './corrupt-segment.js'
import { DeletedRows } from './deleted-rows.js'
import {
  faultIn,
  type PartialRead,
  type ReadFault,
  readAroundErrors,
} from './read-around-errors.js'
import { RowTable } from './row-table.js'
import {
  codecProblem,
  isHeaderIntact,
  isRecordIntact,
  SEGMENT_HEADER_BYTES,
  valueOffset,
} from './segment-format.js'
import { keyInIndex, type SegmentIndexWriter } from './segment-index.js'

/** Consecutive records are read in blocks of up to this size, or of one record. */
export const BLOCK_BYTES = 512 * 1024

const rowKey = new Uint8Array(ROW_KEY_BYTES)

/** The size and checksum of the index that follows the records of a sealed segment. */
export interface SealedIndex {
  readonly bytes: number
  readonly checksum: number
}

/** A half-open range of positions in a segment. */
export interface RowRange {
  readonly from: number
  readonly until: number
}

/** What is known about one segment file without reading it, and verified reads of its rows. */
export class Segment {
  readonly id: number
  readonly files: SegmentFiles
  /** While a batch is being written, this also has rows that are not in the file yet. */
  readonly table: RowTable
  readonly deleted = new DeletedRows()
  /** The number of rows that can be read. */
  rowCount = 0
  /** Undefined while rows are still being appended. */
  index: SealedIndex | undefined
  /** The key index, if the file has none that is intact. */
  memoryIndex: SegmentIndexWriter | undefined
  /** The first corruption found in redundant data. The next merge replaces such a file. */
  damage: CorruptSegment | undefined
  /** Size and number of the deleted records. Read-only outside this class. */
  garbageBytes = 0
  garbageCount = 0
  #pinCount = 0
  #isObsolete = false

  constructor(files: SegmentFiles, id: number, expectedRows?: number) {
    this.files = files
    this.id = id
    this.table = new RowTable(expectedRows)
  }

  /** The offset at which the readable records end. */
  get recordsEnd(): number {
    return this.table.offset(this.rowCount)
  }

  /** Size of all readable records, including deleted ones. */
  get storedBytes(): number {
    return this.recordsEnd - SEGMENT_HEADER_BYTES
  }

  get liveBytes(): number {
    return this.storedBytes - this.garbageBytes
  }

  /** Whether the file is gone, or will be once its readers have finished. */
  get isObsolete(): boolean {
    return this.#isObsolete
  }

  /** Counts a row as garbage. Its bit in `deleted` is set by the caller. */
  countGarbage(position: number): void {
    this.garbageBytes += this.table.recordBytes(position)
    this.garbageCount++
    invariant(this.garbageCount <= this.table.count, 'a row is counted as garbage once')
  }

  /** Keeps the file in place until `unpin`. */
  pin(): void {
    invariant(!this.#isObsolete || this.#pinCount > 0, 'a removed segment is not read')
    this.#pinCount++
  }

  unpin(): void {
    this.#pinCount--
    invariant(this.#pinCount >= 0, 'a segment is unpinned once')
    if (this.#isObsolete && this.#pinCount === 0) this.files.remove(this.id)
  }

  /** Removes the file as soon as it is not pinned. The durable segment list must not name it. */
  discard(): void {
    this.#isObsolete = true
    if (this.#pinCount === 0) this.files.remove(this.id)
  }

  spanOf({ from, until }: RowRange): FileSpan {
    invariant(from <= until && until <= this.table.count, 'a read lies within the segment')
    const offset = this.table.offset(from)
    return { id: this.id, offset, length: this.table.offset(until) - offset }
  }

  /** Reads the value of one row on the calling thread. Throws CorruptSegment. */
  readValue(position: number): Uint8Array {
    let record: Uint8Array
    try {
      record = this.files.readSync(this.spanOf({ from: position, until: position + 1 }))
    } catch (error) {
      throw error instanceof CorruptSegment ? this.#rowError(position, error) : error
    }
    return this.valueIn(record, 0, position)
  }

  /**
   * Reads a value of `length` bytes to `into[at]`, and verifies it there. The start of its record
   * is not read, because the table repeats it. Returns false on any problem, which `readValues`
   * then reports; see also `SegmentFiles.tryRead`.
   */
  tryReadValue(position: number, into: Uint8Array, at: number, length: number): boolean {
    const { id, table } = this
    const offset = table.offset(position) + valueOffset(false)
    if (!this.files.tryRead({ id, offset, length }, into, at)) return false
    writeRevision(rowKey, 0, table.main(position), table.sub(position))
    return crc32c(into, at, at + length, crc32c(rowKey)) === table.checksum(position)
  }

  /** Verifies the record at `bytes[at]` against the table, and returns its value. */
  valueIn(
    bytes: Uint8Array,
    at: number,
    position: number,
    faults?: readonly ReadFault[],
  ): Uint8Array {
    const { table } = this
    const end = at + table.recordBytes(position)
    if (!isRecordIntact(bytes, at, end, table.checksum(position))) {
      const offset = table.offset(position)
      const fault =
        end > bytes.length
          ? this.corrupt(offset, 'the file is truncated')
          : faultIn(faults ?? [], offset, table.offset(position + 1))
      throw this.#rowError(position, fault)
    }
    const start = at + valueOffset(table.isTombstone(position))
    return new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start)
  }

  /** The error for a row whose read failed with `fault`, or else has a wrong checksum. */
  #rowError(position: number, fault: CorruptSegment | undefined): CorruptSegment {
    const { table } = this
    const row = `the row of revision ${table.main(position)}.${table.sub(position)}`
    const problem = fault === undefined ? 'has a wrong checksum' : `cannot be read: ${fault.reason}`
    const suffix = keySuffix(this.#keyAt(position))
    const Failure = fault instanceof UnreadableSegment ? UnreadableSegment : CorruptSegment
    return new Failure(
      this.files.pathOf(this.id),
      table.offset(position),
      `${row} ${problem}${suffix}`,
    )
  }

  /** Undefined if the key index is corrupt too. */
  #keyAt(position: number): Uint8Array | undefined {
    const { id, index, memoryIndex } = this
    if (memoryIndex !== undefined) return keyInIndex(memoryIndex.view(), position)
    if (index === undefined) return undefined
    try {
      const bytes = this.files.readSync({ id, offset: this.recordsEnd, length: index.bytes })
      return crc32c(bytes) === index.checksum ? keyInIndex(bytes, position) : undefined
    } catch {
      return undefined
    }
  }

  /** The first block of a range, which is empty only if the range is. */
  firstBlock({ from, until }: RowRange): RowRange {
    const endMax = this.table.offset(from) + BLOCK_BYTES
    let end = Math.min(until, from + 1)
    while (end < until && this.table.offset(end + 1) <= endMax) end++
    return { from, until: end }
  }

  /** The first block of a range that starts and ends with a live row; undefined if none is live. */
  firstLiveBlock(range: RowRange, deleted = this.deleted): RowRange | undefined {
    let { from } = range
    while (from < range.until && deleted.has(from)) from++
    if (from >= range.until) return undefined
    let { until } = this.firstBlock({ from, until: range.until })
    while (deleted.has(until - 1)) until--
    return { from, until }
  }

  /** A buffer for one block after another, which saves garbage collections. */
  blockBuffer(): Uint8Array {
    return new Uint8Array(Math.min(BLOCK_BYTES, this.storedBytes))
  }

  /**
   * Reads a block off the main thread, and verifies its live rows. The result may refer to
   * `buffer`. Throws CorruptSegment.
   */
  *readBlock(
    block: RowRange,
    deleted = this.deleted,
    buffer?: Uint8Array,
    isUncached = false,
  ): Steps<{ readonly bytes: Uint8Array; readonly rows: Row[] }> {
    const { table } = this
    const span = this.spanOf(block)
    const { bytes, faults } = yield* this.read({ ...span, isUncached }, buffer)
    const rows: Row[] = []
    for (let position = block.from; position < block.until; position++) {
      if (deleted.has(position)) continue
      rows.push({
        main: table.main(position),
        sub: table.sub(position),
        isTombstone: table.isTombstone(position),
        value: this.valueIn(bytes, table.offset(position) - span.offset, position, faults),
      })
    }
    this.damage ??= faults[0]?.error
    return { bytes, rows }
  }

  /** Throws CorruptSegment for an unknown codec. The records do not depend on an intact header. */
  *checkHeader(isUncached = false): Steps {
    const { bytes, faults } = yield* this.read({
      id: this.id,
      offset: 0,
      length: SEGMENT_HEADER_BYTES,
      isUncached,
    })
    if (!isHeaderIntact(bytes)) {
      this.damage ??= faults[0]?.error ?? this.corrupt(0, 'the segment header is corrupt')
      return
    }
    const problem = codecProblem(bytes)
    if (problem !== undefined) throw this.corrupt(0, problem)
  }

  /** Reads the key index of a sealed segment; undefined if it is corrupt. */
  *readIndex(
    offset: number,
    index: SealedIndex,
    isUncached = false,
  ): Steps<Uint8Array | undefined> {
    const { bytes, faults } = yield* this.read({
      id: this.id,
      offset,
      length: index.bytes,
      isUncached,
    })
    if (crc32c(bytes) === index.checksum) return bytes
    this.damage ??= faults[0]?.error ?? this.corrupt(offset, 'the key index has a wrong checksum')
    return undefined
  }

  /** Reads a span of this file off the main thread. The caller must verify the bytes. */
  *read(span: FileSpan, buffer?: Uint8Array): Steps<PartialRead> {
    this.pin()
    try {
      return yield* readAroundErrors(this.files, span, buffer)
    } finally {
      this.unpin()
    }
  }

  corrupt(offset: number, reason: string): CorruptSegment {
    return new CorruptSegment(this.files.pathOf(this.id), offset, reason)
  }
}
