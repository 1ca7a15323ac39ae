import { statfsSync } from 'node:fs'
import { mkdir, open, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { failureText } from '../../base/failure-text.js'
import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'
import type {
  Completion,
  CompletionWith,
  EngineEntry,
  KeyValueEngine,
  KeyValueEngines,
} from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import { LIVE } from '../../store/backend/engine-names.js'
import { builtProgram } from '../built-program.js'
import type { RetentionPolicy } from '../fs/copy-grace-period.js'
import { nodeDisk } from '../fs/disk.js'
import { SegmentDirectory, type SegmentDirectoryOptions } from '../fs/segment-directory.js'
import { complete, completeVoid } from './binding/completions.js'
import { type ImportSource, ImportThread } from './import/import-thread.js'
import { buildLevel } from './import/level-builder.js'
import { LevelEngine, type OnWritten } from './level-database.js'
import { overheadOf } from './level-overhead.js'
import { repairCopy } from './live-copy/copy-repair.js'
import { checkLevelDirectory } from './verify/level-check.js'
import { rewriteKeys } from './verify/split-keys.js'
import { TableChecks } from './verify/table-checks.js'
import type { TableThreads } from './verify/table-threads.js'

type Database = Level<Uint8Array, Uint8Array>

const OPEN_OPTIONS = {
  keyEncoding: 'view',
  valueEncoding: 'view',
  // The database size must reflect the stored bytes, as in etcd. Quotas are tested with zeros.
  compression: false,
  cacheSize: 16 * 1024 * 1024,
  writeBufferSize: 8 * 1024 * 1024,
  maxFileSize: 8 * 1024 * 1024,
  maxOpenFiles: 256,
} as const

/** Importing a smaller file takes less time than starting a thread. */
const THREAD_BYTES_MIN = 16 * 1024 * 1024

/** Limit of memtables pinned for a live copy: the default, and the limit with little memory. */
const PINNED_MEMTABLES_MAX = 8
const PINNED_MEMTABLES_MAX_SMALL = 3

/** A marker file that describes a corruption. No database is opened while it exists. */
const CORRUPTION_MARKER = 'leveldb.damaged'

/** LevelDB's memory budget. At times it holds two write buffers. */
export interface EngineMemory {
  readonly cacheBytes: number
  readonly writeBufferBytes: number
}

/** LevelDB directories below one parent. */
export class LevelEngines implements KeyValueEngines {
  readonly #parent: string
  readonly #log: Log | undefined
  readonly #checks: TableChecks
  readonly #onWritten: OnWritten | undefined
  readonly #memory: EngineMemory | undefined
  readonly #retention: RetentionPolicy | undefined
  readonly #segments: SegmentDirectoryOptions
  readonly #openNames = new Set<string>()
  /** Settles when the last queued directory change has finished. */
  #changed: Promise<unknown> = Promise.resolve()
  readonly #opened = new Map<Database, SegmentDirectory>()
  /** The current or most recent import thread. */
  #thread: ImportThread | undefined
  /** Databases that were just written and synced, and need no verification. */
  readonly #justBuilt = new Set<string>()
  #isClosed = false

  /**
   * The parent is created when it is missing. Repairs are reported to `log`. `retention` delays the
   * deletion of the live engine's obsolete files.
   */
  constructor(
    parent: string,
    log?: Log,
    onWritten?: OnWritten,
    memory?: EngineMemory,
    retention?: RetentionPolicy,
    segments: SegmentDirectoryOptions = {},
  ) {
    this.#segments = segments
    this.#retention = retention
    this.#parent = parent
    this.#memory = memory
    this.#onWritten = onWritten
    this.#log = log
    this.#checks = new TableChecks({
      mark: join(parent, CORRUPTION_MARKER),
      // A thread needs as much memory as a small database.
      ...(memory && { inlineBytesMax: Number.POSITIVE_INFINITY }),
    })
  }

  /**
   * Starts verifying an engine that will be opened soon, or adopts threads that have already
   * started. The directory is only read.
   */
  verifyAhead(name: string, started?: TableThreads): void {
    this.#checks.ahead(join(this.#parent, name), started)
  }

  /** Resolves when all engines opened so far are verified; rejects if one is corrupt. */
  verified(): Promise<void> {
    return this.#checks.finish()
  }

  /** Closes the engines that are still open, as they are, and opens no more. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all([this.#checks.close(), this.#thread?.end()])
    const closing = [...this.#opened].map(([database, files]) =>
      files.close().then(() => database.close()),
    )
    await Promise.all(closing)
  }

  freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.#parent)
    return bavail * bsize
  }

  open(name: string, done: CompletionWith<KeyValueEngine | undefined>): void {
    const opened = this.#change(name, () => this.#open(name))
    complete<KeyValueEngine | undefined>(opened, done, undefined)
  }

  /**
   * Creates the named engine from entries in key order, without opening it: see `buildLevel`. The
   * engine must not exist.
   */
  build(name: string, entries: Iterable<EngineEntry>): Promise<number> {
    return this.#change(name, async () => {
      const directory = join(this.#parent, name)
      await mkdir(directory, { recursive: true, mode: 0o700 })
      return buildLevel(directory, this.#whileOpen(entries))
    })
  }

  /**
   * Imports an etcd database file as the named engine, on a worker thread, without opening it. The
   * engine must not exist. Returns undefined if a thread is not worthwhile. Rejects on any failure;
   * falling back to `build` then gives the precise error.
   */
  buildInThread(name: string, file: ImportSource): Promise<number> | undefined {
    // A thread needs as much memory as a small database.
    if (this.#memory !== undefined || file.bytes < THREAD_BYTES_MIN) return undefined
    return this.#change(name, async () => {
      const directory = join(this.#parent, name)
      await mkdir(directory, { recursive: true, mode: 0o700 })
      if (this.#isClosed) throw new Error('store: closed')
      const thread = new ImportThread(directory, file)
      this.#thread = thread
      const count = await thread.built
        .finally(() => thread.end())
        .catch((error) => {
          if (!this.#isClosed) {
            this.#log?.warn('database import thread failed; using the slower main thread', {
              path: file.path,
              error: failureText(error),
            })
          }
          throw error
        })
      this.#justBuilt.add(name)
      return count
    })
  }

  list(done: CompletionWith<readonly string[]>): void {
    const names = mkdir(this.#parent, { recursive: true, mode: 0o700 }).then(async () => {
      const entries = await readdir(this.#parent, { withFileTypes: true })
      return entries
        .filter((entry) => entry.isDirectory())
        .map((entry) => entry.name)
        .sort()
    })
    complete<readonly string[]>(names, done, [])
  }

  rename(from: string, to: string, done: Completion): void {
    const moved = this.#change(from, async () => {
      await this.#checks.cancel(join(this.#parent, from))
      await rename(join(this.#parent, from), join(this.#parent, to))
      await this.#sync()
      if (this.#justBuilt.delete(from)) this.#justBuilt.add(to)
    })
    completeVoid(moved, done)
  }

  destroy(name: string, done: Completion): void {
    const removed = this.#change(name, async () => {
      this.#justBuilt.delete(name)
      await this.#checks.cancel(join(this.#parent, name))
      await rm(join(this.#parent, name), { recursive: true, force: true })
      await this.#sync()
    })
    completeVoid(removed, done)
  }

  /**
   * Serializes directory changes: two snapshots that arrive at once use the same name. Rejects a
   * change to an open engine, because LevelDB would keep writing to deleted files.
   */
  #change<T>(name: string, change: () => Promise<T>): Promise<T> {
    const changed = this.#changed.then(() => {
      if (this.#openNames.has(name)) throw new Error(`store: ${name} is open already`)
      return change()
    })
    this.#changed = changed.catch(() => undefined)
    return changed
  }

  async #open(name: string): Promise<KeyValueEngine> {
    await mkdir(this.#parent, { recursive: true, mode: 0o700 })
    const directory = join(this.#parent, name)
    await repairCopy(directory, this.#log)
    const checked = checkLevelDirectory(nodeDisk, directory, this.#log)
    await this.#checks.begin(directory, this.#justBuilt.delete(name) ? [] : checked.tables)
    if (this.#isClosed) throw new Error('store: closed')
    const database = new Level<Uint8Array, Uint8Array>(directory, {
      ...OPEN_OPTIONS,
      ...(this.#memory && {
        cacheSize: this.#memory.cacheBytes,
        writeBufferSize: this.#memory.writeBufferBytes,
      }),
    })
    const segmentFiles = new SegmentDirectory(directory, this.#segments)
    this.#opened.set(database, segmentFiles)
    database.once('closed', () => this.#opened.delete(database))
    try {
      await database.open()
    } catch (error) {
      // The cause has LevelDB's own message and the file name.
      const cause = error instanceof Error ? (error.cause ?? error) : error
      const why = failureText(cause)
      const hint = why.startsWith('Corruption') ? `; ${REPLACE_MEMBER_HINT}` : ''
      throw new Error(`store: cannot open ${directory}: ${why}${hint}`, { cause: error })
    }
    await rewriteKeys(database, checked.splitKeys)
    const overheadBytes = await overheadOf(directory)
    this.#openNames.add(name)
    const onClosed = (): unknown => this.#openNames.delete(name)
    const policy = name === LIVE ? this.#retention : undefined
    const memtablesMax = this.#memory ? PINNED_MEMTABLES_MAX_SMALL : PINNED_MEMTABLES_MAX
    return new LevelEngine(database, {
      retention: policy && {
        policy,
        memtablesMax,
        program: this.#memory === undefined ? builtProgram('log-watch-worker') : undefined,
      },
      directory,
      segmentFiles,
      overheadBytes,
      onWritten: this.#onWritten,
      onClosed,
      wasCut: checked.wasCut,
    })
  }

  /** Yields the entries, and throws once the engines are closed. */
  *#whileOpen(entries: Iterable<EngineEntry>): Generator<EngineEntry> {
    for (const entry of entries) {
      if (this.#isClosed) throw new Error('store: closed')
      yield entry
    }
  }

  /** Renames are durable once the directory is. */
  async #sync(): Promise<void> {
    const directory = await open(this.#parent, 'r').catch((thrown: unknown) => {
      if ((thrown as { code?: unknown }).code === 'ENOENT') return undefined
      throw thrown
    })
    try {
      await directory?.sync()
    } finally {
      await directory?.close()
    }
  }
}
