import { closeSync, fstatSync, openSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { CommandFailure, goFailure } from '../../../cli/command-failure.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import { readAhead } from '../../../platform/fs/read-ahead.js'
import { statPath } from '../../../platform/fs/stat-path.js'
import type { KeyValueEngine } from '../../../ports/key-value-engine.js'
import type { Log } from '../../../ports/log.js'
import { formatProblem, STORE_FORMAT_NAME } from '../../../server/datadir/format-version.js'
import { backendDirectories } from '../../../server/recovery/inspect-backend.js'
import { inspectLevelDb } from '../../../server/recovery/inspect-leveldb.js'
import { lateCorruption } from '../../../server/recovery/late-corruption.js'
import { lockDirectory } from '../../../server/recovery/lock-directory.js'
import { formatFailure } from '../../../server/recovery/plan.js'
import { RecoveryError } from '../../../server/recovery/recovery-error.js'
import { BackendView, flattened } from '../../../store/backend/backend-view.js'
import { BUCKETS, type Bucket } from '../../../store/backend/buckets.js'
import { INSTALLING, LIVE } from '../../../store/backend/engine-names.js'
import { BoltFile } from '../../../store/bolt/bolt-file.js'
import { directoryBytes } from './backend-files.js'
import { isEncodedFile } from './encoded-file.js'
import { lockDatabase, type StoreAccess } from './file-lock.js'
import { assertCanStart } from './inspect-member.js'
import type { StoredRows } from './stored-rows.js'

/** A bbolt file, open for reading. */
export interface OpenedDatabase extends StoredRows {
  readonly file: BoltFile
}

/** Paths within a data directory. */
export const databasePath = (dataDir: string): string => join(dataDir, 'member', 'snap', 'db')
export const snapPath = (dataDir: string): string => join(dataDir, 'member', 'snap')
export const walPath = (dataDir: string): string => join(dataDir, 'member', 'wal')

/** Throws Go's `stat` error if the path does not exist. */
export function assertExists(path: string): void {
  try {
    statSync(path)
  } catch (error) {
    throw goFailure('stat', path, error)
  }
}

/** Opens a bbolt file. Waits for etcd's lock, unless the caller already holds it. */
export async function openDatabase(
  path: string,
  access: Pick<StoreAccess, 'lockTimeoutMs'> | 'locked' = {},
): Promise<OpenedDatabase> {
  const descriptor = openFile(path)
  try {
    if (access !== 'locked') {
      await lockDatabase(descriptor, { path, kind: 'shared' }, access.lockTimeoutMs)
    }
    const bytes = fstatSync(descriptor).size
    const file = new BoltFile(readAhead(descriptor, { path, bytes }), bytes)
    return {
      file,
      bytes: file.meta.highWater * file.meta.pageBytes,
      buckets: file.buckets(),
      rows: (bucket, options) => file.entries(bucket, options),
      close: async () => closeSync(descriptor),
    }
  } catch (error) {
    closeSync(descriptor)
    if (!isEncodedFile(path)) throw error
    throw new CommandFailure(
      `${path} is compressed or encrypted: unpack it with "age --decrypt" and "gunzip" first, or ` +
        'use "etcdutl snapshot restore"',
    )
  }
}

function openFile(path: string): number {
  try {
    return openSync(path, 'r')
  } catch (error) {
    throw goFailure('open', path, error)
  }
}

/** Throws if a later version wrote the data. A corrupt format file does not prevent a rescue. */
function assertKnownFormat(member: string): void {
  if (statPath(join(member, STORE_FORMAT_NAME))?.isFile() !== true) return
  const failure = formatFailure({ format: formatProblem(nodeDisk, member) })
  if (failure?.code === 'VERSION_TOO_NEW') throw new RecoveryError(failure)
}

/**
 * Whether a data directory has a backend of this server. etcd's bbolt file may still exist next to
 * it. Throws if the directory has a data format that this version does not know.
 */
export function hasLevelDbBackend(dataDir: string): boolean {
  assertKnownFormat(join(dataDir, 'member'))
  return [LIVE, INSTALLING].some(
    (name) => statPath(join(dataDir, 'member', name))?.isDirectory() === true,
  )
}

/** A LevelDB backend, open for reading. */
export interface OpenedEngine extends StoredRows {
  readonly engine: KeyValueEngine
}

/** The rows of an open engine whose files are in `directory`. Closing them leaves it open. */
async function rowsOfEngine(engine: KeyValueEngine, directory: string): Promise<OpenedEngine> {
  const view = await BackendView.open(engine)
  return {
    engine,
    bytes: directoryBytes(directory),
    buckets: BUCKETS,
    rows: (bucket, options) => flattened(view.entries(bucket as Bucket, options)),
    close: async () => view.close(),
  }
}

/**
 * Locks the backend of a stopped member and opens it, in either data format, without changing a
 * file. With `walDir`, or if the backend is corrupt, rejects unless the member could start.
 */
export async function openLevelDbBackend(
  dataDir: string,
  log: Log,
  walDir?: string,
): Promise<OpenedEngine> {
  const location = { disk: nodeDisk, dataDir, walDir: walDir ?? walPath(dataDir) }
  const backends = backendDirectories(location)
  const files = backends.open(backends.names().includes(INSTALLING) ? INSTALLING : LIVE)
  const lock = lockDirectory(location)
  const close = (): Promise<void> => files.close().finally(lock.release)
  try {
    if (walDir !== undefined) await assertCanStart(location)
    const { engine, damage } = inspectLevelDb(files)
    if (damage !== undefined) {
      if (walDir === undefined) await assertCanStart(location)
      log.warn('reading the backend as of its last complete batch; the WAL has the later writes', {
        error: damage,
      })
    }
    const store = await rowsOfEngine(engine, files.directory)
    return { ...store, close: () => store.close().then(close) }
  } catch (error) {
    await close()
    throw lateCorruption(error, location) ?? error
  }
}

/** Opens the backend of a data directory, in either format. */
export function openBackendOf(
  dataDir: string,
  access: StoreAccess,
  walDir?: string,
): Promise<OpenedDatabase | OpenedEngine> {
  return hasLevelDbBackend(dataDir)
    ? openLevelDbBackend(dataDir, access.log, walDir)
    : openDatabase(databasePath(dataDir), access)
}

/** Opens a path argument: a bbolt file or a data directory. */
export function openBackendAt(
  path: string,
  access: StoreAccess,
): Promise<OpenedDatabase | OpenedEngine> {
  const isDirectory = statPath(path)?.isDirectory() === true
  return isDirectory ? openBackendOf(path, access) : openDatabase(path, access)
}
