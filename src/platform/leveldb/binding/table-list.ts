import type { Database } from './level-iterator.js'

/** The members of `level`'s Node.js class that are needed to find its files. */
export interface FilesOfLevel extends Database {
  readonly location: string
  getProperty(name: string): string
}

const TABLE = /^ (\d+):\d+\[/gm

/** The file names of the tables in LevelDB's property `leveldb.sstables`. */
export const tablesIn = (listed: string): readonly string[] =>
  [...listed.matchAll(TABLE)].map(([, number = '']) => `${number.padStart(6, '0')}.ldb`)
