import type { LogIndex } from '../../base/ids.js'
import type { EngineEntry } from '../../ports/key-value-engine.js'
import type { BoltFile } from '../bolt/bolt-file.js'
import { BUCKETS, type Bucket, engineKey } from './buckets.js'

const INDEX_KEY = 'consistent_index'
const decoder = new TextDecoder()

/** The consistent index of an etcd database file; undefined if it has none. */
export function indexOfDatabase(from: BoltFile): LogIndex | undefined {
  for (const { key, value } of from.entries('meta')) if (isIndex(key)) return numberOf(value)
  return undefined
}

/**
 * The engine entries for an etcd database file, in key order. If `index` is given, it replaces the
 * file's consistent index.
 */
export function* databaseEntries(
  from: BoltFile,
  index: LogIndex | undefined,
  buckets: readonly Bucket[] = BUCKETS,
): Generator<EngineEntry> {
  for (const bucket of buckets) {
    for (const { key, value } of from.entries(bucket)) {
      const isReplaced = bucket === 'meta' && index !== undefined && isIndex(key)
      yield { key: engineKey(bucket, key), value: isReplaced ? counter(index) : value }
    }
  }
}

const isIndex = (key: Uint8Array): boolean => decoder.decode(key) === INDEX_KEY

const numberOf = (bytes: Uint8Array): LogIndex =>
  Number(new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getBigUint64(0)) as LogIndex

function counter(index: LogIndex): Uint8Array {
  const bytes = new Uint8Array(8)
  new DataView(bytes.buffer).setBigUint64(0, BigInt(index))
  return bytes
}
