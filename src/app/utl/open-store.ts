import { chownSync, closeSync, fstatSync, openSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import { promised, promisedVoid } from '../../member/compose/promised.js'
import { LevelEngines } from '../../platform/leveldb/level-engine.js'
import { readAhead } from '../../platform/read-ahead.js'
import { statPath } from '../../platform/stat-path.js'
import type { KeyValueEngine } from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import { BUCKETS, type Bucket } from '../../store/backend/buckets.js'
import { rowsOf } from '../../store/backend/database-file.js'
import { INSTALLING, LIVE } from '../../store/backend/engine-names.js'
import { openEngine } from '../../store/backend/open-engine.js'
import { BoltFile } from '../../store/bolt/bolt-file.js'
import { CommandFailure, goFailure } from '../command-line/command-failure.js'
import { lockDatabase, type StoreAccess } from './file-guard.js'
import type { StoredRows } from './stored-rows.js'

/** etcd's database file, open for reading. */
export interface OpenedDatabase extends StoredRows {
  readonly file: BoltFile
}

/** Where the parts of a member's data are. */
export const databasePath = (dataDir: string): string => join(dataDir, 'member', 'snap', 'db')
export const snapPath = (dataDir: string): string => join(dataDir, 'member', 'snap')
export const walPath = (dataDir: string): string => join(dataDir, 'member', 'wal')

/** Refuses a path that does not exist, in Go's words. */
export function assertThere(path: string): void {
  try {
    statSync(path)
  } catch (error) {
    throw goFailure('stat', path, error)
  }
}

/** Opens a database file; waits for an etcd that has it, unless the caller has the lock already. */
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

/** Whether a data directory has a store of this project. etcd's file may still be beside it. */
export function hasOwnStore(dataDir: string): boolean {
  return [LIVE, INSTALLING].some(
    (name) => statPath(join(dataDir, 'member', name))?.isDirectory() === true,
  )
}

/** LevelDB's messages when another process has the store open. */
const HELD = /LOCK: Resource temporarily unavailable|LOCK: already held/

/** A store of this project, which no other process can open meanwhile. */
export interface OpenedEngine extends StoredRows {
  readonly engine: KeyValueEngine
}

/** Opens the LevelDB store of a member that does not run. */
export async function openOwnStore(dataDir: string, log: Log): Promise<OpenedEngine> {
  const folder = join(dataDir, 'member')
  const engines = new LevelEngines(folder, log)
  const opened = await promised<{ readonly engine: KeyValueEngine }>((done) =>
    openEngine(engines, done),
  ).catch(async (error: unknown) => {
    await engines.close()
    if (!HELD.test(failureText(error))) throw error
    throw new CommandFailure(`${dataDir} is in use: stop the member that runs on it first`)
  })
  const { engine } = opened
  await engines.verified()
  const snapshot = engine.snapshot()
  return {
    engine,
    bytes: folderBytes(join(folder, LIVE)),
    buckets: BUCKETS,
    rows: (bucket) => rowsOf(engine, bucket as Bucket, snapshot),
    close: async () => {
      snapshot.close()
      await promisedVoid((done) => engine.close(done))
      await engines.close()
      giveToOwner(join(folder, LIVE))
    },
  }
}

/**
 * Gives the files of a store to the owner of its folder. LevelDB creates files even when a store is
 * only read; after root did that, the member's user could not open its store any more.
 */
function giveToOwner(folder: string): void {
  if (process.getuid?.() !== 0) return
  const { uid, gid } = statSync(folder)
  for (const name of readdirSync(folder)) chownSync(join(folder, name), uid, gid)
}

const folderBytes = (folder: string): number =>
  readdirSync(folder).reduce((sum, name) => sum + statSync(join(folder, name)).size, 0)

/** The store of a data directory, of this project or of etcd. */
export function openStoreOf(
  dataDir: string,
  access: StoreAccess,
): Promise<OpenedDatabase | OpenedEngine> {
  return hasOwnStore(dataDir)
    ? openOwnStore(dataDir, access.log)
    : openDatabase(databasePath(dataDir), access)
}

/** What a command is given: a database file, or the data directory of a member. */
export function openGiven(
  path: string,
  access: StoreAccess,
): Promise<OpenedDatabase | OpenedEngine> {
  const isDirectory = statPath(path)?.isDirectory() === true
  return isDirectory ? openStoreOf(path, access) : openDatabase(path, access)
}
