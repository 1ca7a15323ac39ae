import { runAbortable } from '../../base/aborted-by-failure.js'
import { runSteps } from '../../base/scheduling/steps.js'
import type { Row, RowCursor } from '../../core/mvcc/rows.js'
import type { RowRange, Segment } from '../segments/segment.js'
import type { SegmentSet } from '../segments/segment-set.js'
import type { RowBuffer } from './row-buffer.js'

interface StoredRowCursorOptions {
  readonly segments: Pick<SegmentSet, 'seek'>
  /** The rows that are newer than those of the segments, oldest first. */
  readonly buffers: () => readonly RowBuffer[]
  readonly fromMain: number
  readonly fromSub: number
  readonly toMain: number
  readonly defer: (task: () => void) => void
  readonly fail: (failure: Error) => void
  /** Called once, by the first `close`. */
  readonly onClose: () => void
}

/**
 * Iterates over rows in revision order. It remembers only a revision, so batches and merges may
 * move the rows between two calls.
 */
export class StoredRowCursor implements RowCursor {
  readonly #options: StoredRowCursorOptions
  #main: number
  #sub: number
  #isClosed = false

  constructor(options: StoredRowCursorOptions) {
    this.#options = options
    this.#main = options.fromMain
    this.#sub = options.fromSub
  }

  next(rowsMax: number, done: (rows: readonly Row[]) => void): void {
    const found = this.#nextBlock(rowsMax)
    if (found === undefined) {
      const rows = this.#fromBuffers(rowsMax)
      this.#options.defer(() => done(rows))
      return
    }
    runSteps(found.segment.readBlock(found.block), (failure, read) => {
      if (failure !== undefined) this.#options.fail(failure)
      // A compaction may have deleted the whole block during the read.
      else if (read === undefined || read.rows.length === 0) this.next(rowsMax, done)
      else runAbortable(() => done(read.rows))
    })
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#options.onClose()
  }

  /** Advances past the next block of live rows in a segment, and returns it. */
  #nextBlock(rowsMax: number): { readonly segment: Segment; readonly block: RowRange } | undefined {
    const { segments, toMain } = this.#options
    for (;;) {
      const found = segments.seek(this.#main, this.#sub)
      if (found === undefined) return undefined
      const { segment, position } = found
      const { table } = segment
      const until = Math.min(segment.rowCount, table.lowerBound(toMain + 1, 0))
      if (position >= until) return undefined
      const live = segment.firstLiveBlock({ from: position, until })
      const block = live && { from: live.from, until: Math.min(live.until, live.from + rowsMax) }
      const last = (block?.until ?? until) - 1
      this.#advancePast(table.main(last), table.sub(last))
      if (block !== undefined) return { segment, block }
    }
  }

  #fromBuffers(rowsMax: number): Row[] {
    const rows: Row[] = []
    for (const buffer of this.#options.buffers()) {
      const until = buffer.lowerBound(this.#options.toMain + 1, 0)
      let at = buffer.lowerBound(this.#main, this.#sub)
      while (at < until && rows.length < rowsMax) rows.push(buffer.rowAt(at++))
    }
    const last = rows.at(-1)
    if (last !== undefined) this.#advancePast(last.main, last.sub)
    return rows
  }

  #advancePast(main: number, sub: number): void {
    this.#main = main
    this.#sub = sub + 1
  }
}
