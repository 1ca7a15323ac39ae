import { linkSync, mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { RetentionPolicy } from '../../fs/retention-policy.js'
import { statPath } from '../../fs/stat-path.js'
import { setTimeout } from '../../timers.js'
import { type OpenIterator, openIterator } from '../binding/level-iterator.js'
import { type FilesOfLevel, tablesIn } from '../binding/table-list.js'

/** Names of the files that LevelDB deletes while it runs. */
export const LOG_OR_TABLE = /^\d+\.(?:log|ldb)$/
/** Suffix of the second link to a LevelDB log. */
export const LINK_SUFFIX = '.link'

/** Poll interval while LevelDB flushes a memtable, after which it deletes a log, ms. */
const FLUSH_POLL_MS = 2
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
}

/**
 * Keeps the names in a backend's directory in place while a copy may be in progress:
 *
 * - A merged segment is removed later.
 * - Tables are pinned with an open iterator; LevelDB deletes no table that an iterator may need.
 * - A log cannot be pinned. It gets a second link, and when LevelDB has deleted it, a directory
 *   takes its name and holds the link: `000003.log/000003.log`. LevelDB would delete a file of that
 *   name again, but cannot unlink a directory. The name is absent for a moment in between.
 * - A table that was obsolete before it could be pinned gets an empty directory.
 *
 * Recovery turns the placeholders back into files. Every step is best effort: a failure can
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
  /** Placeholders of logs and tables. */
  readonly #placeholders = new Set<string>()
  /** For each retained segment, the function that removes its file. */
  readonly #segmentRemovals: (() => void)[] = []
  #segmentBytes = 0
  #placeholderBytes = 0
  #tableBytes = 0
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

  /** Calls `remove` for an obsolete segment file of this size, now or when no copy can need it. */
  removeSegment(bytes: number, remove: () => void): void {
    if (this.#suspensions > 0) {
      remove()
      return
    }
    this.#segmentRemovals.push(remove)
    this.#segmentBytes += bytes
    this.poll()
  }

  /**
   * Retains or releases files, as the policy says. Call it before and after anything that may flush
   * the memtable. Usual cost: one `stat`.
   */
  poll(): void {
    if (this.#suspensions > 0) return
    if (this.#database.status !== 'open') {
      void this.suspend()
      return
    }
    const { policy } = this.#options
    const bytes = this.#segmentBytes + this.#placeholderBytes + this.#tableBytes
    const isRetaining = policy.shouldRetain(bytes)
    // The oldest pins serve a long copy best. They are released only for a later copy.
    const isSuperseded = this.#isPinLimitReached && policy.listingCount !== this.#firstListing
    if (!isRetaining || isSuperseded) void this.#release()
    clearTimeout(this.#timer)
    if (!isRetaining) return
    this.#retain()
    const isFlushing = [...this.#files].filter(isLog).length > 1
    this.#timer = setTimeout(() => this.poll(), isFlushing ? FLUSH_POLL_MS : IDLE_POLL_MS).unref()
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
    const logs = names.filter(isLog)
    for (const name of logs) this.#link(name)
    this.#pinTables(logs)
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
    const live = new Set(tablesIn(version))
    const obsolete = [...this.#seenTables].filter((name) => !live.has(name))
    for (const name of live) this.#seenTables.add(name)
    this.#tableBytes = obsolete.reduce((sum, name) => sum + this.#sizeOf(name), 0)
  }

  #link(log: string): void {
    if (this.#linkedLogs.has(log)) return
    this.#linkedLogs.add(log)
    attempt(() => linkSync(this.#path(log), this.#path(`${log}${LINK_SUFFIX}`)))
  }

  #createPlaceholder(name: string): void {
    const path = this.#path(name)
    attempt(() => {
      mkdirSync(path, { mode: 0o700 })
      this.#placeholders.add(name)
      if (!this.#linkedLogs.has(name)) return
      try {
        linkSync(`${path}${LINK_SUFFIX}`, join(path, name))
      } catch {
        // A copy needs the log's content: it must fail rather than get an empty placeholder.
        rmSync(path, { recursive: true })
      }
    })
    this.#placeholderBytes += PLACEHOLDER_BYTES + this.#sizeOf(`${name}${LINK_SUFFIX}`)
  }

  async #release(): Promise<void> {
    for (const remove of this.#segmentRemovals.splice(0)) remove()
    this.#segmentBytes = 0
    const [pins, hasObsoleteTables] = [this.#pins, this.#tableBytes > 0]
    if (pins.length === 0) return
    for (const log of this.#linkedLogs) attempt(() => rmSync(this.#path(`${log}${LINK_SUFFIX}`)))
    for (const name of this.#placeholders)
      attempt(() => rmSync(this.#path(name), { recursive: true }))
    for (const set of [this.#linkedLogs, this.#placeholders, this.#files, this.#pinnedLogs])
      set.clear()
    this.#releasedTables = this.#seenTables
    this.#seenTables = new Set()
    this.#pins = []
    this.#placeholderBytes = 0
    this.#tableBytes = 0
    await Promise.allSettled(pins.map((pin) => pin.close()))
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

const isLog = (name: string): boolean => name.endsWith('.log')

/** Runs a step whose failure can only fail a copy: the disk is full, or has no hard links. */
function attempt(step: () => void): void {
  try {
    step()
  } catch {
    // The member itself does not depend on it.
  }
}
