/** Locates etcd's database file before and after its import into the backend. */
import { closeSync, fstatSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { wholeBytes } from '../../base/bytes/large-bytes.js'
import type { LogIndex } from '../../base/ids.js'
import { readAhead } from '../../platform/fs/read-ahead.js'
import type { Disk } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'
import { indexOfDatabase } from '../../store/backend/database-entries.js'
import { IMPORTED_DATABASE } from '../../store/backend/engine-names.js'
import { v2StateOfDatabase } from '../../store/backend/v2-bucket.js'
import { BoltFile } from '../../store/bolt/bolt-file.js'
import { BoltFileError } from '../../store/bolt/bolt-page.js'

interface DataDirectory {
  readonly disk: Disk
  readonly dataDir: string
}

export const etcdDatabasePath = (dataDir: string): string => join(dataDir, 'member', 'snap', 'db')
const importedPath = (dataDir: string): string => join(dataDir, 'member', IMPORTED_DATABASE)

/** The file that a missing backend is built from; it need not exist. */
export function importSource({ disk, dataDir }: DataDirectory): string {
  const paths = [etcdDatabasePath(dataDir), importedPath(dataDir)]
  // An etcd that is started here by mistake leaves an empty database before it fails.
  const [etcds, imported] = paths.map((path) => (disk.stat(path) ? path : undefined))
  if (etcds !== undefined && imported !== undefined && !databaseIndex(etcds)) return imported
  return etcds ?? imported ?? etcdDatabasePath(dataDir)
}

/** Opens a database file for the duration of `read`. Throws BoltFileError. */
export function withDatabase<Result>(path: string, read: (file: BoltFile) => Result): Result {
  const file = openSync(path, 'r')
  try {
    const { size: bytes } = fstatSync(file)
    return read(new BoltFile(readAhead(file, { path, bytes }), bytes))
  } finally {
    closeSync(file)
  }
}

/** The consistent index of a database file; undefined when it has none, or is corrupt. */
export function databaseIndex(path: string): LogIndex | undefined {
  try {
    return withDatabase(path, indexOfDatabase)
  } catch (error) {
    if (error instanceof BoltFileError) return undefined
    throw error
  }
}

/** The v2 store of a saved snapshot that is known to have one. Throws BoltFileError. */
export const readV2State = (path: string): Uint8Array =>
  withDatabase(path, (file) => {
    const state = v2StateOfDatabase(file)
    if (state === undefined) throw new BoltFileError(`${path} changed while it was read`)
    return wholeBytes(state)
  })

/** The database that came with a snapshot, if etcd stopped before it had installed that file. */
export function receivedDatabase(
  { disk, dataDir }: DataDirectory,
  snapshot: LogIndex,
): string | undefined {
  const name = `${snapshot.toString(16).padStart(16, '0')}.snap.db`
  const [received, path] = [join(dataDir, 'member', 'snap', name), etcdDatabasePath(dataDir)]
  if (disk.stat(received) === undefined) return undefined
  const isInstalled = disk.stat(path) !== undefined && (databaseIndex(path) ?? 0) >= snapshot
  return isInstalled ? undefined : received
}

/** Makes the `receivedDatabase` the new `member/snap/db`, as etcd does at its next start. */
export function adoptReceivedDatabase(location: DataDirectory, snapshot: LogIndex, log: Log): void {
  const received = receivedDatabase(location, snapshot)
  if (received === undefined) return
  log.info('Recovering from snapshot backend', { 'snapshot-index': snapshot, path: received })
  location.disk.rename(received, etcdDatabasePath(location.dataDir))
  location.disk.syncDirectory(join(location.dataDir, 'member', 'snap'))
}

/**
 * Moves `member/snap/db` away once the backend has replaced it. Otherwise backup jobs that copy
 * that file would forever get the data as of the import. Nothing is deleted or overwritten. The
 * rename is atomic, and startup finds the file under either name.
 *
 * `lastIndex` is the last entry of the WAL before this start added any. A file that is ahead of it
 * numbers entries differently (`etcdctl backup --with-v3`), so the WAL cannot be replayed onto it.
 */
export function retireDatabase(location: DataDirectory, lastIndex: LogIndex, log: Log): void {
  const { disk, dataDir } = location
  const path = etcdDatabasePath(dataDir)
  if (disk.stat(path)?.kind !== 'file') return
  const base = importedPath(dataDir)
  let copy = (databaseIndex(path) ?? 0) > lastIndex ? 1 : 0
  const target = (): string => (copy === 0 ? base : `${base}.${copy}`)
  while (disk.stat(target()) !== undefined) copy++
  disk.rename(path, target())
  disk.syncDirectory(join(dataDir, 'member'))
  disk.syncDirectory(join(dataDir, 'member', 'snap'))
  log.warn(
    'moved member/snap/db, which this server does not update; back up with ' +
      '"etcdctl snapshot save" or --backup-dir instead of copying that file',
    { path, 'moved-to': target() },
  )
}
