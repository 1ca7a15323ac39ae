import { crc32c } from '../../base/bytes/crc32c.js'
import { getWord } from '../../base/bytes/words.js'
import type { Steps } from '../../base/scheduling/steps.js'
import type { Row } from '../../core/mvcc/rows.js'
import type { DeletedRows } from './deleted-rows.js'
import { writeFiller } from './filler-records.js'
import type { RowRange, SealedIndex, Segment } from './segment.js'
import { claimedRecordBytes, isRecordIntact, rowOfRecord, segmentHeader } from './segment-format.js'
import { SegmentIndexWriter } from './segment-index.js'

/**
 * A segment as it is now, unaffected by later batches. The file must be pinned while it is read.
 */
export class SegmentView {
  readonly segment: Segment
  readonly rowCount: number
  readonly deleted: DeletedRows
  /** Describes the key index that `fileChunks` has returned. Read-only outside this class. */
  index: SealedIndex | undefined
  readonly #isUncached: boolean
  #chunkBuffer: Uint8Array | undefined

  /**
   * With `isUncached`, `fileChunks` reads the device, one chunk at a time. Each chunk is then valid
   * only until the read of the next begins.
   */
  constructor(segment: Segment, { isUncached = false } = {}) {
    this.#isUncached = isUncached
    this.segment = segment
    this.rowCount = segment.rowCount
    this.deleted = segment.deleted.copy()
    this.index = segment.index
  }

  /**
   * For each block with live rows, the steps that read those rows. With `isTransient`, the rows of
   * a block are valid only until the read of the block after the next begins.
   */
  *liveRows(isTransient: boolean): Generator<Steps<readonly Row[]>> {
    const { segment, rowCount: until, deleted } = this
    const buffers = isTransient ? [segment.blockBuffer(), segment.blockBuffer()] : []
    let block = segment.firstLiveBlock({ from: 0, until }, deleted)
    while (block !== undefined) {
      yield this.#readRows(block, buffers.reverse()[0])
      block = segment.firstLiveBlock({ from: block.until, until }, deleted)
    }
  }

  /**
   * For each chunk of the file up to its valid end, the steps that read and verify that chunk.
   * Redundant data that is corrupt is replaced, so the chunks always form an intact file.
   */
  *fileChunks(): Generator<Steps<Uint8Array>> {
    yield this.#readHeader()
    yield* this.#recordChunks()
    if (this.index !== undefined) yield this.#readIndex(this.index)
  }

  *#recordChunks(): Generator<Steps<Uint8Array>> {
    const { segment, rowCount: until } = this
    for (let from = 0; from < until; ) {
      const block = segment.firstBlock({ from, until })
      yield this.#readBytes(block)
      from = block.until
    }
  }

  *#readRows(block: RowRange, buffer: Uint8Array | undefined): Steps<readonly Row[]> {
    return (yield* this.segment.readBlock(block, this.deleted, buffer)).rows
  }

  *#readBytes(block: RowRange): Steps<Uint8Array> {
    const { segment, deleted } = this
    const { table } = segment
    if (this.#isUncached) this.#chunkBuffer ??= segment.blockBuffer()
    const { bytes } = yield* segment.readBlock(block, deleted, this.#chunkBuffer, this.#isUncached)
    for (let position = block.from; position < block.until; position++) {
      if (!deleted.has(position)) continue
      const at = table.offset(position) - table.offset(block.from)
      const end = at + table.recordBytes(position)
      if (isRecordIntact(bytes, at, end, getWord(bytes, at))) continue
      segment.damage ??= segment.corrupt(table.offset(position), 'a deleted row is corrupt')
      writeFiller(bytes.subarray(at, end), { main: table.main(position), sub: table.sub(position) })
    }
    return bytes
  }

  *#readHeader(): Steps<Uint8Array> {
    yield* this.segment.checkHeader(this.#isUncached)
    return segmentHeader()
  }

  *#readIndex(index: SealedIndex): Steps<Uint8Array> {
    const { segment } = this
    segment.pin()
    try {
      const bytes = yield* segment.readIndex(segment.recordsEnd, index, this.#isUncached)
      return bytes ?? (yield* this.#rebuildIndex())
    } finally {
      segment.unpin()
    }
  }

  *#rebuildIndex(): Steps<Uint8Array> {
    const writer = new SegmentIndexWriter()
    for (const chunk of this.#recordChunks()) {
      const bytes = yield* chunk
      for (let at = 0; at < bytes.length; at += claimedRecordBytes(bytes, at)) {
        writer.add(rowOfRecord(bytes, at), getWord(bytes, at))
      }
    }
    // With fillers, the index differs from the original.
    this.index = { bytes: writer.bytes, checksum: crc32c(writer.view()) }
    return writer.view()
  }
}
