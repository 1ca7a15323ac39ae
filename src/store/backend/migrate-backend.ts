/** Migrates a backend from data format 1, where the engine holds the rows, to segments. */
import { failpoint } from '../../base/fault-injection/failpoints.js'
import { humanSize } from '../../base/format/human-size.js'
import type { EngineEntry, KeyValueEngine, KeyValueEngines } from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import { KeyValue } from '../../wire/mvccpb.js'
import { SEGMENT_LIST_RANGE } from '../segments/segment-list.js'
import { BackendBuilder } from './backend-builder.js'
import { engineEntries } from './backend-view.js'
import { bucketRange, KEY_BUCKET_BYTE, WHOLE_RANGE } from './buckets.js'
import { INSTALLING } from './engine-names.js'
import { hasEntries } from './has-entries.js'
import { buildEngine, installPending } from './open-engine.js'
import { promised, promisedVoid, settled } from './promised.js'
import { readStored, UnreadableStore } from './unreadable-store.js'

/**
 * The migrated copy is always smaller than this multiple of the old backend. Only with less free
 * space than that are the rows measured.
 */
const AMPLE_SPACE_FACTOR = 3
/** A record's prefix, and the numbers of its entry in the key index. */
const ROW_OVERHEAD_BYTES = 48
/** For the engine's own files, and for rows that its reported size does not include yet. */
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
  if (!(await needsMigration(old))) return old
  await assertMigrationFits(old, engines.freeBytes())
  const totalBytes = await sizeOf(old)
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

/** Whether a backend has data format 1. Rejects with UnreadableStore if it has both formats. */
export async function needsMigration(engine: KeyValueEngine): Promise<boolean> {
  if (!(await settled(hasEntries(engine, bucketRange('key'))))) return false
  if (!(await settled(hasEntries(engine, SEGMENT_LIST_RANGE)))) return true
  const reason = 'a release before 0.10.0 has written to this backend of data format 2'
  throw new UnreadableStore('a row', reason)
}

/** Rejects if the copy of a backend in data format 1 needs more than `freeBytes`. Only reads. */
export async function assertMigrationFits(old: KeyValueEngine, freeBytes: number): Promise<void> {
  if (freeBytes < (await sizeOf(old)) * AMPLE_SPACE_FACTOR + SPACE_MARGIN_BYTES)
    assertSpace((await migratedBytes(old)) + SPACE_MARGIN_BYTES, freeBytes)
}

const sizeOf = (engine: KeyValueEngine): Promise<number> =>
  promised((done) => engine.approximateSize(WHOLE_RANGE, done))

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

/** The size of the copy, in which the key index repeats every key. Reads the whole engine. */
async function migratedBytes(old: KeyValueEngine): Promise<number> {
  let bytes = 0
  for await (const entries of engineEntries(old, WHOLE_RANGE)) {
    for (const { key, value } of entries) {
      bytes += key.length + value.length + ROW_OVERHEAD_BYTES
      if (key[0] === KEY_BUCKET_BYTE)
        bytes += readStored('a row', () => KeyValue.decode(value)).key.length
    }
  }
  return bytes
}

function assertSpace(neededBytes: number, freeBytes: number): void {
  if (freeBytes >= neededBytes) return
  throw new Error(
    `store: migrating the backend to data format 2 needs ${humanSize(neededBytes)} of free disk ` +
      `space, but only ${humanSize(freeBytes)} is available. Nothing was changed: free some ` +
      'space in the file system of --data-dir and start again, or start the previous version',
  )
}
