import { failureText } from '../../base/failure-text.js'
import type {
  Completion,
  CompletionWith,
  EngineBatch,
  EngineIterator,
  EngineRange,
  EngineScan,
  EngineSnapshot,
  KeyValueEngine,
  PlannedFile,
} from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import { UNUSED_RANGE } from '../../store/backend/buckets.js'
import { BatchReader } from './binding/batch-reader.js'
import { complete, completeVoid } from './binding/completions.js'
import { type Database, LevelIterator } from './binding/level-iterator.js'
import { DatabaseThread } from './export/database-thread.js'
import { type FilesOfLevel, freezeFiles } from './frozen/frozen-files.js'
import { FrozenLevel } from './frozen/frozen-level.js'
import { FrozenRows } from './frozen/frozen-rows.js'
import { ObsoleteFiles, type ObsoleteFilesOptions } from './live-copy/obsolete-files.js'
import { syncOlderLogs } from './older-logs.js'

/** Methods that only `level`'s Node.js class has. Its typings also cover browsers. */
interface NativeDatabase extends FilesOfLevel {
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>
}

/** Limit of concurrent export threads. Further exports run on the main thread. */
const DATABASE_THREADS_MAX = 2

/** Approximate memtable overhead of one change, excluding its value. */
const CHANGE_BYTES = 48

/** Called with how long LevelDB took to write a batch, ms. */
export type OnWritten = (tookMs: number) => void

export interface EngineHooks {
  readonly directory: string
  readonly overheadBytes: number
  readonly wasCut: boolean
  /** The program of the export thread. Undefined = no export threads. */
  readonly program: URL | undefined
  readonly log: Log | undefined
  readonly onWritten: OnWritten | undefined
  readonly onClosed: () => unknown
  /** Undefined = obsolete files are deleted at once. */
  readonly retention?: ObsoleteFilesOptions | undefined
}

/** One open LevelDB database. */
export class LevelEngine implements KeyValueEngine {
  readonly overheadBytes: number
  readonly wasCut: boolean
  readonly #database: Database
  readonly #native: NativeDatabase
  readonly #hooks: EngineHooks
  readonly #manyReads: BatchReader
  readonly #obsolete: ObsoleteFiles | undefined
  readonly #threads = new Set<DatabaseThread>()
  #isClosing = false
  readonly databaseFile?: () => PlannedFile

  constructor(database: Database, hooks: EngineHooks) {
    this.overheadBytes = hooks.overheadBytes
    this.wasCut = hooks.wasCut
    const { program } = hooks
    if (program !== undefined) this.databaseFile = () => this.#startThread(program)
    this.#database = database
    this.#native = database as unknown as NativeDatabase
    this.#hooks = hooks
    this.#manyReads = new BatchReader(database)
    // LevelDB deletes obsolete files after each flush, and flushes before any manual compaction.
    this.#obsolete =
      hooks.retention &&
      new ObsoleteFiles(this.#native, hooks.retention, () => this.#compact(UNUSED_RANGE))
  }

  get isThreadBusy(): boolean {
    return this.#threads.size > 0
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#database.getSync(key)
  }

  getMany(
    keys: readonly Uint8Array[],
    done: CompletionWith<readonly (Uint8Array | undefined)[]>,
  ): void {
    complete<readonly (Uint8Array | undefined)[]>(this.#manyReads.read(keys), done, [])
  }

  batch(): EngineBatch {
    return new LevelBatch(this.#database, this.#manyReads, this.#hooks, this.#obsolete)
  }

  iterator(
    range: EngineRange,
    options: { readonly snapshot?: EngineSnapshot; readonly isReverse?: boolean } = {},
  ): EngineIterator {
    const { snapshot, isReverse } = options
    if (snapshot instanceof FrozenLevel) return snapshot.iterator(range)
    return new LevelIterator(this.#database, range, isReverse === true)
  }

  scan(firstByte: number): EngineScan {
    const files = freezeFiles(this.#native)
    const rows = new FrozenRows(files, firstByte)
    const walk = rows.rowsOf(firstByte)
    return {
      next: () => walk.next().value ?? undefined,
      close: () => {
        rows.close()
        files.close()
      },
    }
  }

  snapshot(): EngineSnapshot {
    return new FrozenLevel(this.#database)
  }

  approximateSize(range: EngineRange, done: CompletionWith<number>): void {
    complete(this.#native.approximateSize(range.start, range.end), done, 0)
  }

  compactRange(range: EngineRange, done: Completion): void {
    const obsolete = this.#obsolete
    if (obsolete === undefined || range === UNUSED_RANGE) {
      obsolete?.beforeFlush()
      completeVoid(this.#compact(range), done)
      return
    }
    // The purpose of a defragmentation is to free disk space, so it retains nothing.
    const compacted = obsolete.suspend().then(() => this.#compact(range))
    completeVoid(
      compacted.finally(() => obsolete.resume()),
      done,
    )
  }

  #compact({ start, end }: EngineRange): Promise<void> {
    return this.#manyReads.runCompaction(() => this.#native.compactRange(start, end))
  }

  close(done: Completion): void {
    this.#isClosing = true
    // Wait for the threads: another database may reuse the directory and its file names.
    const ended = Promise.all([
      ...[...this.#threads].map((thread) => thread.end()),
      this.#obsolete?.suspend(),
    ])
    completeVoid(ended.then(() => this.#database.close()).then(this.#hooks.onClosed), done)
  }

  #startThread(program: URL): PlannedFile {
    let thread: DatabaseThread | undefined
    let isCancelled = false
    const plan = async (): Promise<DatabaseThread> => {
      if (this.#threads.size >= DATABASE_THREADS_MAX) throw new Error('all threads are busy')
      const started = new DatabaseThread(this.#native, {
        program,
        onEnded: () => this.#threads.delete(started),
      })
      thread = started
      this.#threads.add(started)
      try {
        return await started.planned()
      } catch (error) {
        if (!this.#isClosing && !isCancelled) {
          this.#hooks.log?.warn('database export thread failed; using the slower main thread', {
            error: failureText(error),
          })
        }
        throw error
      }
    }
    return {
      planned: plan(),
      cancel: () => {
        isCancelled = true
        thread?.close()
      },
    }
  }
}

/**
 * The `abstract-level` methods that `put` and `del` call. Keys and values are already bytes, so
 * validation and encoding, which cost ten times as much as the call, can be skipped.
 */
interface RawBatch {
  _put(key: Uint8Array, value: Uint8Array): void
  _del(key: Uint8Array): void
}

class LevelBatch implements EngineBatch {
  readonly #batch: ReturnType<Database['batch']>
  readonly #raw: RawBatch
  readonly #manyReads: BatchReader
  readonly #hooks: EngineHooks
  readonly #obsolete: ObsoleteFiles | undefined
  #valueBytes = 0
  /** Changes so far. */
  count = 0

  constructor(
    database: Database,
    manyReads: BatchReader,
    hooks: EngineHooks,
    obsolete?: ObsoleteFiles,
  ) {
    this.#obsolete = obsolete
    this.#batch = database.batch()
    this.#raw = this.#batch as unknown as RawBatch
    this.#manyReads = manyReads
    this.#hooks = hooks
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#valueBytes += value.length
    // The first change goes through the public API, so that the batch knows it is not empty.
    if (this.count++ === 0) this.#batch.put(key, value)
    else this.#raw._put(key, value)
  }

  delete(key: Uint8Array): void {
    if (this.count++ === 0) this.#batch.del(key)
    else this.#raw._del(key)
  }

  write(options: { readonly sync: boolean }, done: Completion): void {
    const { sync } = options
    const { directory, onWritten } = this.#hooks
    const startedMs = performance.now()
    const write = (): Promise<void> => this.#batch.write({ sync })
    this.#obsolete?.beforeWrite(this.#valueBytes + this.count * CHANGE_BYTES)
    const written = this.#manyReads.beforeWrite(write).then(async () => {
      this.#obsolete?.poll()
      if (sync) await syncOlderLogs(directory)
      onWritten?.(performance.now() - startedMs)
    })
    completeVoid(written, done)
  }

  discard(): void {
    void this.#batch.close()
  }
}
