import { closeSync, fstatSync, openSync } from 'node:fs'
import { compactionMeta } from '../core/mvcc/compaction.js'
import { readAhead } from '../platform/fs/read-ahead.js'
import { indexOfDatabase } from '../store/backend/database-entries.js'
import { BoltFile } from '../store/bolt/bolt-file.js'
import type { PositionName } from './file-names.js'

const COMPACTION_KEYS: readonly string[] = Object.values(compactionMeta)

const revisionIn = (bytes: Uint8Array): number => Number(Buffer.from(bytes).readBigUInt64BE())

/** A compaction may have removed the newest rows, if they were deletions. */
function revisionOf(database: BoltFile): number {
  const lastKey = database.lastKey('key')
  let revision = lastKey === undefined ? 1 : revisionIn(lastKey)
  for (const { key, value } of database.entries('meta')) {
    if (COMPACTION_KEYS.includes(Buffer.from(key).toString()))
      revision = Math.max(revision, revisionIn(value))
  }
  return revision
}

/**
 * Says how the database at `path` differs from the snapshot that `position` describes; undefined if
 * it matches. A file under the wrong name still has a valid checksum. Reads a few pages.
 */
export function snapshotMismatch(path: string, position: PositionName): string | undefined {
  const file = openSync(path, 'r')
  try {
    const { size: bytes } = fstatSync(file)
    const database = new BoltFile(readAhead(file, { path, bytes }), bytes)
    const [index, revision] = [indexOfDatabase(database) ?? 0, revisionOf(database)]
    if (index === position.index && revision === position.revision) return undefined
    return (
      `is not the snapshot that its name says: it has revision ${revision} at entry ${index}, ` +
      `instead of revision ${position.revision} at entry ${position.index}`
    )
  } finally {
    closeSync(file)
  }
}
