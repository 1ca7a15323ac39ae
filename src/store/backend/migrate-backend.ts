/** Migrates a backend from data format 1, where the engine holds the rows, to segments. */
import { failpoint } from '../../base/fault-injection/failpoints.js'
import { humanSize } from '../../base/format/human-size.js'
import type { EngineEntry, KeyValueEngine, KeyValueEngines } from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import { SEGMENT_LIST_RANGE } from '../segments/segment-list.js'
import { BackendBuilder } from './backend-builder.js'
import { engineEntries } from './backend-view.js'
import { bucketRange, WHOLE_RANGE } from './buckets.js'
import { INSTALLING } from './engine-names.js'
import { hasEntries } from './has-entries.js'
import { buildEngine, installPending } from './open-engine.js'
import { promised, promisedVoid, settled } from './promised.js'
import { UnreadableStore } from './unreadable-store.js'

/** The copy may need this multiple of the old size: segments also have their key indexes. */
const SPACE_FACTOR = 1.25
/** And this much more, for the rows that the engine has not written to its tables yet. */
const SPACE_MARGIN_BYTES = 16 * 1024 * 1024
/** Progress is logged after each tenth of the data, but not for less than this. */
const PROGRESS_BYTES_MIN = 64 * 1024 * 1024

export interface MigrationOptions {
  readonly log?: Pick<Log, 'info'> | undefined
  /**
   * Called once the new backend is complete, before it replaces the old one. Until it returns, an
   * earlier release can still start on the directory.
   */
  readonly beforeSwitch?: (() => void) | undefined
}

/**
 * Returns the live engine in data format 2. If it has format 1, its contents are copied to a new
 * engine, which is then installed like a snapshot. A crash or a failure before that leaves the old
 * engine unchanged, and the next start begins again.
 */
export async function migratedEngine(
  engines: KeyValueEngines,
  old: KeyValueEngine,
  { log, beforeSwitch }: MigrationOptions,
): Promise<KeyValueEngine> {
  if (!(await settled(hasEntries(old, bucketRange('key'))))) return old
  if (await settled(hasEntries(old, SEGMENT_LIST_RANGE))) {
    const reason = 'a release before 0.10.0 has written to this backend of data format 2'
    throw new UnreadableStore('a row', reason)
  }
  const totalBytes = await promised<number>((done) => old.approximateSize(WHOLE_RANGE, done))
  assertSpace(totalBytes, engines.freeBytes())
  log?.info('migrating the backend to data format 2', { size: humanSize(totalBytes) })
  await buildEngine(engines, INSTALLING, async (engine) => {
    const entries = withProgress(engineEntries(old, WHOLE_RANGE), totalBytes, log)
    await new BackendBuilder(engine).fill(entries)
    failpoint('migrateBeforeSwitch')
    beforeSwitch?.()
  })
  failpoint('migrateBeforeInstall')
  await promisedVoid((done) => old.close(done))
  const migrated = await installPending(engines)
  log?.info('migrated the backend to data format 2')
  return migrated
}

async function* withProgress(
  chunks: AsyncIterable<readonly EngineEntry[]>,
  totalBytes: number,
  log: MigrationOptions['log'],
): AsyncGenerator<readonly EngineEntry[]> {
  const progressBytes = Math.max(PROGRESS_BYTES_MIN, totalBytes / 10)
  let [copiedBytes, loggedBytes] = [0, 0]
  for await (const entries of chunks) {
    yield entries
    for (const { key, value } of entries) copiedBytes += key.length + value.length
    if (copiedBytes < loggedBytes + progressBytes) continue
    loggedBytes = copiedBytes
    const sizes = { copied: humanSize(copiedBytes), size: humanSize(totalBytes) }
    log?.info('backend migration in progress', sizes)
  }
}

function assertSpace(totalBytes: number, freeBytes: number): void {
  const neededBytes = Math.ceil(totalBytes * SPACE_FACTOR) + SPACE_MARGIN_BYTES
  if (freeBytes >= neededBytes) return
  throw new Error(
    `store: migrating the backend to data format 2 needs ${humanSize(neededBytes)} of free disk ` +
      `space, but only ${humanSize(freeBytes)} is available. Nothing was changed: free some ` +
      'space in the file system of --data-dir and start again, or start the previous version',
  )
}
