/** Where the key-values of a large answer come from while it is sent. */
import type { RangeCursor, RangeSlice } from '../../core/mvcc/range-cursor.js'
import type { RpcFailure } from '../../ports/rpc.js'
import type { PieceTurns } from './answer-turns.js'
import { failureOf } from './method.js'

/** Key-values that are given at a time, bytes; a single one may be larger. */
const PIECE_BYTES = 256 * 1024
const KVS_MAX = 1000

export interface KeyValueSource {
  /** Gives the next ones, encoded; none = that was all. `done` is not called from inside. */
  next(done: (kvs: readonly Uint8Array[] | RpcFailure) => void): void
  /** Nothing more is read. Safe to call more than once. */
  close(): void
}

/**
 * How many key-values to read next, after some of so many bytes. The first slice has one: it may be
 * as large as a request.
 */
export function nextSliceSize(kvs: number, bytes: number, before: number): number {
  if (kvs === 0) return before
  const fitting = Math.floor(PIECE_BYTES / Math.max(1, bytes / kvs))
  return Math.min(KVS_MAX, before * 10, Math.max(1, fitting))
}

const NOTHING = new Uint8Array(0)

/** Those that are in memory. `onTaken` gets how many bytes of them are no longer needed. */
export function heldKeyValues(
  kvs: Uint8Array[],
  turns: PieceTurns,
  onTaken: (bytes: number) => void,
): KeyValueSource {
  let at = 0
  const take = (bytesMax: number): readonly Uint8Array[] => {
    const taken: Uint8Array[] = []
    let bytes = 0
    for (; at < kvs.length && bytes < bytesMax; at++) {
      const kv = kvs[at] ?? NOTHING
      taken.push(kv)
      bytes += kv.length
      kvs[at] = NOTHING
    }
    onTaken(bytes)
    return taken
  }
  return {
    next: (done) => turns.add(() => done(take(PIECE_BYTES))),
    close: () => void take(Number.POSITIVE_INFINITY),
  }
}

/** Those that are read from the store once more, as they are sent. */
export function storedKeyValues(
  cursor: RangeCursor,
  options: {
    readonly turns: PieceTurns
    /** Key-values to give at most. */
    readonly limit: number
    readonly onRead: (bytes: number) => void
    readonly onClosed: () => void
  },
): KeyValueSource {
  const { turns, limit, onRead, onClosed } = options
  let left = limit
  let isEnd = false
  let isClosed = false
  let size = 1
  const close = (): void => {
    if (isClosed) return
    isClosed = true
    cursor.close()
    onClosed()
  }
  const next: KeyValueSource['next'] = (done) => {
    if (isClosed || isEnd || left === 0) {
      close()
      setImmediate(done, [])
      return
    }
    const give = (slice: RangeSlice): void => {
      const kvs = slice.kvs.slice(0, left)
      const bytes = slice.kvs.reduce((sum, kv) => sum + kv.length, 0)
      onRead(bytes)
      size = nextSliceSize(slice.kvs.length, bytes, size)
      left -= kvs.length
      isEnd = slice.isEnd
      // A stretch of keys may have none that lived at the revision.
      if (kvs.length === 0) next(done)
      else done(kvs)
    }
    cursor.next(size, (slice) => {
      if ('code' in slice) {
        close()
        done(failureOf(slice.code))
      } else turns.add(() => give(slice))
    })
  }
  return { next, close }
}
