import { crc32c } from '../../base/bytes/crc32c.js'
import { bytesFromLatin1, latin1FromBytes } from '../../base/bytes/latin1.js'
import type { BackendView } from './backend-view.js'
import { BUCKETS } from './buckets.js'

/** Meta keys that differ between members with the same content. */
const UNHASHED_META = new Set(['consistent_index', 'storageVersion', 'term'])

/** Computes etcd's Hash over all buckets. Unlike HashKV, it reads every row. */
export async function hashBackend(view: BackendView): Promise<number> {
  let hash = 0
  const add = (bytes: Uint8Array): void => {
    hash = crc32c(bytes, 0, bytes.length, hash)
  }
  for (const bucket of BUCKETS) {
    add(bytesFromLatin1(bucket))
    for await (const entries of view.entries(bucket, { isTransient: true })) {
      for (const { key, value } of entries) {
        if (bucket === 'meta' && UNHASHED_META.has(latin1FromBytes(key))) continue
        add(key)
        add(value)
      }
    }
  }
  return hash
}
