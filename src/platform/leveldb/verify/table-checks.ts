import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { REPLACE_MEMBER_HINT } from '../../../base/replace-member-hint.js'
import { builtProgram } from '../../built-program.js'
import { statPath } from '../../fs/stat-path.js'
import { isTable, type TableFile } from './level-check.js'
import { createTableQueue } from './table-queue.js'
import { TableThreads } from './table-threads.js'
import { TableVerifier } from './table-verifier.js'
import { linkTables, removeLinks, uncheckedTables } from './unchecked-tables.js'

/** Up to this size, verifying on the main thread is faster than starting a worker. */
const INLINE_BYTES_MAX = 16 * 1024 * 1024
/** Above this size (0.5 s on one thread), tables are verified while the database is in use. */
const FIRST_BYTES_MAX = 512 * 1024 * 1024

export interface TableCheckOptions {
  /** The file in which version 0.2.0 recorded a corrupt table. While it exists, nothing opens. */
  readonly mark: string
  /** The workers' program. Default: the bundled one. */
  readonly program?: () => URL
  /** Default INLINE_BYTES_MAX. */
  readonly inlineBytesMax?: number
  /** Default FIRST_BYTES_MAX. */
  readonly firstBytesMax?: number
}

const DEFAULTS: Required<Omit<TableCheckOptions, 'mark'>> = {
  program: () => builtProgram('level-check-worker'),
  inlineBytesMax: INLINE_BYTES_MAX,
  firstBytesMax: FIRST_BYTES_MAX,
}

const bytesOf = (tables: readonly TableFile[]): number =>
  tables.reduce((sum, { bytes }) => sum + bytes, 0)

/**
 * Starts threads that verify a directory that will be opened soon; undefined if that is not
 * worthwhile. The directory is only read, so another process may still be using it.
 */
export function threadsAhead(
  directory: string,
  { program, inlineBytesMax, firstBytesMax } = DEFAULTS,
): TableThreads | undefined {
  const tables = tablesIn(directory)
  const bytes = bytesOf(tables)
  if (bytes <= inlineBytesMax || bytes > firstBytesMax) return undefined
  const paths = tables.map(({ path }) => path)
  return new TableThreads(program(), createTableQueue(paths, false))
}

/**
 * Verifies the content of tables, which LevelDB trusts: some corruption crashes the process, and
 * other corruption is rewritten with a valid checksum. So tables are verified before LevelDB opens
 * them. Workers start while the WAL is read (`ahead`), and the main thread joins them for the
 * remainder. Only a very large database is verified in the background while in use, with hard links
 * that preserve its tables until then (see `linkTables`).
 */
export class TableChecks {
  readonly #options: Required<TableCheckOptions>
  /** This map and the next two are keyed by database directory. */
  readonly #threads = new Map<string, TableThreads>()
  /** Threads that started before the database is opened. */
  readonly #ahead = new Map<string, TableThreads>()
  /** Background checks of databases that are in use. */
  readonly #background = new Map<string, Promise<void>>()
  #isFinished = false

  constructor(options: TableCheckOptions) {
    this.#options = { ...DEFAULTS, ...options }
  }

  /** Starts on a directory that will be opened soon, or adopts `started`: see `threadsAhead`. */
  ahead(directory: string, started?: TableThreads): void {
    const threads = started ?? threadsAhead(directory, this.#options)
    if (threads === undefined) return
    this.#threads.set(directory, threads)
    this.#ahead.set(directory, threads)
  }

  /**
   * Resolves as soon as LevelDB may open the directory with these tables. Rejects if corruption has
   * been found by then.
   */
  async begin(directory: string, tables: readonly TableFile[]): Promise<void> {
    // Without tables, the corrupt database that the marker describes is gone.
    if (tables.length === 0) rmSync(this.#options.mark, { force: true })
    else if (existsSync(this.#options.mark)) throw new Error(this.#markerMessage())
    // After startup, this process has itself just written any database that it opens.
    if (this.#isFinished) return
    const left = uncheckedTables(directory)
    const isBackground = left.length === 0 && bytesOf(tables) > this.#options.firstBytesMax
    const links = isBackground ? linkTables(directory, tables) : undefined
    if (links !== undefined) {
      const checked = this.#verify(directory, links, true).then(() => removeLinks(directory))
      // `finish` reports it, and may never be called.
      checked.catch(() => undefined)
      this.#background.set(directory, checked)
      return
    }
    const intact = new Set(await this.#ahead.get(directory)?.join())
    this.#ahead.delete(directory)
    const rest = [...left, ...tables].filter(({ path }) => !intact.has(path))
    await this.#verify(directory, rest, false)
    removeLinks(directory)
  }

  /** Rejects with the first corruption. This thread rechecks the table to describe it. */
  async #verify(directory: string, tables: readonly TableFile[], areLinks: boolean): Promise<void> {
    const isLarge = bytesOf(tables) > this.#options.inlineBytesMax
    const threads = isLarge ? this.#startThreads(directory, tables, areLinks) : undefined
    // During a background check, the main thread is busy loading the index.
    const intact = new Set(await (areLinks ? threads?.intact : threads?.join()))
    const verifier = new TableVerifier()
    for (const { path } of tables) {
      // A worker may have removed links before it failed.
      if (intact.has(path) || (areLinks && !existsSync(path))) continue
      const damage = verifier.corruptionOf(path)
      if (damage !== undefined) throw damage
    }
  }

  #startThreads(directory: string, tables: readonly TableFile[], areLinks: boolean): TableThreads {
    const paths = tables.map(({ path }) => path)
    const threads = new TableThreads(this.#options.program(), createTableQueue(paths, areLinks))
    this.#threads.set(directory, threads)
    return threads
  }

  /** The marker's message, which a crash may have truncated. */
  #markerMessage(): string {
    const text = readFileSync(this.#options.mark, 'utf8').trim() || 'store: a table is damaged'
    return text.includes(REPLACE_MEMBER_HINT) ? text : `${text}; ${REPLACE_MEMBER_HINT}`
  }

  /** Resolves when everything is verified; rejects with the corruption that was found. */
  async finish(): Promise<void> {
    this.#isFinished = true
    await Promise.all(this.#background.values())
  }

  /** Cancels the check of a database that is about to be moved or removed, along with its links. */
  async cancel(directory: string): Promise<void> {
    this.#ahead.delete(directory)
    this.#background.delete(directory)
    await this.#threads.get(directory)?.end()
    this.#threads.delete(directory)
  }

  /** Stops the checks in progress. */
  async close(): Promise<void> {
    await Promise.all([...this.#threads.values()].map((threads) => threads.end()))
  }
}

/** All tables in a directory, including obsolete ones. */
function tablesIn(directory: string): readonly TableFile[] {
  if (!existsSync(directory)) return []
  return readdirSync(directory)
    .filter(isTable)
    .flatMap((name) => {
      const path = join(directory, name)
      const found = statPath(path)
      return found?.isFile() === true ? [{ path, bytes: found.size }] : []
    })
}
