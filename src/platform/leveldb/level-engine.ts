import type {
  Completion,
  CompletionWith,
  EngineBatch,
  EngineIterator,
  EngineRange,
  EngineSnapshot,
  KeyValueEngine,
} from '../../ports/key-value-engine.js'
import { UNUSED_RANGE } from '../../store/backend/buckets.js'
import type { SegmentDirectory } from '../fs/segment-directory.js'
import { complete, completeVoid } from './binding/completions.js'
import { FrozenLevel } from './binding/frozen-level.js'
import { type Database, LevelIterator } from './binding/level-iterator.js'
import type { FilesOfLevel } from './binding/table-list.js'
import { ObsoleteFiles, type ObsoleteFilesOptions } from './live-copy/obsolete-files.js'
import { syncOlderLogs } from './older-logs.js'
import { TableVerifier } from './verify/table-verifier.js'

/** Methods that only `level`'s Node.js class has. Its typings also cover browsers. */
interface NativeDatabase extends FilesOfLevel {
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>
}

/** Called with how long LevelDB took to write a batch, ms. */
export type OnWritten = (tookMs: number) => void

interface EngineHooks {
  readonly directory: string
  readonly segmentFiles: SegmentDirectory
  readonly overheadBytes: number
  readonly onWritten: OnWritten | undefined
  readonly onClosed: () => unknown
  /** Undefined = obsolete files are deleted at once. */
  readonly retention?: ObsoleteFilesOptions | undefined
}

/** One open LevelDB database. */
export class LevelEngine implements KeyValueEngine {
  readonly segmentFiles: SegmentDirectory
  readonly overheadBytes: number
  readonly #database: Database
  readonly #native: NativeDatabase
  readonly #hooks: EngineHooks
  readonly #obsolete: ObsoleteFiles | undefined
  readonly #verifier: TableVerifier

  constructor(database: Database, hooks: EngineHooks) {
    this.segmentFiles = hooks.segmentFiles
    this.overheadBytes = hooks.overheadBytes
    this.#database = database
    this.#native = database as unknown as NativeDatabase
    this.#hooks = hooks
    this.#verifier = new TableVerifier(this.#native)
    // LevelDB deletes obsolete files after each flush, and flushes before any manual compaction.
    this.#obsolete =
      hooks.retention &&
      new ObsoleteFiles(this.#native, hooks.retention, () => this.#compact(UNUSED_RANGE))
    this.segmentFiles.retention = this.#obsolete
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#database.getSync(key)
  }

  batch(): EngineBatch {
    return new LevelBatch(this.#database, this.#hooks, this.#verifier, this.#obsolete)
  }

  iterator(range: EngineRange, { snapshot }: { snapshot?: EngineSnapshot } = {}): EngineIterator {
    if (snapshot instanceof FrozenLevel) return snapshot.iterator(range)
    return new LevelIterator(this.#database, range)
  }

  snapshot(): EngineSnapshot {
    const tables = this.#verifier.tables()
    return new FrozenLevel(this.#database, () => this.#verifier.verify(tables))
  }

  verify(done: Completion): void {
    completeVoid(this.#verifier.verify(), done)
  }

  approximateSize(range: EngineRange, done: CompletionWith<number>): void {
    complete(this.#native.approximateSize(range.start, range.end), done, 0)
  }

  compactRange(range: EngineRange, done: Completion): void {
    const obsolete = this.#obsolete
    if (obsolete === undefined || range === UNUSED_RANGE) {
      obsolete?.poll()
      completeVoid(
        this.#compact(range).finally(() => obsolete?.poll()),
        done,
      )
      return
    }
    // The purpose of a defragmentation is to free disk space, so it retains nothing.
    const compacted = obsolete.suspend().then(() => this.#compact(range))
    completeVoid(
      compacted.finally(() => obsolete.resume()),
      done,
    )
  }

  async #compact(range: EngineRange): Promise<void> {
    if (range !== UNUSED_RANGE) await this.#verifier.verify()
    else if (this.#verifier.corruption !== undefined) throw this.#verifier.corruption
    await this.#native.compactRange(range.start, range.end)
  }

  close(done: Completion): void {
    // Wait for the files: another backend may reuse the directory and its file names.
    const ended = Promise.all([this.#obsolete?.suspend(), this.segmentFiles.close()])
    completeVoid(ended.then(() => this.#database.close()).then(this.#hooks.onClosed), done)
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
  readonly #hooks: EngineHooks
  readonly #obsolete: ObsoleteFiles | undefined
  readonly #verifier: TableVerifier
  #bytes = 0
  /** Changes so far. */
  count = 0

  constructor(
    database: Database,
    hooks: EngineHooks,
    verifier: TableVerifier,
    obsolete?: ObsoleteFiles,
  ) {
    this.#verifier = verifier
    this.#obsolete = obsolete
    this.#batch = database.batch()
    this.#raw = this.#batch as unknown as RawBatch
    this.#hooks = hooks
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#bytes += key.length + value.length
    // The first change goes through the public API, so that the batch knows it is not empty.
    if (this.count++ === 0) this.#batch.put(key, value)
    else this.#raw._put(key, value)
  }

  delete(key: Uint8Array): void {
    this.#bytes += key.length
    if (this.count++ === 0) this.#batch.del(key)
    else this.#raw._del(key)
  }

  write(options: { readonly sync: boolean }, done: Completion): void {
    const { corruption } = this.#verifier
    if (corruption !== undefined) {
      this.discard()
      completeVoid(Promise.reject(corruption), done)
      return
    }
    this.#verifier.onWritten(this.#bytes)
    const { sync } = options
    const { directory, onWritten } = this.#hooks
    const startedMs = performance.now()
    this.#obsolete?.poll()
    const written = this.#batch.write({ sync }).then(async () => {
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
