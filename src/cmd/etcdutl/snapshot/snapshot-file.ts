import { createHash } from 'node:crypto'
import { createReadStream, readdirSync, statSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import { groupBackupFiles, positionOf } from '../../../backup/file-names.js'
import { snapshotMismatch } from '../../../backup/snapshot-mismatch.js'
import { CommandFailure, goFailure } from '../../../cli/command-failure.js'
import { progressLine } from '../../../cli/progress-line.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { openDatabase } from '../backend/open-backend.js'
import { type RestoredContent, type SourceOptions, savedContent } from './saved-content.js'

const SUM_BYTES = 32
/** Page sizes are multiples of this, so any remainder is the checksum. */
const SECTOR_BYTES = 512
const READ_BYTES = 1024 * 1024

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
  // `end` of a stream is inclusive.
  const progress = progressLine('checking the snapshot')
  let done = 0
  if (end > 0) {
    for await (const part of createReadStream(path, { end: end - 1, highWaterMark: READ_BYTES })) {
      hash.update(part)
      done += (part as Buffer).length
      progress.show(done, end)
    }
  }
  progress.end()
  const found = hash.digest()
  const expected = Buffer.alloc(SUM_BYTES)
  const file = await open(path, 'r')
  try {
    await file.read(expected, 0, SUM_BYTES, end)
  } finally {
    await file.close()
  }
  if (found.equals(expected)) return
  const list = (sum: Buffer): string => `[${[...sum].join(' ')}]`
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
