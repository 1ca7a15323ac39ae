/** Reads the intact blocks and records of a LevelDB directory, without its manifest. */
import { join } from 'node:path'
import { isRangeError } from '../../../base/any-realm.js'
import { crc32c } from '../../../base/bytes/crc32c.js'
import { bytesFromLatin1, latin1FromBytes } from '../../../base/bytes/latin1.js'
import { getWord } from '../../../base/bytes/words.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import { Cursor } from '../../../platform/leveldb/format/level-cursor.js'
import {
  FOOTER_BYTES,
  logChanges,
  masked,
  readHandle,
  salvageLog,
  sequencesOf,
} from '../../../platform/leveldb/format/level-format.js'
import {
  blockEntries,
  blockHandles,
  type TableEntry,
} from '../../../platform/leveldb/format/table-reader.js'
import type { EngineEntry } from '../../../ports/key-value-engine.js'
import { namesIn } from '../../../server/recovery/data-location.js'
import { readDamagedFile } from './read-file.js'

/** After a table block: its compression type and its checksum. */
const TRAILER_BYTES = 5

export interface SalvagedLevelDb {
  /** The newest intact version of each key, in key order. */
  readonly entries: readonly EngineEntry[]
  /** Whether all data in the files is intact, and the logs continue the tables. */
  readonly isWhole: boolean
}

/** The end of the block at `start`, found by its checksum; undefined if the block is corrupt. */
function blockEnd(table: Uint8Array, start: number, limit: number): number | undefined {
  for (let end = start, sum = 0; end + TRAILER_BYTES <= limit; end++) {
    sum = crc32c(table, end, end + 1, sum)
    if (table[end] === 0 && masked(sum) === getWord(table, end + 1)) return end
  }
  return undefined
}

/** The offsets of the data blocks; none if the table's index is corrupt. */
function indexedOffsets(table: Uint8Array): readonly number[] {
  try {
    const footer = new Cursor(table, table.length - FOOTER_BYTES)
    readHandle(footer)
    const { offset, bytes } = readHandle(footer)
    if (blockEnd(table, offset, table.length) !== offset + bytes) return []
    return [...blockHandles(table.subarray(offset, offset + bytes))].map(([, one]) => one.offset)
  } catch (error) {
    if (isRangeError(error)) return []
    throw error
  }
}

/** Returns whether all data blocks are intact. */
function readTable(table: Uint8Array, take: (entry: TableEntry) => void): boolean {
  const offsets = indexedOffsets(table)
  let isWhole = true
  for (let start = 0, count = 1; ; count++) {
    const end = blockEnd(table, start, offsets[count] ?? table.length)
    const entries = end === undefined ? undefined : [...blockEntries(table.subarray(start, end))]
    for (const entry of entries ?? []) take(entry)
    isWhole &&= entries !== undefined
    const next = end === undefined ? offsets[count] : end + TRAILER_BYTES
    // The block after the data has no entries.
    if (next === undefined || count === offsets.length || entries?.length === 0) return isWhole
    start = next
  }
}

/** Keeps the whole database in memory. */
export function salvageLevelDb(directory: string): SalvagedLevelDb {
  const newest = new Map<string, TableEntry>()
  let lastSequence = 0
  let isWhole = true
  const take = (entry: TableEntry): void => {
    lastSequence = Math.max(lastSequence, entry.sequence)
    if (entry.sequence >= (newest.get(entry.key)?.sequence ?? 0)) newest.set(entry.key, entry)
  }
  const read = (pattern: RegExp): readonly Uint8Array[] =>
    namesIn(nodeDisk, directory)
      .filter((name) => pattern.test(name) && nodeDisk.stat(join(directory, name))?.kind === 'file')
      .map((name) => readDamagedFile(join(directory, name), () => undefined))
  for (const table of read(/^\d+\.ldb$/)) isWhole = readTable(table, take) && isWhole
  for (const log of read(/^\d+\.log$/).map(salvageLog)) {
    isWhole &&= log.isWhole
    for (const batch of log.batches) {
      let sequence = sequencesOf([batch])?.first ?? 0
      isWhole &&= sequence <= lastSequence + 1
      for (const { key, value } of logChanges(batch))
        take({ key: latin1FromBytes(key), value, sequence: sequence++ })
    }
  }
  const entries = [...newest.values()]
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .flatMap(({ key, value }) => (value === undefined ? [] : { key: bytesFromLatin1(key), value }))
  return { entries, isWhole }
}
