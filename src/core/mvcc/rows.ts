/** One revision of one key, as bucket `key` holds it. */
export interface Row {
  readonly main: number
  readonly sub: number
  /** The key was deleted by this revision; `value` then holds the key only. */
  readonly isTombstone: boolean
  /** An encoded mvccpb.KeyValue. Immutable. */
  readonly value: Uint8Array
}

/**
 * Walks rows in revision order over the state at its creation. One `next` at a time. Must be
 * closed.
 */
export interface RowCursor {
  /** Up to `rowsMax` further rows, none at the end; `done` is never called from inside `next`. */
  next(rowsMax: number, done: (rows: readonly Row[]) => void): void
  close(): void
}

/** Tombstones of one revision with following sub revisions, from `sub` on. */
export interface TombstoneRun {
  readonly main: number
  readonly sub: number
  /** The deleted keys. */
  readonly keys: readonly string[]
}

/** Adds many tombstones at once. */
export interface ManyTombstones {
  /** With fewer keys it does not pay. */
  readonly keysMin: number
  /**
   * The rows are there at once, but prepared for the disk in pieces, while others go on. Until
   * `done`, which is not called from inside, none of them may be deleted.
   */
  append(run: TombstoneRun, done: () => void): void
}

/** What the store needs of the backend: bucket `key` by revision, and bucket `meta`. */
export interface RowStore {
  /**
   * True once the backend has begun to close: no further read may start. Reads in flight run to
   * their end, and their callbacks may still call `getRow`. Absent = it never closes.
   */
  readonly isClosed?: boolean
  /** The value of a row that is not a tombstone; undefined when it is absent. Synchronous. */
  getRow(main: number, sub: number): Uint8Array | undefined
  /**
   * Values of many rows that are not tombstones, in the given order; never called back from inside.
   */
  getRows(
    mains: readonly number[],
    subs: readonly number[],
    done: (values: readonly (Uint8Array | undefined)[]) => void,
  ): void
  /** Adds a row. Rows come in revision order. */
  appendRow(main: number, sub: number, isTombstone: boolean, value: Uint8Array): void
  /** A quicker way for many tombstones; absent where there is no use for it. */
  readonly tombstones?: ManyTombstones
  /** `valueBytes`: how long the row's value is. */
  deleteRow(main: number, sub: number, isTombstone: boolean, valueBytes: number): void
  /** Rows with `fromMain <= main <= toMain`. */
  rowCursor(fromMain: number, toMain: number): RowCursor
  getMeta(key: string): Uint8Array | undefined
  putMeta(key: string, value: Uint8Array): void
}
