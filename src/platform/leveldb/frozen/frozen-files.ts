import { closeSync, fstatSync, openSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { type Database, openIterator } from '../binding/level-iterator.js'

/** The members of `level`'s Node.js class that are needed to find its files. */
export interface FilesOfLevel extends Database {
  readonly location: string
  getProperty(name: string): string
}

/** The files that make up a LevelDB database at one point in time, for a thread to read. */
export interface FrozenFiles {
  readonly directory: string
  /**
   * Table names. The tables of one list are in key order. If a key is in several lists, the first
   * list has its newest entry.
   */
  readonly tables: readonly (readonly string[])[]
  /**
   * Open logs, oldest first, with the data that is in no table yet. They may grow beyond `bytes`.
   */
  readonly logs: readonly { readonly file: number; readonly bytes: number }[]
}

/** LevelDB writes one log, and keeps the previous one until it is flushed to a table. */
const LIVE_LOGS_MAX = 2
const LEVEL = /^--- level (\d+) ---$/
const TABLE = /^ (\d+):\d+\[/

/**
 * Pins the current files of a database. No write may be in flight. Until `close`, an iterator keeps
 * LevelDB from deleting the tables, and open descriptors keep deleted logs readable.
 */
export function freezeFiles(database: FilesOfLevel): FrozenFiles & { close(): void } {
  const directory = database.location
  const logs = openLogs(directory)
  const tablesNow = (): string => database.getProperty('leveldb.sstables')
  // A compaction may finish between any two of these calls.
  let listed = tablesNow()
  let iterator = openIterator(database)
  for (let again = tablesNow(); again !== listed; again = tablesNow()) {
    void iterator.close()
    listed = again
    iterator = openIterator(database)
  }
  return {
    directory,
    tables: tablesIn(listed),
    logs,
    close: () => {
      for (const { file } of logs) closeSync(file)
      void iterator.close()
    },
  }
}

const numberOf = (name: string): number => Number.parseInt(name, 10)

function openLogs(directory: string): FrozenFiles['logs'] {
  // Directories are placeholders of deleted logs: see `ObsoleteFiles`.
  const names = readdirSync(directory, { withFileTypes: true })
    .filter((entry) => !entry.isDirectory() && /^\d+\.log$/.test(entry.name))
    .map(({ name }) => name)
  const newest = names.sort((a, b) => numberOf(a) - numberOf(b)).slice(-LIVE_LOGS_MAX)
  return newest.flatMap((name) => {
    try {
      const file = openSync(join(directory, name), 'r')
      return [{ file, bytes: fstatSync(file).size }]
    } catch (error) {
      // Its content has just been written into a table.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
      throw error
    }
  })
}

/**
 * Parses `leveldb.sstables`. Level 0 tables overlap, and higher numbers are newer. The tables of
 * each other level are in key order.
 */
export function tablesIn(listed: string): readonly (readonly string[])[] {
  const levels: number[][] = []
  for (const line of listed.split('\n')) {
    const table = TABLE.exec(line)?.[1]
    if (table !== undefined) levels.at(-1)?.push(Number(table))
    else if (LEVEL.test(line)) levels.push([])
  }
  const [first = [], ...others] = levels
  const runs = [...first.toSorted((a, b) => b - a).map((table) => [table]), ...others]
  return runs
    .filter((run) => run.length > 0)
    .map((run) => run.map((table) => `${String(table).padStart(6, '0')}.ldb`))
}
