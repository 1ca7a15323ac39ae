import type { KeyList } from '../../base/keys/key-list.js'
import type { LargeKeyValue } from './large-key-value.js'

/** One revision of one key, as bucket `key` holds it. */
export interface Row<Value = Uint8Array> {
  readonly main: number
  readonly sub: number
  /** The key was deleted by this revision; `value` then holds the key only. */
  readonly isTombstone: boolean
  /** An encoded mvccpb.KeyValue. Immutable. */
  readonly value: Value
}

/** The value of a row that is not written yet. */
export type NewValue = Uint8Array | LargeKeyValue

/**
 * Iterates in revision order over the rows that existed at its creation. A row that is deleted
 * meanwhile may be skipped. One `next` at a time. Must be closed.
 */
export interface RowCursor {
  /** Up to `rowsMax` more rows; none at the end. `done` is never called synchronously. */
  next(rowsMax: number, done: (rows: readonly Row[]) => void): void
  close(): void
}

/** Tombstones of one main revision, with consecutive sub revisions starting at `sub`. */
export interface TombstoneRun {
  readonly main: number
  readonly sub: number
  /** The deleted keys, in ascending order. */
  readonly keys: KeyList
}

/** Adds many tombstones at once. */
export interface BulkTombstones {
  /** Minimum number of keys for which this is worthwhile. */
  readonly keysMin: number
  /**
   * The rows are visible immediately, and are encoded only when they are read or written.
   * `valueBytes` is the total size of their values.
   */
  append(run: TombstoneRun, valueBytes: number): void
}

/** Hashes the rows that existed at its creation. */
export interface RowHasher {
  /** Includes an existing row at or below `selectedToMain`. */
  select(main: number, sub: number): void
  /**
   * Continues the CRC-32C `seed` over the key and value of the selected rows, and of all rows after
   * `selectedToMain` up to `toMain`. `done` is never called synchronously.
   */
  hash(
    bounds: Readonly<{ seed: number; selectedToMain: number; toMain: number }>,
    done: (hash: number) => void,
  ): void
}

/** Lets one reader continue while the backend closes; see `RowStore.holdOpen`. */
export interface OpenHold {
  /** False once it is released, by its reader or by the backend. */
  isHeld(): boolean
  /** Idempotent. */
  release(): void
}

/** Builds the key index at startup. */
export interface RestoreTarget {
  /**
   * Restores one row. Rows arrive in revision order. The KeyValue may lack its `value` field;
   * `valueBytes` is its full size.
   */
  restoreRow(row: Row, valueBytes: number): void
}

/**
 * The part of the backend that the MVCC store needs: bucket `key` by revision, and bucket `meta`.
 */
export interface RowStore {
  /**
   * True once the backend has begun to close: no further read may start. Reads in flight run to
   * their end, and their callbacks may still call `getRow`. Absent = it never closes.
   */
  readonly isClosed?: boolean
  /**
   * Whether `getRow` has waited for the disk too long in this event-loop iteration. A reader of
   * many rows must then yield or use `getRows`. This never affects a result. Absent = never.
   */
  readonly isReadBudgetSpent?: boolean
  /**
   * The value of a row that is not a tombstone; undefined when it is absent. Synchronous. A row
   * that `isReplaced` is unlikely to be read again, and is not cached.
   */
  getRow(main: number, sub: number, isReplaced?: boolean): Uint8Array | undefined
  /**
   * Values of many non-tombstone rows, in the given order. `done` is never called synchronously.
   */
  getRows(
    mains: readonly number[],
    subs: readonly number[],
    done: (values: readonly (Uint8Array | undefined)[]) => void,
    areReplaced?: boolean,
  ): void
  /**
   * Writes the verified value of a row, which has `length` bytes, to `into[at]` if that is cheap.
   * If it returns false, the caller must overwrite those bytes with the result of `getRows`.
   */
  tryReadRow?(main: number, sub: number, into: Uint8Array, at: number, length: number): boolean
  /**
   * Calls `tryFinish` when the backend begins to close, which it must not have yet. On true, the
   * reader may continue, and closing waits for the hold. On false, the hold is released.
   */
  holdOpen?(tryFinish: () => boolean): OpenHold
  /** Adds a row. Rows come in revision order. */
  appendRow(main: number, sub: number, isTombstone: boolean, value: NewValue): void
  /** An optional fast path for many tombstones. */
  readonly tombstones?: BulkTombstones
  /** `valueBytes` is the size of the row's value. Reads may find the row until the next flush. */
  deleteRow(main: number, sub: number, isTombstone: boolean, valueBytes: number): void
  /** Rows with `fromMain <= main <= toMain`, except those of `fromMain` before `fromSub`. */
  rowCursor(fromMain: number, toMain: number, fromSub?: number): RowCursor
  rowHasher(): RowHasher
  /** Runs a task in a later event-loop iteration. */
  defer(task: () => void): void
  getMeta(key: string): Uint8Array | undefined
  putMeta(key: string, value: Uint8Array): void
}
