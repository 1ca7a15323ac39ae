import { crc32c } from '../../../base/bytes/crc32c.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { formatVersion } from '../../../core/membership/cluster-version.js'
import { TOMBSTONE_KEY_BYTES } from '../../../core/mvcc/row-key.js'
import { readStoredKey } from '../../../core/mvcc/stored-key-value.js'
import { checkDatabase } from '../../../store/bolt/bolt-check.js'
import type { BoltEntry } from '../../../store/bolt/bolt-file.js'
import { LiveKeys } from './live-keys.js'
import { corruptRowError } from './offline-store.js'
import type { OpenedDatabase } from './open-backend.js'
import { ReadProgress } from './read-progress.js'
import { storageVersionIn } from './storage-version.js'
import { counterOf, type StoredRows } from './stored-rows.js'

/** The result of `snapshot status`. */
export interface Status {
  /** CRC-32C over names, keys and values of all buckets. */
  readonly hash: number
  readonly revision: number
  /** Number of live keys at this revision. */
  readonly totalKey: number
  readonly totalSize: number
  /** The storage version, `3.7.0`; empty before 3.6. */
  readonly version: string
  /** Rows of all buckets. */
  readonly rows: number
}

/** Scans the whole backend once, and reports the progress. */
export async function statusOf(store: StoredRows): Promise<Status> {
  const progress = new ReadProgress('reading the backend', store.bytes)
  try {
    return await statusOfRows(progress.of(store))
  } finally {
    progress.end()
  }
}

async function statusOfRows(store: StoredRows): Promise<Status> {
  let hash = 0
  let lastRevision: Uint8Array = new Uint8Array(0)
  let rows = 0
  const liveKeys = new LiveKeys()
  const encoder = new TextEncoder()
  for (const bucket of store.buckets) {
    const name = encoder.encode(bucket)
    hash = crc32c(name, 0, name.length, hash)
    for await (const { key, value } of store.rows(bucket)) {
      hash = crc32c(key, 0, key.length, hash)
      hash = crc32c(value, 0, value.length, hash)
      rows += 1
      if (bucket !== 'key') continue
      lastRevision = key
      if (key.length === TOMBSTONE_KEY_BYTES) liveKeys.delete(keyIn({ key, value }))
      else liveKeys.put(keyIn({ key, value }))
    }
  }
  const version = await storageVersionIn(store)
  return {
    hash,
    revision: counterOf(lastRevision),
    totalKey: liveKeys.size,
    totalSize: store.bytes,
    version: version === undefined ? '' : formatVersion(version),
    rows,
  }
}

/** The user key stored in a row of bucket `key`. */
function keyIn({ key, value }: BoltEntry): string {
  try {
    return readStoredKey(value)
  } catch (error) {
    throw corruptRowError(counterOf(key), error)
  }
}

/** A truncated file has a problem on each missing page; the first ones are enough. */
const PROBLEMS_SHOWN_MAX = 20

/** Throws for a corrupt bbolt file, listing the problems as etcd does. */
export function assertIntact({ file }: OpenedDatabase): void {
  const problems = checkDatabase(file)
  if (problems.length === 0) return
  const shown = problems.slice(0, PROBLEMS_SHOWN_MAX)
  const left = problems.length - shown.length
  const lines = left > 0 ? [...shown, `... and ${left} more`] : shown
  throw new CommandFailure(
    `snapshot file integrity check failed. ${problems.length} errors found.\n${lines.join('\n')}`,
  )
}
