import { closeSync, fstatSync, openSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { type Database, openIterator } from './level-iterator.js'

/** What this takes of the class that `level` has for Node.js. */
export interface FilesOfLevel extends Database {
  readonly location: string
  getProperty(name: string): string
}

/** The files that a LevelDB store consists of at one moment, for a thread to read. */
export interface FrozenFiles {
  readonly directory: string
  /**
   * Names of tables. The tables of one list follow each other in the order of keys; a key that is
   * in several lists is newest in the first.
   */
  readonly tables: readonly (readonly string[])[]
  /** Open logs, the oldest first: what is in no table yet. Behind `bytes` they go on. */
  readonly logs: readonly { readonly file: number; readonly bytes: number }[]
}

/** LevelDB writes one log, and has the one before it until that is in a table. */
const LIVE_LOGS_MAX = 2
const LEVEL = /^--- level (\d+) ---$/
const TABLE = /^ (\d+):\d+\[/

/**
 * Freezes a store between two writes: the caller has none under way. LevelDB keeps the tables that
 * an iterator may need, until `close`; open logs stay readable when they are removed.
 */
export function freezeFiles(database: FilesOfLevel): FrozenFiles & { close(): void } {
  const directory = database.location
  const logs = openLogs(directory)
  const tablesNow = (): string => database.getProperty('leveldb.sstables')
  // A compaction may end between any two of these calls.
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

/** Level 0 has tables that overlap, the later numbers newer; the others are in order. */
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
