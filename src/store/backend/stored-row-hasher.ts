import { crc32c } from '../../base/bytes/crc32c.js'
import { invariant } from '../../base/invariant.js'
import { encodeRowKey } from '../../core/mvcc/row-key.js'
import type { RowHasher } from '../../core/mvcc/rows.js'
import type { Segment } from '../segments/segment.js'
import type { RowBuffer } from './row-buffer.js'

/** Rows hashed in one step, which blocks the event loop for about 1 ms. */
const ROWS_PER_STEP = 5000

/** The first `count` rows of a segment or a buffer. */
interface Run {
  readonly rows: Pick<RowBuffer, 'lowerBound'>
  readonly count: number
  /** The revision of the last of those rows. */
  readonly last: Readonly<{ main: number; sub: number }>
  readonly extendHash: (hash: number, position: number) => number
  /** 1 for each selected position. */
  selected?: Uint8Array
}

const runOfSegment = ({ table, rowCount }: Segment): Run => ({
  rows: table,
  count: rowCount,
  last: { main: table.main(rowCount - 1), sub: table.sub(rowCount - 1) },
  extendHash: (hash, position) => table.extendHash(hash, position),
})

const runOfBuffer = (rows: RowBuffer): Run => ({
  rows,
  count: rows.count,
  last: rows.rowAt(rows.count - 1),
  extendHash: (hash, position) => {
    const { main, sub, isTombstone, value } = rows.rowAt(position)
    const key = encodeRowKey(main, sub, isTombstone)
    return crc32c(value, 0, value.length, crc32c(key, 0, key.length, hash))
  },
})

/**
 * Hashes rows by combining the checksums that the segments' tables hold in memory. It reads no
 * file, so its cost depends on the number of rows and not on their size.
 */
export class StoredRowHasher implements RowHasher {
  readonly #runs: readonly Run[]
  readonly #defer: (task: () => void) => void

  constructor(
    segments: readonly Segment[],
    buffers: readonly RowBuffer[],
    defer: (task: () => void) => void,
  ) {
    const filled = buffers.filter(({ count }) => count > 0)
    this.#runs = [...segments.map(runOfSegment), ...filled.map(runOfBuffer)]
    this.#defer = defer
  }

  select(main: number, sub: number): void {
    const runs = this.#runs
    let low = 0
    let high = runs.length - 1
    while (low < high) {
      const middle = (low + high) >>> 1
      const { last } = runs[middle] as Run
      if (last.main < main || (last.main === main && last.sub < sub)) low = middle + 1
      else high = middle
    }
    const run = runs[low]
    const position = run?.rows.lowerBound(main, sub) ?? 0
    invariant(run !== undefined && position < run.count, 'a revision in the index has a row')
    run.selected ??= new Uint8Array(run.count)
    run.selected[position] = 1
  }

  hash(
    { seed, selectedToMain, toMain }: Parameters<RowHasher['hash']>[0],
    done: (hash: number) => void,
  ): void {
    let hash = seed
    let at = 0
    let position = 0
    // A step spans runs, because a compaction frees nothing before its hash is done.
    const step = (): void => {
      for (let rowsLeft = ROWS_PER_STEP; rowsLeft > 0; ) {
        const run = this.#runs[at]
        if (run === undefined) {
          done(hash)
          return
        }
        const allFrom = run.rows.lowerBound(selectedToMain + 1, 0)
        const end = Math.min(run.count, run.rows.lowerBound(toMain + 1, 0))
        for (; position < end && rowsLeft > 0; position++, rowsLeft--) {
          if (position >= allFrom || run.selected?.[position] === 1) {
            hash = run.extendHash(hash, position)
          }
        }
        if (position >= end) {
          at++
          position = 0
        }
      }
      this.#defer(step)
    }
    this.#defer(step)
  }
}
