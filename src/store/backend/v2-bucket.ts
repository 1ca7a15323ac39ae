/**
 * The bucket in which a saved snapshot carries the v2 store (docs/internals/formats/snapshot.md).
 * etcd and earlier releases ignore it, but copy it along with the other buckets.
 */
import { crc32c } from '../../base/bytes/crc32c.js'
import { type ChunkedBytes, chunksOf } from '../../base/bytes/large-bytes.js'
import type { LogIndex } from '../../base/ids.js'
import type { FrozenStore } from '../../core/v2store/frozen-store.js'
import { type BoltEntry, type BoltFile, BoltFileError } from '../bolt/bolt-file.js'
import { viewOf } from '../bolt/bolt-format.js'
import type { BucketSource } from '../bolt/database-writer.js'
import { indexOfDatabase } from './database-entries.js'

/** Sorts after all of etcd's buckets. */
export const V2_BUCKET = 'v2store'

/** The Raft index (u64), the length of the JSON (u64) and its CRC-32C (u32). */
const HEADER_BYTES = 20
/** The transaction id of a file from `planDatabase`. Any write by etcd raises it. */
const UNMODIFIED_TRANSACTION = 1n

function rowKey(number: number): Uint8Array {
  const key = new Uint8Array(4)
  viewOf(key).setUint32(0, number)
  return key
}

/**
 * The bucket for a v2 store as of entry `index`. The store is encoded again in each pass over the
 * rows, one chunk at a time. `pause` is awaited between the steps, and cancels them by rejecting.
 */
export async function v2BucketOf(
  store: FrozenStore,
  index: LogIndex,
  pause: () => Promise<void>,
): Promise<BucketSource> {
  const encoding = store.encode()
  let step = encoding.next()
  for (; step.done !== true; step = encoding.next()) await pause()
  const json = step.value
  const header = new Uint8Array(HEADER_BYTES)
  viewOf(header).setBigUint64(0, BigInt(index))
  viewOf(header).setBigUint64(8, BigInt(json.length))
  viewOf(header).setUint32(16, 'crc' in json ? json.crc : crc32c(json))
  async function* rows(): AsyncGenerator<BoltEntry> {
    let number = 0
    yield { key: rowKey(number), value: header }
    for (const value of chunksOf(json)) {
      yield { key: rowKey(++number), value }
      await pause()
    }
  }
  return { name: V2_BUCKET, rows }
}

/**
 * The JSON of the v2 store in a saved snapshot, readable while the file is open. Undefined if there
 * is none, or if another program may have carried the bucket into a later state. The index alone
 * cannot show that, because a restored cluster counts its entries from 1 again. Reading corrupt
 * JSON throws BoltFileError.
 */
export function v2StateOfDatabase(file: BoltFile): ChunkedBytes | undefined {
  if (file.meta.transaction !== UNMODIFIED_TRANSACTION) return undefined
  const stored = storedV2State(file)
  return stored?.hasIndexOfFile === true ? stored.json : undefined
}

/** The contents of the bucket, which may be outdated; undefined if there is none. */
export function storedV2State(
  file: BoltFile,
): { readonly json: ChunkedBytes; readonly hasIndexOfFile: boolean } | undefined {
  const [first] = file.entries(V2_BUCKET)
  if (first === undefined) return undefined
  const corrupt = (): Error => new BoltFileError(`bucket ${V2_BUCKET} is corrupt`)
  if (first.value.length !== HEADER_BYTES) throw corrupt()
  const header = viewOf(first.value)
  const [index, length] = [Number(header.getBigUint64(0)), Number(header.getBigUint64(8))]
  const crc = header.getUint32(16)
  function* chunks(): Generator<Uint8Array> {
    const rows = file.entries(V2_BUCKET)
    rows.next()
    let [foundLength, foundCrc] = [0, 0]
    for (const { value } of rows) {
      foundLength += value.length
      foundCrc = crc32c(value, 0, value.length, foundCrc)
      if (foundLength > length) throw corrupt()
      yield value
    }
    if (foundLength !== length || foundCrc !== crc) throw corrupt()
  }
  return { json: { length, crc, chunks }, hasIndexOfFile: index === indexOfDatabase(file) }
}
