import { linkSync, mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import type { RetentionPolicy } from '../../fs/copy-grace-period.js'
import { statPath } from '../../fs/stat-path.js'
import { setTimeout } from '../../timers.js'
import { type OpenIterator, openIterator } from '../binding/level-iterator.js'
import { type FilesOfLevel, tablesIn } from '../frozen/frozen-files.js'
import { attempt, LINK_SUFFIX, maybeCreateLogPlaceholder } from './log-placeholder.js'

/** Names of the files that LevelDB deletes while it runs. */
export const LOG_OR_TABLE = /^\d+\.(?:log|ldb)$/

/** A log of this size is worth a thread that waits for its deletion. */
const WATCHED_BYTES_MIN = 4 * 1024 * 1024
/** Poll interval while flushes and compactions are likely, ms. */
const BUSY_POLL_MS = 5
/** They count as likely for BUSY_MS after each BUSY_BYTES that were written. */
const BUSY_BYTES = 1024 * 1024
const BUSY_MS = 1000
/** Poll interval of an otherwise idle database that retains files, ms. */
const IDLE_POLL_MS = 1000
/** Iterators that may be open to pin tables. */
const PINS_MAX = 256
/** Disk space of a placeholder. */
const PLACEHOLDER_BYTES = 4096

export interface ObsoleteFilesOptions {
  readonly policy: Pick<RetentionPolicy, 'shouldRetain' | 'listingCount'>
  /** A pin also keeps its memtable in memory: this is the limit of pinned memtables. */
  readonly memtablesMax: number
  /** The program of the thread that watches logs. Without it, their names are absent for longer. */
  readonly program?: URL | undefined
}

/**
 * Keeps the names in a LevelDB directory in place while a copy may be in progress. LevelDB has no
 * option for that, so:
 *
 * - Tables are pinned with an open iterator; LevelDB deletes no table that an iterator may need.
 * - A log cannot be pinned. It gets a second link, and when LevelDB has deleted it, a directory
 *   takes its name and holds the link: `000003.log/000003.log`. LevelDB would delete a file of that
 *   name again, but cannot unlink a directory. The name is absent for a moment in between.
 * - A table that was obsolete before it could be pinned gets an empty directory.
 *
 * `repairCopy` turns the placeholders back into files. Every step is best effort: a failure can
 * only fail a copy.
 */
export class ObsoleteFiles {
  readonly #database: FilesOfLevel
  readonly #options: ObsoleteFilesOptions
  /** Makes LevelDB delete the tables that no iterator needs any more. */
  readonly #collectGarbage: () => Promise<void>
  #pins: OpenIterator[] = []
  /** The logs whose memtables are pinned. */
  readonly #pinnedLogs = new Set<string>()
  /** `policy.listingCount` at the first pin. */
  #firstListing = 0
  /** LevelDB's list of tables at the last poll. */
  #version = ''
  /** Logs and tables at the last poll. */
  #files = new Set<string>()
  /** Tables that were live since the first pin. */
  #seenTables = new Set<string>()
  /** The same for the previous retention period, which a limit may have ended during a copy. */
  #releasedTables = new Set<string>()
  /** Logs that have a second link. */
  readonly #linkedLogs = new Set<string>()
  /** Placeholders of tables. */
  readonly #placeholders = new Set<string>()
  #watcher: Worker | undefined
  #placeholderBytes = 0
  #tableBytes = 0
  #writtenBytes = 0
  #busyUntilMs = 0
  #suspensions = 0
  #timer: NodeJS.Timeout | undefined

  constructor(
    database: FilesOfLevel,
    options: ObsoleteFilesOptions,
    collectGarbage: () => Promise<void>,
  ) {
    this.#database = database
    this.#options = options
    this.#collectGarbage = collectGarbage
  }

  /** Call it before a write of this size, which may start a flush. Usual cost: one `stat`. */
  beforeWrite(bytes: number): void {
    this.#writtenBytes += bytes
    if (this.#writtenBytes >= BUSY_BYTES) this.beforeFlush()
    else this.poll()
  }

  /** Call it before a forced flush of the memtable. */
  beforeFlush(): void {
    this.#writtenBytes = 0
    this.#busyUntilMs = performance.now() + BUSY_MS
    this.poll()
  }

  /** Retains or releases files, as the policy says. */
  poll(): void {
    if (this.#suspensions > 0) return
    if (this.#database.status !== 'open') {
      void this.suspend()
      return
    }
    const { policy } = this.#options
    const isRetaining = policy.shouldRetain(this.#placeholderBytes + this.#tableBytes)
    // The oldest pins serve a long copy best. They are released only for a later copy.
    const isSuperseded = this.#isPinLimitReached && policy.listingCount !== this.#firstListing
    if (!isRetaining || isSuperseded) void this.#release()
    if (isRetaining) this.#retain()
    clearTimeout(this.#timer)
    const isBusy = performance.now() < this.#busyUntilMs
    if (!isRetaining && !isBusy) return
    this.#timer = setTimeout(() => this.poll(), isBusy ? BUSY_POLL_MS : IDLE_POLL_MS).unref()
  }

  /** Releases all files, and retains none until `resume`. */
  suspend(): Promise<void> {
    this.#suspensions++
    clearTimeout(this.#timer)
    return this.#release()
  }

  resume(): void {
    this.#suspensions--
  }

  get #isPinLimitReached(): boolean {
    return this.#pins.length >= PINS_MAX || this.#pinnedLogs.size >= this.#options.memtablesMax
  }

  #retain(): void {
    const names = this.#list()
    if (names === undefined) return
    const files = new Set(names)
    for (const name of this.#files) {
      if (files.has(name)) continue
      // A copy may need a table that was live: it must fail rather than get a placeholder.
      const wasLive = this.#seenTables.delete(name) || this.#releasedTables.has(name)
      if (!wasLive) this.#createPlaceholder(name)
    }
    this.#files = files
    const logs = names.filter((name) => name.endsWith('.log'))
    for (const name of logs) this.#link(name)
    this.#pinTables(logs)
    this.#maybeStartWatcher(logs)
  }

  #list(): readonly string[] | undefined {
    try {
      return readdirSync(this.#database.location, { withFileTypes: true })
        .filter((entry) => LOG_OR_TABLE.test(entry.name) && !entry.isDirectory())
        .map(({ name }) => name)
    } catch {
      return undefined
    }
  }

  #pinTables(logs: readonly string[]): void {
    const version = this.#database.getProperty('leveldb.sstables')
    if (version === this.#version && this.#pins.length > 0) return
    this.#version = version
    if (this.#pins.length === 0) this.#firstListing = this.#options.policy.listingCount
    if (!this.#isPinLimitReached) {
      this.#pins.push(openIterator(this.#database))
      for (const name of logs) this.#pinnedLogs.add(name)
    }
    const live = new Set(tablesIn(version).flat())
    const obsolete = [...this.#seenTables].filter((name) => !live.has(name))
    for (const name of live) this.#seenTables.add(name)
    this.#tableBytes = obsolete.reduce((sum, name) => sum + this.#sizeOf(name), 0)
  }

  #link(log: string): void {
    if (this.#linkedLogs.has(log)) return
    this.#linkedLogs.add(log)
    attempt(() => linkSync(this.#path(log), this.#path(`${log}${LINK_SUFFIX}`)))
    this.#watcher?.postMessage(this.#path(log))
  }

  #maybeStartWatcher(logs: readonly string[]): void {
    const { program } = this.#options
    if (this.#watcher !== undefined || program === undefined) return
    if (logs.every((log) => this.#sizeOf(log) < WATCHED_BYTES_MIN)) return
    attempt(() => {
      // When the thread fails, `poll` creates the placeholders.
      this.#watcher = new Worker(program).on('error', () => undefined)
      this.#watcher.unref()
      for (const log of logs) this.#watcher.postMessage(this.#path(log))
    })
  }

  #createPlaceholder(name: string): void {
    if (this.#linkedLogs.has(name)) maybeCreateLogPlaceholder(this.#path(name))
    else {
      attempt(() => mkdirSync(this.#path(name), { mode: 0o700 }))
      this.#placeholders.add(name)
    }
    this.#placeholderBytes += PLACEHOLDER_BYTES + this.#sizeOf(`${name}${LINK_SUFFIX}`)
  }

  async #release(): Promise<void> {
    const [pins, watcher, hasObsoleteTables] = [this.#pins, this.#watcher, this.#tableBytes > 0]
    if (pins.length === 0) return
    // Links first: without its link the thread leaves no placeholder.
    for (const log of this.#linkedLogs) attempt(() => rmSync(this.#path(`${log}${LINK_SUFFIX}`)))
    for (const name of [...this.#linkedLogs, ...this.#placeholders]) {
      const path = this.#path(name)
      if (statPath(path)?.isDirectory() === true) attempt(() => rmSync(path, { recursive: true }))
    }
    for (const set of [this.#linkedLogs, this.#placeholders, this.#files, this.#pinnedLogs])
      set.clear()
    this.#watcher = undefined
    this.#releasedTables = this.#seenTables
    this.#seenTables = new Set()
    this.#pins = []
    this.#placeholderBytes = 0
    this.#tableBytes = 0
    await Promise.allSettled([...pins.map((pin) => pin.close()), watcher?.terminate()])
    // A database that fails here fails the next write too, which reports it.
    if (hasObsoleteTables) await this.#collectGarbage().catch(() => undefined)
  }

  #sizeOf(name: string): number {
    return statPath(this.#path(name))?.size ?? 0
  }

  #path(name: string): string {
    return join(this.#database.location, name)
  }
}
