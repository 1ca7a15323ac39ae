/**
 * The sources of a large response's key-values while it is sent: memory or the MVCC store. Each
 * produces one repeated field of the response, and closes itself at its end.
 */
import { threshold } from '../../../base/fault-injection/buggify.js'
import { invariant } from '../../../base/invariant.js'
import type { ChunkedResponse } from '../../../ports/rpc.js'
import { CHUNK_BYTES, type ChunkReader } from './chunk-reader.js'
import { keyValueParts } from './large-range.js'
import type { TaskScheduler } from './response-scheduler.js'

/** A repeated field of key-values. */
export interface KeyValueField {
  /** The protobuf field number. */
  readonly field: number
  /** The size of the key-values, including tags and lengths. */
  readonly length: number
}

const NOTHING = new Uint8Array(0)

/** Serves key-values from memory. `onTaken` reports the key-values that are released. */
export function bufferedKeyValues(
  kvs: Uint8Array[],
  { field, length }: KeyValueField,
  scheduler: TaskScheduler,
  onTaken: (bytes: number, count: number) => void,
): ChunkedResponse {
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
  const nextParts = () => keyValueParts(take(threshold('range/chunk-bytes', CHUNK_BYTES)), field)
  return {
    length,
    next: (done) => scheduler.add(() => done(nextParts())),
    close: () => void take(Number.POSITIVE_INFINITY),
  }
}

/** Serves the first `count` key-values of a rewound cursor, reading each chunk when it is due. */
export function storedKeyValues(
  reader: ChunkReader,
  { field, length, count }: KeyValueField & Readonly<{ count: number }>,
): ChunkedResponse {
  const { cursor } = reader
  let left = count
  const close = (): void => {
    if (!cursor.isClosed) cursor.close()
  }
  const next: ChunkedResponse['next'] = (done) => {
    if (left === 0) {
      close()
      reader.defer(() => done([]))
      return
    }
    cursor.hold.onResponseProgress()
    reader.nextFields({ field, returnedMax: left }, (chunk) => {
      if ('status' in chunk) {
        close()
        done(chunk)
        return
      }
      left -= chunk.returned
      invariant(left === 0 || !chunk.isEnd, 'a range has the same key-values in each pass')
      // A chunk may contain no key that existed at the revision.
      if (chunk.returned === 0) next(done)
      else done(chunk.parts)
    })
  }
  return { length, next, close }
}
