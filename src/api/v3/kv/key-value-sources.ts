/** The sources of a large response's key-values while it is sent: memory or the MVCC store. */
import { threshold } from '../../../base/fault-injection/buggify.js'
import type { RpcFailure } from '../../../ports/rpc.js'
import { CHUNK_BYTES, type ChunkReader } from './chunk-reader.js'
import type { TaskScheduler } from './response-scheduler.js'

export interface KeyValueSource {
  /** Returns the next encoded key-values, or none at the end. `done` is called asynchronously. */
  next(done: (kvs: readonly Uint8Array[] | RpcFailure) => void): void
  /** Stops reading. Idempotent. */
  close(): void
}

const NOTHING = new Uint8Array(0)

/** Serves key-values from memory. `onTaken` reports the key-values that are released. */
export function bufferedKeyValues(
  kvs: Uint8Array[],
  scheduler: TaskScheduler,
  onTaken: (bytes: number, count: number) => void,
): KeyValueSource {
  let at = 0
  const take = (bytesMax: number): readonly Uint8Array[] => {
    const taken: Uint8Array[] = []
    let bytes = 0
    for (; at < kvs.length; at++) {
      const kv = kvs[at] ?? NOTHING
      if (bytes + kv.length > bytesMax && taken.length > 0) break
      taken.push(kv)
      bytes += kv.length
      kvs[at] = NOTHING
    }
    onTaken(bytes, taken.length)
    return taken
  }
  return {
    next: (done) => scheduler.add(() => done(take(threshold('range/chunk-bytes', CHUNK_BYTES)))),
    close: () => void take(Number.POSITIVE_INFINITY),
  }
}

/** Serves up to `limit` key-values by reading the range again while it is sent. */
export function storedKeyValues(
  reader: ChunkReader,
  limit: number,
  onClosed: () => void,
): KeyValueSource {
  const { cursor } = reader
  let left = limit
  let isEnd = false
  const close = (): void => {
    if (cursor.isClosed) return
    cursor.close()
    onClosed()
  }
  const next: KeyValueSource['next'] = (done) => {
    if (cursor.isClosed || isEnd || left === 0) {
      close()
      reader.defer(() => done([]))
      return
    }
    cursor.hold.onClientProgress()
    reader.next((chunk) => {
      if ('status' in chunk) {
        close()
        done(chunk)
        return
      }
      const kvs = chunk.kvs.slice(0, left)
      left -= kvs.length
      isEnd = chunk.isEnd
      // A chunk may contain no key that existed at the revision.
      if (kvs.length === 0) next(done)
      else done(kvs)
    })
  }
  return { next, close }
}
