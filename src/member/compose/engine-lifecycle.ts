import { failureText } from '../../base/failure-text.js'
import { failpointText, passFailpoint } from '../../base/fault-injection/failpoints.js'
import { humanSize } from '../../base/format/human-size.js'
import type { LogIndex } from '../../base/ids.js'
import { isNoSpace, noSpaceError } from '../../base/no-space.js'
import type { Scheduler } from '../../ports/clock.js'
import type { KeyValueEngine, KeyValueEngines } from '../../ports/key-value-engine.js'
import type { Backend } from '../../store/backend/backend.js'
import { INSTALLING, stagedName } from '../../store/backend/engine-names.js'
import { type MigrationOptions, migratedEngine } from '../../store/backend/migrate-backend.js'
import {
  buildEngine,
  discardStaged,
  engineNames,
  installStaged,
  openEngine,
} from '../../store/backend/open-engine.js'
import { promisedVoid } from '../../store/backend/promised.js'
import { loadSnapshot } from '../../store/backend/snapshot-loader.js'
import { beginsDatabase, DATABASE_MAGIC_END } from '../../store/bolt/bolt-format.js'
import type { DiskSpace } from '../../store/space/disk-space.js'

/**
 * Opens the live storage engine of a member that starts from a snapshot. If a crash interrupted the
 * installation of that snapshot, the installation is completed first. A backend in data format 1 is
 * migrated.
 */
export async function openLive(
  engines: KeyValueEngines,
  snapshot: LogIndex,
  options: MigrationOptions = {},
): Promise<KeyValueEngine> {
  // The replaced engine is not opened, because recovery has not verified it.
  const names = await engineNames(engines)
  if (names.includes(stagedName(snapshot))) {
    options.log?.info('Recovering from snapshot backend', { 'snapshot-index': snapshot })
    // The snapshot supersedes an earlier installation that was interrupted.
    await promisedVoid((done) => engines.destroy(INSTALLING, done))
    await promisedVoid((done) => engines.rename(stagedName(snapshot), INSTALLING, done))
  }
  const { engine } = await openEngine(engines)
  await discardStaged(engines, snapshot)
  return migratedEngine(engines, engine, options)
}

/**
 * How long the installation of a snapshot waits for lists that read their rest into memory, ms. The
 * member serves no reads meanwhile.
 */
export const READ_AHEAD_MS_MAX = 500

/** Replaces the live engine with the staged content of a received snapshot. */
export async function replaceEngine(
  engines: KeyValueEngines,
  live: Backend,
  snapshot: LogIndex,
  scheduler: Pick<Scheduler, 'later'>,
): Promise<KeyValueEngine> {
  const cancelDeadline = scheduler.later(READ_AHEAD_MS_MAX, () => live.rows.revokeOpenHolds())
  await promisedVoid((done) => live.close(done)).finally(cancelDeadline)
  // An earlier release may have staged this snapshot.
  return migratedEngine(engines, await installStaged(engines, snapshot), {})
}

/** Like `stageSnapshot`, for a body that is etcd's database file. */
export type StageDatabase = (snapshot: LogIndex, body: AsyncIterable<Uint8Array>) => Promise<void>

interface StagingOptions {
  readonly stageDatabase?: StageDatabase | undefined
  readonly space?: Pick<DiskSpace, 'snapshotBudgetBytes'> | undefined
}

/**
 * Receives a snapshot's body into a staging engine next to the live one. A member that runs etcd
 * sends its database file, which is passed to `stageDatabase`. If the snapshot does not fit on the
 * disk, it leaves nothing behind and rejects with an error that has the code ENOSPC.
 */
export async function stageSnapshot(
  engines: KeyValueEngines,
  snapshot: LogIndex,
  sent: AsyncIterable<Uint8Array>,
  { space, stageDatabase }: StagingOptions = {},
): Promise<void> {
  const chunks = sent[Symbol.asyncIterator]()
  const header = await readHeader(chunks)
  const isDatabase = stageDatabase !== undefined && beginsDatabase(header)
  const whole = joined(header, chunks)
  const body = space === undefined ? whole : withinBudget(whole, space, isDatabase)
  try {
    await (isDatabase ? stageDatabase(snapshot, body) : stageEngine(engines, snapshot, body))
  } catch (error) {
    throw isNoSpace(error) ? noSpaceError(failureText(error), error) : error
  }
}

/** Yields the chunks while they fit. A database file needs space for its conversion too. */
async function* withinBudget(
  body: AsyncIterable<Uint8Array>,
  space: Pick<DiskSpace, 'snapshotBudgetBytes'>,
  isDatabase: boolean,
): AsyncGenerator<Uint8Array> {
  let receivedBytes = 0
  for await (const chunk of body) {
    receivedBytes += chunk.length
    if (space.snapshotBudgetBytes() < chunk.length + (isDatabase ? receivedBytes : 0)) {
      const received = humanSize(receivedBytes)
      throw noSpaceError(`no space left on device for a snapshot of at least ${received}`)
    }
    yield chunk
  }
}

async function stageEngine(
  engines: KeyValueEngines,
  snapshot: LogIndex,
  body: AsyncIterable<Uint8Array>,
): Promise<void> {
  await buildEngine(engines, stagedName(snapshot), async (engine) => {
    await loadSnapshot(engine, body)
    await new Promise<void>((pass) => passFailpoint('snapDBRenameBeforeDirSync', pass))
    const unsynced = failpointText('snapDBDirSyncError')
    if (unsynced !== undefined) throw new Error(unsynced)
  })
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
