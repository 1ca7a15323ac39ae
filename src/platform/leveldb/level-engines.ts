import { existsSync } from 'node:fs'
import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { isError } from '../../base/any-realm.js'
import { failureText } from '../../base/failure-text.js'
import type {
  Completion,
  CompletionWith,
  KeyValueEngine,
  KeyValueEngines,
} from '../../ports/key-value-engine.js'
import { LIVE, RECEIVING } from '../../store/backend/engine-names.js'
import { UnreadableStore } from '../../store/backend/unreadable-store.js'
import { nodeDisk } from '../fs/disk.js'
import type { RetentionPolicy } from '../fs/retention-policy.js'
import { SegmentDirectory, type SegmentDirectoryOptions } from '../fs/segment-directory.js'
import { syncDirectory } from '../fs/sync-directory.js'
import { complete, completeVoid } from './binding/completions.js'
import { LevelEngine, type OnWritten } from './level-engine.js'
import { overheadOf } from './level-overhead.js'
import { currentManifest } from './verify/level-check.js'
import { rewriteKeys, splitKeysOf } from './verify/split-keys.js'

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

/** Limit of memtables pinned for a live copy: the default, and the limit with little memory. */
const PINNED_MEMTABLES_MAX = 8
const PINNED_MEMTABLES_MAX_SMALL = 3

/** LevelDB's error if another process has its lock, on Unix and on Windows. */
const LOCK_HELD = /LOCK: Resource temporarily unavailable|IO error: LockFile /

/** LevelDB's memory budget. At times it holds two write buffers. */
interface EngineMemory {
  readonly cacheBytes: number
  readonly writeBufferBytes: number
}

/**
 * LevelDB directories below one parent. Opening one changes its files and trusts them, so a
 * directory that another process wrote must go through recovery first.
 */
export class LevelEngines implements KeyValueEngines {
  readonly #parent: string
  readonly #onWritten: OnWritten | undefined
  readonly #memory: EngineMemory | undefined
  readonly #retention: RetentionPolicy | undefined
  readonly #segments: SegmentDirectoryOptions
  readonly #openNames = new Set<string>()
  /** Settles when the last queued directory change has finished. */
  #changed: Promise<unknown> = Promise.resolve()
  readonly #opened = new Map<Database, SegmentDirectory>()
  #isClosed = false

  /**
   * The parent is created when it is missing. `retention` delays the deletion of the live engine's
   * obsolete files.
   */
  constructor(
    parent: string,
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
  }

  /** Closes the engines that are still open, as they are, and opens no more. */
  async close(): Promise<void> {
    this.#isClosed = true
    const closing = [...this.#opened].map(([database, files]) =>
      files.close().then(() => database.close()),
    )
    await Promise.all(closing)
  }

  freeBytes(): number {
    return nodeDisk.usage(this.#parent).freeBytes
  }

  open(name: string, done: CompletionWith<KeyValueEngine | undefined>): void {
    const opened = this.#change(name, () => this.#open(name))
    complete<KeyValueEngine | undefined>(opened, done, undefined)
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
      await rename(join(this.#parent, from), join(this.#parent, to))
      await this.#sync()
    })
    completeVoid(moved, done)
  }

  destroy(name: string, done: Completion): void {
    const removed = this.#change(name, async () => {
      if (name === RECEIVING) await assertNotBeingBuilt(join(this.#parent, name))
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
    const isNew = !existsSync(join(directory, 'CURRENT'))
    const splitKeys = isNew ? [] : splitKeysOf(currentManifest(nodeDisk, directory).manifest)
    const segmentFiles = new SegmentDirectory(directory, this.#segments)
    this.#assertNotClosed()
    const database = new Level<Uint8Array, Uint8Array>(directory, {
      ...OPEN_OPTIONS,
      ...(this.#memory && {
        cacheSize: this.#memory.cacheBytes,
        writeBufferSize: this.#memory.writeBufferBytes,
      }),
    })
    this.#opened.set(database, segmentFiles)
    database.once('closed', () => this.#opened.delete(database))
    try {
      await database.open()
    } catch (error) {
      // The cause has LevelDB's own message and the file name.
      const cause = isError(error) ? (error.cause ?? error) : error
      if ((cause as { code?: unknown }).code === 'LEVEL_CORRUPTION')
        throw new UnreadableStore(directory, cause)
      throw new Error(`store: cannot open ${directory}: ${failureText(cause)}`, { cause: error })
    }
    await rewriteKeys(database, splitKeys)
    const overheadBytes = await overheadOf(directory)
    this.#openNames.add(name)
    const onClosed = (): unknown => this.#openNames.delete(name)
    const policy = name === LIVE ? this.#retention : undefined
    const memtablesMax = this.#memory ? PINNED_MEMTABLES_MAX_SMALL : PINNED_MEMTABLES_MAX
    return new LevelEngine(database, {
      retention: policy && { policy, memtablesMax },
      directory,
      segmentFiles,
      overheadBytes,
      onWritten: this.#onWritten,
      onClosed,
    })
  }

  #assertNotClosed(): void {
    if (this.#isClosed) throw new Error('store: closed')
  }

  /** Renames are durable once the directory is. */
  async #sync(): Promise<void> {
    await syncDirectory(this.#parent).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error
    })
  }
}

/**
 * Rejects if another process has the database open. A server and `etcdutl` both remove an
 * unfinished engine before they lock the live one. If they removed the other's files, the other
 * would install an incomplete backend.
 */
async function assertNotBeingBuilt(directory: string): Promise<void> {
  if (!existsSync(join(directory, 'LOCK'))) return
  // LevelDB takes its lock before it checks these options, one of which always fails.
  const probe = new Level(directory, { createIfMissing: false, errorIfExists: true })
  const why = await probe.open().catch((error: Error) => failureText(error.cause ?? error))
  if (LOCK_HELD.test(why ?? '')) {
    throw new Error(`store: another process is writing ${directory}: ${why}`)
  }
}
