import { createHash } from 'node:crypto'
import { closeSync, openSync, readdirSync, statSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { groupBackupFiles, positionOf } from '../../../backup/file-names.js'
import { snapshotMismatch } from '../../../backup/snapshot-mismatch.js'
import { CommandFailure, goFailure } from '../../../cli/command-failure.js'
import { progressLine } from '../../../cli/progress-line.js'
import { readAhead } from '../../../platform/fs/read-ahead.js'
import { nextIteration } from '../../../platform/timers.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { openDatabase } from '../backend/open-backend.js'
import { type RestoredContent, type SourceOptions, savedContent } from './saved-content.js'

const SUM_BYTES = 32
/** Page sizes are multiples of this, so any remainder is the checksum. */
const SECTOR_BYTES = 512
const READ_BYTES = 256 * 1024

/**
 * Verifies the SHA-256 at the end of a snapshot. `snapshot save` appends it; a database file from a
 * data directory has none. Throws with etcd's texts.
 */
export async function verifySnapshotSum(path: string): Promise<void> {
  let bytes = 0
  try {
    bytes = statSync(path).size
  } catch (error) {
    throw goFailure('open', path, error)
  }
  if (bytes % SECTOR_BYTES !== SUM_BYTES) {
    throw new CommandFailure('snapshot missing hash but --skip-hash-check=false')
  }
  const end = bytes - SUM_BYTES
  const hash = createHash('sha256')
  const file = openSync(path, 'r')
  const progress = progressLine('checking the snapshot')
  let expected: Uint8Array
  try {
    const readAt = readAhead(file, { path, bytes })
    for (let done = 0; done < end; done += READ_BYTES) {
      hash.update(readAt(done, Math.min(READ_BYTES, end - done), true))
      progress.show(done, end)
      // Signal handlers run only between event-loop iterations.
      await nextIteration()
    }
    expected = readAt(end, SUM_BYTES)
  } finally {
    progress.end()
    closeSync(file)
  }
  const found = hash.digest()
  if (found.equals(expected)) return
  const list = (sum: Uint8Array): string => `[${[...sum].join(' ')}]`
  throw new CommandFailure(`expected sha256 ${list(expected)}, got ${list(found)}`)
}

/**
 * Throws if the snapshot at `path` has a position file next to it that describes another snapshot.
 * `database` is the path of its decoded content.
 */
export function assertMatchesName(path: string, database: string): void {
  let names: readonly string[]
  try {
    names = readdirSync(dirname(path))
  } catch {
    // Permission to read the file is enough for a restore.
    return
  }
  const position = positionOf(basename(path), groupBackupFiles(names))
  const mismatch = position && snapshotMismatch(database, position)
  if (mismatch === undefined) return
  throw new CommandFailure(
    `${path} ${mismatch}. Restore from the backup directory, or copy the file to another name to ` +
      'restore it as it is',
  )
}

/** Verifies and opens a snapshot file that is neither compressed nor encrypted. */
export async function openSnapshotFile(
  options: SourceOptions,
  access: StoreAccess,
): Promise<RestoredContent> {
  const { path, skipsHashCheck } = options
  if (skipsHashCheck !== true) {
    await verifySnapshotSum(path)
    assertMatchesName(path, path)
  }
  return savedContent(await openDatabase(path, access), options, access.log)
}
