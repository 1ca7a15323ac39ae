import type {
  CompletionWith,
  DatabaseFile,
  EngineEntry,
  EngineIterator,
  EngineSnapshot,
  KeyValueEngine,
  PlannedFile,
} from '../../ports/key-value-engine.js'
import type { BoltEntry } from '../bolt/bolt-file.js'
import { planDatabase } from '../bolt/database-writer.js'
import { BUCKETS, type Bucket, bucketRange } from './buckets.js'

/** Entries read at once; few enough not to stall other work. */
const ENTRIES_PER_READ = 200

/**
 * Takes an engine snapshot now and plans the file's layout, which needs a first pass over it.
 * Memory: about 10 bytes per 4 KiB page, plus the current part. The engine's worker thread does the
 * work if there is one. If the worker fails, the engine is read here, so that any error is the
 * engine's own.
 */
export function createDatabaseFile(engine: KeyValueEngine): PlannedFile {
  const snapshot = engine.snapshot()
  const fromWorker = engine.databaseFile?.()
  let isCancelled = false
  return {
    planned: planFile({ engine, snapshot, fromWorker, isCancelled: () => isCancelled }),
    cancel: () => {
      isCancelled = true
      fromWorker?.cancel()
    },
  }
}

interface FileSources {
  readonly engine: KeyValueEngine
  readonly snapshot: EngineSnapshot
  readonly fromWorker: PlannedFile | undefined
  readonly isCancelled: () => boolean
}

async function planFile(sources: FileSources): Promise<DatabaseFile> {
  const { engine, snapshot, fromWorker, isCancelled } = sources
  try {
    const made = await fromWorker?.planned.catch(() => undefined)
    if (made !== undefined) {
      snapshot.close()
      return made
    }
    const rows = (name: Bucket) => () => rowsOf(engine, name, snapshot, isCancelled)
    const planned = await planDatabase(BUCKETS.map((name) => ({ name, rows: rows(name) })))
    const parts = planned.parts()
    return {
      bytes: planned.bytes,
      next: async () => (await parts.next()).value,
      close: () => {
        void parts.return(undefined)
        snapshot.close()
      },
    }
  } catch (error) {
    snapshot.close()
    throw error
  }
}

/** The rows of a bucket, with etcd's keys. Throws once `isCancelled` returns true. */
export async function* rowsOf(
  engine: KeyValueEngine,
  bucket: Bucket,
  snapshot: EngineSnapshot,
  isCancelled: () => boolean = () => false,
): AsyncGenerator<BoltEntry, undefined> {
  const iterator = engine.iterator(bucketRange(bucket), { snapshot })
  try {
    // Read ahead while the current entries are processed.
    for (let reading = read(iterator); ; ) {
      const entries = await reading
      if (isCancelled()) throw new Error('reading the rows was cancelled')
      if (entries.length === 0) return undefined
      reading = read(iterator)
      // The next iteration handles a rejection, but a caller that stops early never reaches it.
      reading.catch(() => undefined)
      for (const { key, value } of entries) yield { key: key.subarray(1), value }
    }
  } finally {
    iterator.close()
  }
}

function read(iterator: EngineIterator): Promise<readonly EngineEntry[]> {
  return new Promise((resolve, reject) => {
    const done: CompletionWith<readonly EngineEntry[]> = (failure, entries) => {
      if (failure === undefined) resolve(entries)
      else reject(failure)
    }
    iterator.next(ENTRIES_PER_READ, done)
  })
}
