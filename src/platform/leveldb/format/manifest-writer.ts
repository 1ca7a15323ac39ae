import { crc32c } from '../../../base/bytes/crc32c.js'
import { bytesFromLatin1 } from '../../../base/bytes/latin1.js'
import { Writer } from '../../../wire/writer.js'
import { LOG_BLOCK_BYTES, masked, RECORD_HEADER_BYTES } from './level-format.js'
import type { WrittenTable } from './table-writer.js'

/** LevelDB's name for bytewise key order. */
const COMPARATOR = 'leveldb.BytewiseComparator'
/** File number of the first table. The manifest has number 1. */
export const FIRST_TABLE = 2
/** Size at which level 1 is compacted. Each further level holds ten times as much. */
const LEVEL_BYTES = 10 * 1024 * 1024
const LEVEL_MAX = 6

/** The fields of a manifest's records. */
const Field = { comparator: 1, log: 2, nextFile: 3, lastChange: 4, table: 7 } as const

export const tableName = (number: number): string => `${String(number).padStart(6, '0')}.ldb`

/** The manifest of a database with these tables, in key order, and no log. */
export function manifestOf(tables: readonly WrittenTable[]): Uint8Array {
  const header = new Writer()
  header.uint32(Field.comparator)
  header.bytes(bytesFromLatin1(COMPARATOR))
  const numbers = [
    [Field.log, 0],
    [Field.nextFile, FIRST_TABLE + tables.length],
    [Field.lastChange, 1],
  ] as const
  for (const [field, value] of numbers) {
    header.uint32(field)
    header.counter(value)
  }
  const level = levelFor(tables.reduce((sum, { bytes }) => sum + bytes, 0))
  const records = tables.map((table, at) => {
    const record = new Writer()
    record.uint32(Field.table)
    record.uint32(level)
    record.uint32(FIRST_TABLE + at)
    record.counter(table.bytes)
    record.bytes(table.firstKey)
    record.bytes(table.lastKey)
    return record.view()
  })
  return logOf([header.view(), ...records])
}

/** The first level that holds this many bytes without a compaction. */
function levelFor(bytes: number): number {
  let level = 1
  for (let most = LEVEL_BYTES; most < bytes && level < LEVEL_MAX; most *= 10) level += 1
  return level
}

/** Encodes records in the log format, fragmenting those that cross a block boundary. */
function logOf(records: readonly Uint8Array[]): Uint8Array {
  const writer = new Writer()
  for (const record of records) {
    for (let from = 0; from < record.length; ) {
      let free = LOG_BLOCK_BYTES - (writer.position % LOG_BLOCK_BYTES)
      if (free < RECORD_HEADER_BYTES) {
        writer.raw(new Uint8Array(free))
        free = LOG_BLOCK_BYTES
      }
      const part = record.subarray(from, from + free - RECORD_HEADER_BYTES)
      const isLast = from + part.length === record.length
      writer.raw(encodeFragment(part, from === 0, isLast))
      from += part.length
    }
  }
  return writer.view()
}

/** Encodes one fragment: checksum, length, fragment type and payload. */
function encodeFragment(part: Uint8Array, isFirst: boolean, isLast: boolean): Uint8Array {
  const bytes = new Uint8Array(RECORD_HEADER_BYTES + part.length)
  const kinds = isFirst ? { whole: 1, more: 2 } : { whole: 4, more: 3 }
  bytes[RECORD_HEADER_BYTES - 1] = isLast ? kinds.whole : kinds.more
  bytes.set(part, RECORD_HEADER_BYTES)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, masked(crc32c(bytes, RECORD_HEADER_BYTES - 1)), true)
  view.setUint16(4, part.length, true)
  return bytes
}
