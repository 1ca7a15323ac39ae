import { CommandFailure } from '../../../cli/command-failure.js'
import { type ProgressLine, progressLine } from '../../../cli/progress-line.js'
import { formatVersion } from '../../../core/membership/cluster-version.js'
import { TOMBSTONE_KEY_BYTES } from '../../../core/mvcc/row-key.js'
import { checkDatabase } from '../../../store/bolt/bolt-check.js'
import type { BoltEntry } from '../../../store/bolt/bolt-file.js'
import { LiveKeys } from './live-keys.js'
import { corruptRowError } from './offline-store.js'
import type { OpenedDatabase } from './open-backend.js'
import { RowChecksum } from './row-checksum.js'
import { storageVersionIn } from './storage-version.js'
import { counterOf, type StoredRows, scanRows } from './stored-rows.js'

/** Bytes read between progress updates. */
const PROGRESS_BYTES = 256 * 1024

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
  const progress = progressLine('reading the backend')
  try {
    return await statusOfRows(store, progress)
  } finally {
    progress.end()
  }
}

async function statusOfRows(store: StoredRows, progress: ProgressLine): Promise<Status> {
  const hash = new RowChecksum()
  let revision = 0
  let [readBytes, shownBytes] = [0, 0]
  let rows = 0
  const liveKeys = new LiveKeys()
  const encoder = new TextEncoder()
  for (const bucket of store.buckets) {
    hash.add(encoder.encode(bucket))
    await scanRows(store, bucket, (row) => {
      const { key, value } = row
      hash.add(key)
      hash.add(value)
      rows += 1
      readBytes += key.length + value.length
      if (readBytes - shownBytes >= PROGRESS_BYTES) {
        shownBytes = readBytes
        progress.show(Math.min(readBytes, store.bytes), store.bytes)
      }
      if (bucket !== 'key') return
      revision = counterOf(key)
      addRow(liveKeys, row)
    })
  }
  const version = await storageVersionIn(store)
  return {
    hash: hash.value(),
    revision,
    totalKey: liveKeys.size,
    totalSize: store.bytes,
    version: version === undefined ? '' : formatVersion(version),
    rows,
  }
}

function addRow(liveKeys: LiveKeys, { key, value }: BoltEntry): void {
  try {
    liveKeys.add(value, key.length === TOMBSTONE_KEY_BYTES)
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
