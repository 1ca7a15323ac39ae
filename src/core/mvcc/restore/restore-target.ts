import type { Row } from '../rows.js'
import type { PreloadedIndex } from './preloaded-index.js'

/** Totals over the rows of a persisted index, accumulated as its parts are read. */
export interface IndexedRows {
  rowCount: number
  /** How many of them are tombstones. */
  tombstoneCount: number
  /** Bytes of their values. */
  valueBytes: number
}

/**
 * Builds the key index from the rows at startup. The index can be persisted, so that the next
 * startup reads only newer rows. A restore consists either of parts followed by the newer rows, or
 * of all rows.
 */
export interface RestoreTarget {
  /** Reads below this revision fail; -1 = never compacted. */
  readonly compactedRevision: number
  /** Restores one row. Rows arrive in revision order. Returns false if the parts already had it. */
  restoreRow(row: Row): boolean
  /** Adopts an index that was built elsewhere, instead of parts and rows. */
  restoreIndex(read: PreloadedIndex): void
  /**
   * Restores a part of a persisted index and adds its rows to `rows`. Returns false if the part is
   * invalid. Parts arrive in order, before any row. They cover all rows up to main revision
   * `lastMain`, and some later ones.
   */
  restoreIndexPart(part: Uint8Array, lastMain: number, rows: IndexedRows): boolean
  /** Discards the parts and rows restored so far. All rows follow instead. */
  discardIndexParts(): void
  /**
   * Serializes the index in parts of about `revisionsMax` revisions, each as of the time it is
   * created. Returns undefined if the rows hold information that the index lacks.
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
