import { closeSync, fstatSync, openSync } from 'node:fs'
import type { LogIndex } from '../../base/ids.js'
import { promised, promisedVoid } from '../../member/compose/promised.js'
import type { LevelEngines } from '../../platform/leveldb/level-engine.js'
import { KeysNotInOrder } from '../../platform/leveldb/table-writer.js'
import { readAhead } from '../../platform/read-ahead.js'
import type {
  EngineBatch,
  EngineEntry,
  KeyValueEngine,
  KeyValueEngines,
} from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import { databaseEntries, indexOfDatabase } from '../../store/backend/database-entries.js'
import { RECEIVING } from '../../store/backend/engine-names.js'
import type { ReadRows } from '../../store/backend/read-rows.js'
import { BoltFile } from '../../store/bolt/bolt-file.js'
import { assertRevisionFits, markedRevision } from './revision-limit.js'

/** Bytes after which a batch goes to the engine. */
const BATCH_BYTES = 1024 * 1024
/** Rows that are read before others get their turn. */
const ROWS_PER_TURN = 1000

export interface DatabaseCopy {
  readonly engines: LevelEngines
  /** The engine's name once it is whole and synced; it must be absent. */
  readonly to: string
  /** The entry that the store is of, from the one in the file. */
  readonly indexOf: (found: LogIndex) => LogIndex
  /** Gets a line for a file whose keys are not in order. */
  readonly log?: Log
  /** Takes the rows while they are copied, where that saves time. */
  readonly rows?: ReadRows
}

export interface CopiedDatabase {
  /** How many the engine has. */
  readonly entries: number
  /** `DatabaseCopy.rows`, when it has all of them. */
  readonly rows: ReadRows | undefined
}

export const engineNames = (engines: KeyValueEngines): Promise<readonly string[]> =>
  promised((done) => engines.list(done))

/**
 * Copies etcd's database file into a new engine; the file stays as it is. A crash meanwhile leaves
 * nothing behind that would be taken for a whole store. Throws BoltFileError for a file that cannot
 * be read.
 */
export async function copyDatabase(path: string, copy: DatabaseCopy): Promise<CopiedDatabase> {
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
    const [inThread, rows] = await Promise.all([
      built?.catch(() => undefined),
      built && copy.rows && readRows(from, copy.rows, built),
    ])
    const entries = inThread ?? (await buildHere(copy, path, () => databaseEntries(from, index)))
    await promisedVoid((done) => engines.rename(RECEIVING, to, done))
    return { entries, rows: inThread === undefined ? undefined : rows }
  } catch (error) {
    // The disk may be full: what is of no use must not stay on it.
    await promisedVoid((done) => engines.destroy(RECEIVING, done))
    throw error
  } finally {
    closeSync(file)
  }
}

/** Makes the engine on the thread at hand; resolves with the number of entries. */
async function buildHere(
  { engines, log }: DatabaseCopy,
  path: string,
  entries: () => Iterable<EngineEntry>,
): Promise<number> {
  await promisedVoid((done) => engines.destroy(RECEIVING, done))
  return engines.build(RECEIVING, entries()).catch((error) => {
    if (!(error instanceof KeysNotInOrder)) throw error
    log?.warn('keys of the database are not in order, which its copy puts right', { path })
    return sortInto(engines, entries())
  })
}

/**
 * The slow way, which takes keys in any order: etcd runs on files that have them so. Resolves with
 * the number of entries once all of them are durable.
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

/**
 * Reads the rows of the file until all are read, or `built`, which makes a store of it meanwhile,
 * fails. Undefined when they cannot be read this way.
 */
async function readRows(
  from: BoltFile,
  rows: ReadRows,
  built: Promise<number>,
): Promise<ReadRows | undefined> {
  let isOver = false
  built.catch(() => {
    isOver = true
  })
  try {
    let count = 0
    for (const entry of from.entries('key')) {
      rows.add(entry)
      if (++count % ROWS_PER_TURN === 0) await new Promise((resolve) => setImmediate(resolve))
      if (isOver) return undefined
    }
    rows.end()
    return rows
  } catch {
    // Out of order or damaged: making the store puts the first right, and reports the second. The
    // start reads the rows from there then, with the same checks.
    return undefined
  }
}
