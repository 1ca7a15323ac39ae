import { failpointText, passFailpoint } from '../../base/fault-injection/failpoints.js'
import type { LogIndex } from '../../base/ids.js'
import type { KeyValueEngine, KeyValueEngines } from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import type { Backend } from '../../store/backend/backend.js'
import { discardStaged, installStaged, openEngine } from '../../store/backend/open-engine.js'
import { SnapshotLoader } from '../../store/backend/snapshot-loader.js'
import { beginsDatabase, DATABASE_MAGIC_END } from '../../store/bolt/bolt-format.js'
import { promised, promisedVoid } from './promised.js'

/**
 * Opens the live storage engine of a member that starts from a snapshot. If a crash interrupted the
 * installation of that snapshot, the installation is completed first.
 */
export async function openLive(
  engines: KeyValueEngines,
  snapshot: LogIndex,
  log?: Pick<Log, 'info'>,
): Promise<KeyValueEngine> {
  const { engine, staged } = await promised<{ engine: KeyValueEngine; staged: readonly number[] }>(
    (done) => openEngine(engines, done),
  )
  if (!staged.includes(snapshot)) {
    await promisedVoid((done) => discardStaged(engines, snapshot, done))
    return engine
  }
  log?.info('Recovering from snapshot backend', { 'snapshot-index': snapshot })
  await promisedVoid((done) => engine.close(done))
  return promised((done) => installStaged(engines, snapshot, done))
}

/** Replaces the live engine with the staged content of a received snapshot. */
export async function replaceEngine(
  engines: KeyValueEngines,
  live: Backend,
  snapshot: LogIndex,
): Promise<KeyValueEngine> {
  await promisedVoid((done) => live.close(done))
  return promised((done) => installStaged(engines, snapshot, done))
}

/** Like `stageSnapshot`, for a body that is etcd's database file. */
export type StageDatabase = (snapshot: LogIndex, body: AsyncIterable<Uint8Array>) => Promise<void>

/**
 * Receives a snapshot's body into a staging engine next to the live one. A member that runs etcd
 * sends its database file, which is passed to `stageDatabase`.
 */
export async function stageSnapshot(
  engines: KeyValueEngines,
  snapshot: LogIndex,
  sent: AsyncIterable<Uint8Array>,
  stageDatabase?: StageDatabase,
): Promise<void> {
  const chunks = sent[Symbol.asyncIterator]()
  const header = await readHeader(chunks)
  const body = joined(header, chunks)
  if (stageDatabase !== undefined && beginsDatabase(header)) {
    await stageDatabase(snapshot, body)
    return
  }
  const receiver = await promised<SnapshotLoader>((done) =>
    SnapshotLoader.open(engines, snapshot, done),
  )
  try {
    for await (const chunk of body) await promisedVoid((done) => receiver.push(chunk, done))
    await new Promise<void>((pass) => passFailpoint('snapDBRenameBeforeDirSync', pass))
    const unsynced = failpointText('snapDBDirSyncError')
    if (unsynced !== undefined) throw new Error(unsynced)
    await promisedVoid((done) => receiver.finish(done))
  } catch (error) {
    await promisedVoid((done) => receiver.abort(done))
    throw error
  }
}

/** Reads enough bytes to detect the format, or the whole body if it is shorter. */
async function readHeader(chunks: AsyncIterator<Uint8Array>): Promise<Uint8Array> {
  let header = new Uint8Array(0)
  while (header.length < DATABASE_MAGIC_END) {
    const next = await chunks.next()
    if (next.done === true) break
    const longer = new Uint8Array(header.length + next.value.length)
    longer.set(header)
    longer.set(next.value, header.length)
    header = longer
  }
  return header
}

async function* joined(
  header: Uint8Array,
  chunks: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  try {
    yield header
    for (let next = await chunks.next(); next.done !== true; next = await chunks.next())
      yield next.value
  } finally {
    // If the reader stops early, close the source too.
    await chunks.return?.()
  }
}
