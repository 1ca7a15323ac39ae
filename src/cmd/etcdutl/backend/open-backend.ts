import { closeSync, fstatSync, openSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { failureText } from '../../../base/failure-text.js'
import { CommandFailure, goFailure } from '../../../cli/command-failure.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import { readAhead } from '../../../platform/fs/read-ahead.js'
import { statPath } from '../../../platform/fs/stat-path.js'
import { LevelEngines } from '../../../platform/leveldb/level-engine.js'
import type { KeyValueEngine, KeyValueEngines } from '../../../ports/key-value-engine.js'
import type { Log } from '../../../ports/log.js'
import {
  CorruptFormatFile,
  checkStoreFormat,
  STORE_FORMAT_NAME,
} from '../../../server/datadir/format-version.js'
import { BackendView, flattened } from '../../../store/backend/backend-view.js'
import { BUCKETS, type Bucket } from '../../../store/backend/buckets.js'
import { INSTALLING, LIVE } from '../../../store/backend/engine-names.js'
import { openEngine } from '../../../store/backend/open-engine.js'
import { promisedVoid } from '../../../store/backend/promised.js'
import { BoltFile } from '../../../store/bolt/bolt-file.js'
import { directoryBytes, restoreOwnership } from './backend-files.js'
import { lockDatabase, type StoreAccess } from './file-lock.js'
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
      rows: (bucket) => file.entries(bucket),
      close: async () => closeSync(descriptor),
    }
  } catch (error) {
    closeSync(descriptor)
    throw error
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
  try {
    checkStoreFormat(nodeDisk, member)
  } catch (error) {
    if (!(error instanceof CorruptFormatFile)) throw new CommandFailure(failureText(error))
  }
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

/** LevelDB's errors when another process has the backend open. */
const HELD = /LOCK: Resource temporarily unavailable|LOCK: already held/

/** A LevelDB backend, opened exclusively. */
export interface OpenedEngine extends StoredRows {
  readonly engine: KeyValueEngine
  readonly engines: KeyValueEngines
  /** The Raft indexes of the snapshots that were received but not installed. */
  readonly staged: readonly number[]
}

/** Opens the backend of a stopped member, in either data format. Does not migrate it. */
export async function openLevelDbBackend(dataDir: string, log: Log): Promise<OpenedEngine> {
  const directory = join(dataDir, 'member')
  const engines = new LevelEngines(directory, log)
  const opened = await openEngine(engines).catch(async (error: unknown) => {
    await engines.close()
    if (!HELD.test(failureText(error))) throw error
    throw new CommandFailure(`${dataDir} is in use: stop the member that runs on it first`)
  })
  const { engine, staged } = opened
  const close = async (): Promise<void> => {
    await promisedVoid((done) => engine.close(done))
    await engines.close()
    restoreOwnership(join(directory, LIVE))
  }
  try {
    const view = await BackendView.open(engine)
    return {
      engine,
      engines,
      staged,
      bytes: directoryBytes(join(directory, LIVE)),
      buckets: BUCKETS,
      rows: (bucket) => flattened(view.entries(bucket as Bucket)),
      close: () => {
        view.close()
        return close()
      },
    }
  } catch (error) {
    await close()
    throw error
  }
}

/** Opens the backend of a data directory, in either format. */
export function openBackendOf(
  dataDir: string,
  access: StoreAccess,
): Promise<OpenedDatabase | OpenedEngine> {
  return hasLevelDbBackend(dataDir)
    ? openLevelDbBackend(dataDir, access.log)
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
