import type { Steps } from '../../base/scheduling/steps.js'
import type { Row } from '../../core/mvcc/rows.js'
import { DeletedRows } from './deleted-rows.js'
import { readIndex } from './load-segments.js'
import type { RowRange, SealedIndex, Segment } from './segment.js'
import { headerProblem, SEGMENT_HEADER_BYTES } from './segment-format.js'

/**
 * A segment as it is now, unaffected by later batches. The file must be pinned while it is read.
 */
export class SegmentView {
  readonly segment: Segment
  readonly rowCount: number
  readonly deleted: DeletedRows
  readonly #index: SealedIndex | undefined

  constructor(segment: Segment) {
    this.segment = segment
    this.rowCount = segment.rowCount
    this.deleted = segment.deleted.copy()
    this.#index = segment.index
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

  /** For each chunk of the file up to its valid end, the steps that read and verify that chunk. */
  *fileChunks(): Generator<Steps<Uint8Array>> {
    const { segment, rowCount: until } = this
    yield this.#readHeader()
    for (let from = 0; from < until; ) {
      const block = segment.firstBlock({ from, until })
      yield this.#readBytes(block)
      from = block.until
    }
    if (this.#index !== undefined) yield readIndex(segment, segment.recordsEnd, this.#index)
  }

  *#readRows(block: RowRange, buffer: Uint8Array | undefined): Steps<readonly Row[]> {
    return (yield* this.segment.readBlock(block, this.deleted, buffer)).rows
  }

  *#readBytes(block: RowRange): Steps<Uint8Array> {
    // A start reads every record of an open segment, so the deleted ones must be intact too.
    const skipped = this.#index === undefined ? new DeletedRows() : this.deleted
    return (yield* this.segment.readBlock(block, skipped)).bytes
  }

  *#readHeader(): Steps<Uint8Array> {
    const { segment } = this
    const header = yield* segment.read({ id: segment.id, offset: 0, length: SEGMENT_HEADER_BYTES })
    const problem = headerProblem(header)
    if (problem !== undefined) throw segment.corrupt(0, problem)
    return header
  }
}
