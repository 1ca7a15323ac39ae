import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'
import { builtProgram } from '../built-program.js'
import { statPath } from '../stat-path.js'
import { isTable, type TableFile } from './level-check.js'
import { createTableQueue } from './table-queue.js'
import { TableThreads } from './table-threads.js'
import { TableVerifier } from './table-verifier.js'
import { forgetLinks, leftTables, linkTables } from './unchecked-tables.js'

/** So little is verified at once: a thread would take longer to start. Bytes. */
const INLINE_BYTES_MAX = 16 * 1024 * 1024
/** More than this is verified while the store is in use already: 0.5 s on one thread. Bytes. */
const FIRST_BYTES_MAX = 512 * 1024 * 1024

export interface TableCheckOptions {
  /** File in which 0.2.0 said that a table is damaged; while it is there nothing is opened. */
  readonly mark: string
  /** The threads' program. Default: the one that the build made. */
  readonly program?: () => URL
  /** Default INLINE_BYTES_MAX. */
  readonly inlineBytesMax?: number
  /** Default FIRST_BYTES_MAX. */
  readonly firstBytesMax?: number
}

const USUAL: Required<Omit<TableCheckOptions, 'mark'>> = {
  program: () => builtProgram('level-check-worker'),
  inlineBytesMax: INLINE_BYTES_MAX,
  firstBytesMax: FIRST_BYTES_MAX,
}

const bytesOf = (tables: readonly TableFile[]): number =>
  tables.reduce((sum, { bytes }) => sum + bytes, 0)

/**
 * Threads that begin with a directory which will be opened soon; undefined where that does not pay.
 * It is only read, so another process may have it still.
 */
export function threadsAhead(
  directory: string,
  { program, inlineBytesMax, firstBytesMax } = USUAL,
): TableThreads | undefined {
  const tables = tablesIn(directory)
  const bytes = bytesOf(tables)
  if (bytes <= inlineBytesMax || bytes > firstBytesMax) return undefined
  const paths = tables.map(({ path }) => path)
  return new TableThreads(program(), createTableQueue(paths, false))
}

/**
 * Verifies the content of a store's tables, which LevelDB trusts: it ends the process over some
 * damage, and writes other damage anew with a checksum that is right. So tables are verified before
 * LevelDB opens them; threads begin with it while the log is read (`ahead`), and the main
 * thread joins them for what is left. Only a very large store is verified beside its use, and links
 * keep its tables until then (src/platform/leveldb/unchecked-tables.ts).
 */
export class TableChecks {
  readonly #options: Required<TableCheckOptions>
  /** By the directory of the store, as are the others. */
  readonly #threads = new Map<string, TableThreads>()
  /** Threads that began before the store is opened. */
  readonly #ahead = new Map<string, TableThreads>()
  /** Checks beside the use of a store. */
  readonly #beside = new Map<string, Promise<void>>()
  #isOver = false

  constructor(options: TableCheckOptions) {
    this.#options = { ...USUAL, ...options }
  }

  /** Begins with a directory that will be opened soon, unless `begun` has: see `threadsAhead`. */
  ahead(directory: string, begun?: TableThreads): void {
    const threads = begun ?? threadsAhead(directory, this.#options)
    if (threads === undefined) return
    this.#threads.set(directory, threads)
    this.#ahead.set(directory, threads)
  }

  /**
   * Resolves as soon as LevelDB may open the directory with these tables; rejects with damage that
   * is known by then.
   */
  async begin(directory: string, tables: readonly TableFile[]): Promise<void> {
    // Without tables the damaged store is gone, and the note was of that one.
    if (tables.length === 0) rmSync(this.#options.mark, { force: true })
    else if (existsSync(this.#options.mark)) throw new Error(this.#markedDamage())
    // A store that was received a moment ago was written by this process.
    if (this.#isOver) return
    const left = leftTables(directory)
    const isBeside = left.length === 0 && bytesOf(tables) > this.#options.firstBytesMax
    const links = isBeside ? linkTables(directory, tables) : undefined
    if (links !== undefined) {
      const checked = this.#verify(directory, links, true).then(() => forgetLinks(directory))
      // `finish` reports it, and may never be called.
      checked.catch(() => undefined)
      this.#beside.set(directory, checked)
      return
    }
    const sound = new Set(await this.#ahead.get(directory)?.join())
    this.#ahead.delete(directory)
    const rest = [...left, ...tables].filter(({ path }) => !sound.has(path))
    await this.#verify(directory, rest, false)
    forgetLinks(directory)
  }

  /** Rejects with the first damage, which this thread looks at again to say what it is. */
  async #verify(directory: string, tables: readonly TableFile[], areLinks: boolean): Promise<void> {
    const isMuch = bytesOf(tables) > this.#options.inlineBytesMax
    const threads = isMuch ? this.#startThreads(directory, tables, areLinks) : undefined
    // Beside the use of the store this thread has the index to read.
    const sound = new Set(await (areLinks ? threads?.sound : threads?.join()))
    const verifier = new TableVerifier()
    for (const { path } of tables) {
      // A thread that failed may have removed links before.
      if (sound.has(path) || (areLinks && !existsSync(path))) continue
      const damage = verifier.damageOf(path)
      if (damage !== undefined) throw damage
    }
  }

  #startThreads(directory: string, tables: readonly TableFile[], areLinks: boolean): TableThreads {
    const paths = tables.map(({ path }) => path)
    const threads = new TableThreads(this.#options.program(), createTableQueue(paths, areLinks))
    this.#threads.set(directory, threads)
    return threads
  }

  /** The text of the mark, of which a crash may have left only a part. */
  #markedDamage(): string {
    const text = readFileSync(this.#options.mark, 'utf8').trim() || 'store: a table is damaged'
    return text.includes(REPLACE_MEMBER_HINT) ? text : `${text}; ${REPLACE_MEMBER_HINT}`
  }

  /** Resolves when everything is verified; rejects with what was found. */
  async finish(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#beside.values())
  }

  /** Gives up the check of a store that is about to be moved or removed; its links go with it. */
  async giveUp(directory: string): Promise<void> {
    this.#ahead.delete(directory)
    this.#beside.delete(directory)
    await this.#threads.get(directory)?.end()
    this.#threads.delete(directory)
  }

  /** Stops the checks that are under way. */
  async close(): Promise<void> {
    await Promise.all([...this.#threads.values()].map((threads) => threads.end()))
  }
}

/** All tables that lie in a directory, also those that the store does not need any more. */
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
