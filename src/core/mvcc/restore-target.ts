import type { ReadIndex } from './read-index.js'
import type { Row } from './rows.js'

/** What the rows of an index come to; the reader of its parts adds to it. */
export interface IndexedRows {
  rowCount: number
  /** How many of them are tombstones. */
  tombstoneCount: number
  /** Bytes of their values. */
  valueBytes: number
}

/**
 * Who makes an index of the rows at the start. The index can be kept in compact form beside them,
 * so that the next start needs to read only what came later: either parts, then the rows behind
 * them, or all rows.
 */
export interface RestoreTarget {
  /** Readers below this are refused; -1 = never compacted. */
  readonly compactedRevision: number
  /**
   * Takes over one row; rows come in revision order. False when the parts had it already.
   */
  restoreRow(row: Row): boolean
  /** Takes over an index that was read elsewhere, instead of parts and rows. */
  restoreIndex(read: ReadIndex): void
  /**
   * Takes over a part of a kept index, and adds its rows to `rows`; false when it cannot be one.
   * Parts come in order, before any row. All rows up to main revision `lastMain` are in them, and
   * some of the later ones.
   */
  restoreIndexPart(part: Uint8Array, lastMain: number, rows: IndexedRows): boolean
  /** Forgets the parts and rows so far: all rows follow instead. */
  forgetIndexParts(): void
  /**
   * Writes the index part by part, each as it is at that moment, with about `revisionsMax`
   * revisions. Undefined when the rows know more than the index.
   */
  indexParts(revisionsMax: number): IndexParts | undefined
}

/** The parts of an index, made one by one. */
export interface IndexParts {
  /**
   * The next part; undefined at the end. 'lost': a compaction removed the revision that the last
   * part ended with, in the middle of a key. The caller has to start again from the first key.
   */
  next(): Uint8Array | 'lost' | undefined
}
