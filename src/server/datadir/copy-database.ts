import { closeSync, fstatSync, openSync } from 'node:fs'
import type { LogIndex } from '../../base/ids.js'
import { promised, promisedVoid } from '../../member/compose/promised.js'
import { readAhead } from '../../platform/fs/read-ahead.js'
import { KeysNotInOrder } from '../../platform/leveldb/format/table-writer.js'
import type { LevelEngines } from '../../platform/leveldb/level-engine.js'
import type {
  EngineBatch,
  EngineEntry,
  KeyValueEngine,
  KeyValueEngines,
} from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import { databaseEntries, indexOfDatabase } from '../../store/backend/database-entries.js'
import { RECEIVING } from '../../store/backend/engine-names.js'
import { BoltFile } from '../../store/bolt/bolt-file.js'
import { assertRevisionFits, markedRevision } from './revision-limit.js'

/** Size at which a batch is written to the engine, bytes. */
const BATCH_BYTES = 1024 * 1024

export interface DatabaseCopy {
  readonly engines: LevelEngines
  /** The name that the engine gets once it is complete and synced. It must not exist yet. */
  readonly to: string
  /** Maps the consistent index in the file to that of the new backend. */
  readonly indexOf: (found: LogIndex) => LogIndex
  /** Receives a warning if the keys in the file are out of order. */
  readonly log?: Log
}

export const engineNames = (engines: KeyValueEngines): Promise<readonly string[]> =>
  promised((done) => engines.list(done))

/**
 * Copies etcd's database file into a new engine, leaving the file unchanged. A crash during the
 * copy leaves nothing that could be mistaken for a complete backend. Throws a BoltFileError if the
 * file cannot be read.
 */
export async function copyDatabase(path: string, copy: DatabaseCopy): Promise<number> {
  const { engines, to, indexOf } = copy
  await promisedVoid((done) => engines.destroy(RECEIVING, done))
  const file = openSync(path, 'r')
  try {
    const { size: bytes } = fstatSync(file)
    const from = new BoltFile(readAhead(file, { path, bytes }), bytes)
    for (const row of from.entries('meta'))
      assertRevisionFits(markedRevision(row), { source: path })
    const found = indexOfDatabase(from)
    const index = found === undefined ? undefined : indexOf(found)
    const built = engines.buildInThread(RECEIVING, { path, bytes, index })
    const inThread = await built?.catch(() => undefined)
    const entries = inThread ?? (await buildInline(copy, path, () => databaseEntries(from, index)))
    await promisedVoid((done) => engines.rename(RECEIVING, to, done))
    return entries
  } catch (error) {
    // Remove the partial copy: the disk may be full.
    await promisedVoid((done) => engines.destroy(RECEIVING, done))
    throw error
  } finally {
    closeSync(file)
  }
}

/** Builds the engine on the current thread. Resolves to the number of entries. */
async function buildInline(
  { engines, log }: DatabaseCopy,
  path: string,
  entries: () => Iterable<EngineEntry>,
): Promise<number> {
  await promisedVoid((done) => engines.destroy(RECEIVING, done))
  return engines.build(RECEIVING, entries()).catch((error) => {
    if (!(error instanceof KeysNotInOrder)) throw error
    log?.warn('the keys in the database file are out of order; sorting them during the copy', {
      path,
    })
    return sortInto(engines, entries())
  })
}

/**
 * The slow path, which accepts keys in any order, as etcd does. Resolves to the number of entries
 * once all are durable.
 */
async function sortInto(engines: LevelEngines, entries: Iterable<EngineEntry>): Promise<number> {
  await promisedVoid((done) => engines.destroy(RECEIVING, done))
  const engine = await promised<KeyValueEngine>((done) => engines.open(RECEIVING, done))
  let count = 0
  let bytes = 0
  let batch: EngineBatch = engine.batch()
  const write = async (): Promise<void> => {
    const full = batch
    batch = engine.batch()
    bytes = 0
    await promisedVoid((done) => full.write({ sync: true }, done))
  }
  try {
    for (const { key, value } of entries) {
      batch.put(key, value)
      count += 1
      bytes += key.length + value.length
      if (bytes >= BATCH_BYTES) await write()
    }
    await write()
  } finally {
    batch.discard()
    await promisedVoid((done) => engine.close(done))
  }
  return count
}
