import { closeSync, fstatSync, openSync } from 'node:fs'
import type { LogIndex } from '../../base/ids.js'
import { readAhead } from '../../platform/fs/read-ahead.js'
import type { EngineEntry, KeyValueEngine, KeyValueEngines } from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import { BackendBuilder, RowsNotInOrder } from '../../store/backend/backend-builder.js'
import { BUCKETS } from '../../store/backend/buckets.js'
import { databaseEntries, indexOfDatabase } from '../../store/backend/database-entries.js'
import { buildEngine } from '../../store/backend/open-engine.js'
import { BoltFile } from '../../store/bolt/bolt-file.js'
import { assertRevisionFits, markedRevision } from './revision-limit.js'
import { withRowsSorted } from './sort-rows.js'

/** Limits of what is read in one event-loop iteration, which then takes a few milliseconds. */
const CHUNK_BYTES_MAX = 1024 * 1024
const CHUNK_ENTRIES_MAX = 2000

/** A large sync could delay the WAL writes of a running member. */
const SYNC_BYTES_DEFAULT = 4 * 1024 * 1024
const SMALL_BUCKETS = BUCKETS.filter((bucket) => bucket !== 'key')

interface DatabaseCopy {
  readonly engines: KeyValueEngines
  /** The name that the engine gets once it is complete and synced. It must not exist yet. */
  readonly to: string
  /** Maps the consistent index in the file to that of the new backend. */
  readonly indexOf: (found: LogIndex) => LogIndex
  /** Bytes of rows between two syncs. Default: 4 MiB. */
  readonly syncBytes?: number
  /** Receives a warning if the keys in the file are out of order. */
  readonly log?: Log
  /** Receives the bytes of keys and values read so far, and the size of the file. */
  readonly onProgress?: (copiedBytes: number, fileBytes: number) => void
  /** Called once the engine is complete, before it gets its name. */
  readonly beforeSwitch?: (() => void) | undefined
}

/**
 * Copies etcd's database file into a new engine, leaving the file unchanged, and resolves to the
 * number of entries. A crash during the copy leaves nothing that could be mistaken for a complete
 * backend. Throws a BoltFileError if the file cannot be read, or UnreadableStore for an invalid
 * row.
 */
export async function copyDatabase(path: string, copy: DatabaseCopy): Promise<number> {
  const file = openSync(path, 'r')
  try {
    const { size: bytes } = fstatSync(file)
    const from = new BoltFile(readAhead(file, { path, bytes }), bytes)
    for (const row of from.entries('meta'))
      assertRevisionFits(markedRevision(row), { source: path })
    const found = indexOfDatabase(from)
    const index = found === undefined ? undefined : copy.indexOf(found)
    const onProgress = (copied: number): void => copy.onProgress?.(copied, bytes)
    const copyInOrder: Fill = async (builder) => {
      const rows = withProgress(from.entries('key', { isTransient: true }), onProgress)
      const rowCount = await builder.writeRows(rows, copy.syncBytes ?? SYNC_BYTES_DEFAULT)
      return rowCount + (await builder.fill(inChunks(databaseEntries(from, index, SMALL_BUCKETS))))
    }
    return await build(copy, copyInOrder).catch((error: unknown) => {
      if (!(error instanceof RowsNotInOrder)) throw error
      // Only warn, because etcd runs on such a file.
      const warning = 'the keys in the database file are out of order; sorting them during the copy'
      copy.log?.warn(warning, { path })
      const chunks = inChunks(withProgress(databaseEntries(from, index), onProgress))
      return build(copy, (builder, engine) => builder.fill(withRowsSorted(engine, chunks)))
    })
  } finally {
    closeSync(file)
  }
}

/** Fills the engine, makes it durable, and resolves to the number of entries. */
type Fill = (builder: BackendBuilder, engine: KeyValueEngine) => Promise<number>

async function build({ engines, to, beforeSwitch }: DatabaseCopy, fill: Fill): Promise<number> {
  let count = 0
  await buildEngine(engines, to, async (engine) => {
    count = await fill(new BackendBuilder(engine), engine)
    beforeSwitch?.()
  })
  return count
}

/** Reports the bytes of the entries so far, about once per chunk. */
function* withProgress(
  entries: Iterable<EngineEntry>,
  onProgress: (bytes: number) => void,
): Generator<EngineEntry> {
  let [bytes, reportedBytes] = [0, 0]
  for (const entry of entries) {
    bytes += entry.key.length + entry.value.length
    yield entry
    if (bytes - reportedBytes < CHUNK_BYTES_MAX) continue
    reportedBytes = bytes
    onProgress(bytes)
  }
}

/** Reading the file is synchronous, so this yields to the event loop after each chunk. */
async function* inChunks(entries: Iterable<EngineEntry>): AsyncGenerator<readonly EngineEntry[]> {
  let chunk: EngineEntry[] = []
  let bytes = 0
  for (const entry of entries) {
    chunk.push(entry)
    bytes += entry.key.length + entry.value.length
    if (bytes < CHUNK_BYTES_MAX && chunk.length < CHUNK_ENTRIES_MAX) continue
    yield chunk
    chunk = []
    bytes = 0
    await new Promise((resolve) => setImmediate(resolve))
  }
  yield chunk
}
