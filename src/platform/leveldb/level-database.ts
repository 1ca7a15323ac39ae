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
import { complete, completeVoid } from './completions.js'
import { DatabaseThread } from './database-thread.js'
import { syncFormerLogs } from './former-logs.js'
import { type FilesOfLevel, freezeFiles } from './frozen-files.js'
import { FrozenLevel } from './frozen-level.js'
import { FrozenRows } from './frozen-rows.js'
import { type Database, LevelIterator } from './level-iterator.js'
import { ManyReads } from './many-reads.js'
import { ObsoleteFiles, type ObsoleteFilesOptions } from './obsolete-files.js'

/**
 * `level` has a class for browsers and one for Node; only the latter has these, and it is the one
 * we get.
 */
interface NativeDatabase extends FilesOfLevel {
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>
}

/** Database files that are made at the same time by threads; others take the main one. */
const DATABASE_THREADS_MAX = 2

/** What a change takes in the memtable apart from its value, roughly. */
const CHANGE_BYTES = 48

/** Called with how long LevelDB took to write a batch, ms. */
export type OnWritten = (tookMs: number) => void

export interface EngineHooks {
  readonly directory: string
  readonly overheadBytes: number
  readonly wasCut: boolean
  /** Of the thread that makes database files. Without one there are none. */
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
  readonly #manyReads: ManyReads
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
    this.#manyReads = new ManyReads(database)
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
    // A defragmentation is asked for to free disk space, so it retains nothing.
    const compacted = obsolete.suspend().then(() => this.#compact(range))
    completeVoid(
      compacted.finally(() => obsolete.resume()),
      done,
    )
  }

  #compact({ start, end }: EngineRange): Promise<void> {
    return this.#manyReads.besideCompaction(() => this.#native.compactRange(start, end))
  }

  close(done: Completion): void {
    this.#isClosing = true
    // Another store may have the directory next, with files of the same names.
    const ended = Promise.all([
      ...[...this.#threads].map((thread) => thread.end()),
      this.#obsolete?.suspend(),
    ])
    completeVoid(ended.then(() => this.#database.close()).then(this.#hooks.onClosed), done)
  }

  #startThread(program: URL): PlannedFile {
    let thread: DatabaseThread | undefined
    let isGivenUp = false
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
        if (!this.#isClosing && !isGivenUp) {
          this.#hooks.log?.warn('making a database file without a thread, which takes longer', {
            error: failureText(error),
          })
        }
        throw error
      }
    }
    return {
      planned: plan(),
      cancel: () => {
        isGivenUp = true
        thread?.close()
      },
    }
  }
}

/**
 * The methods behind `put` and `del`, which every implementation of `abstract-level` has. Keys and
 * values are bytes here: there is nothing to check or encode, which costs ten times the call.
 */
interface RawBatch {
  _put(key: Uint8Array, value: Uint8Array): void
  _del(key: Uint8Array): void
}

class LevelBatch implements EngineBatch {
  readonly #batch: ReturnType<Database['batch']>
  readonly #raw: RawBatch
  readonly #manyReads: ManyReads
  readonly #hooks: EngineHooks
  readonly #obsolete: ObsoleteFiles | undefined
  #valueBytes = 0
  /** Changes so far. */
  count = 0

  constructor(
    database: Database,
    manyReads: ManyReads,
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
    // Node's batch gets the first row at once, so that it knows that it is not empty.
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
      if (sync) await syncFormerLogs(directory)
      onWritten?.(performance.now() - startedMs)
    })
    completeVoid(written, done)
  }

  discard(): void {
    void this.#batch.close()
  }
}
