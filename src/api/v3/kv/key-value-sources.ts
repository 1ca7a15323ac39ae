/** The sources of a large response's key-values while it is sent: memory or the MVCC store. */
import type { RangeChunk, RangeCursor } from '../../../core/mvcc/range/range-cursor.js'
import type { RpcFailure } from '../../../ports/rpc.js'
import { failureOf } from '../method.js'
import type { TaskScheduler } from './response-scheduler.js'

/** Target size of a chunk, bytes. A single key-value may be larger. */
const CHUNK_BYTES = 256 * 1024
const KVS_MAX = 1000

export interface KeyValueSource {
  /** Returns the next encoded key-values, or none at the end. `done` is called asynchronously. */
  next(done: (kvs: readonly Uint8Array[] | RpcFailure) => void): void
  /** Stops reading. Idempotent. */
  close(): void
}

/**
 * How many key-values to read next, given the count and bytes of the last slice. The first slice
 * has a single one, which may be as large as a request.
 */
export function nextSliceSize(kvs: number, bytes: number, previousSize: number): number {
  if (kvs === 0) return previousSize
  const fitting = Math.floor(CHUNK_BYTES / Math.max(1, bytes / kvs))
  return Math.min(KVS_MAX, previousSize * 10, Math.max(1, fitting))
}

const NOTHING = new Uint8Array(0)

/** Serves key-values from memory. `onTaken` reports the bytes that are released. */
export function bufferedKeyValues(
  kvs: Uint8Array[],
  scheduler: TaskScheduler,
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
    next: (done) => scheduler.add(() => done(take(CHUNK_BYTES))),
    close: () => void take(Number.POSITIVE_INFINITY),
  }
}

/** Serves key-values by reading the range again while it is sent. */
export function storedKeyValues(
  cursor: RangeCursor,
  options: {
    readonly scheduler: TaskScheduler
    /** Maximum number of key-values. */
    readonly limit: number
    readonly onRead: (bytes: number) => void
    readonly onClosed: () => void
  },
): KeyValueSource {
  const { scheduler, limit, onRead, onClosed } = options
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
    const deliver = (slice: RangeChunk): void => {
      const kvs = slice.kvs.slice(0, left)
      const bytes = slice.kvs.reduce((sum, kv) => sum + kv.length, 0)
      onRead(bytes)
      size = nextSliceSize(slice.kvs.length, bytes, size)
      left -= kvs.length
      isEnd = slice.isEnd
      // A slice may contain no key that existed at the revision.
      if (kvs.length === 0) next(done)
      else done(kvs)
    }
    cursor.next(size, (slice) => {
      if ('code' in slice) {
        close()
        done(failureOf(slice.code))
      } else scheduler.add(() => deliver(slice))
    })
  }
  return { next, close }
}
