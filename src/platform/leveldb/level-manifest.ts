import { crc32c } from '../../base/bytes/crc32c.js'
import { bytesFromLatin1 } from '../../base/bytes/latin1.js'
import { Writer } from '../../wire/writer.js'
import { LOG_BLOCK_BYTES, masked, RECORD_HEADER_BYTES } from './level-format.js'
import type { WrittenTable } from './table-writer.js'

/** LevelDB's name for the order of bytes. */
const COMPARATOR = 'leveldb.BytewiseComparator'
/** Number of the first table: the manifest has one too. */
export const FIRST_TABLE = 2
/** What the second level holds before it is compacted; each further one ten times as much. */
const LEVEL_BYTES = 10 * 1024 * 1024
const LEVEL_MAX = 6

/** The fields of a manifest's records. */
const Field = { comparator: 1, log: 2, nextFile: 3, lastChange: 4, table: 7 } as const

export const tableName = (number: number): string => `${String(number).padStart(6, '0')}.ldb`

/** The manifest of a database that has these tables, in the order of their keys, and no log. */
export function manifestOf(tables: readonly WrittenTable[]): Uint8Array {
  const head = new Writer()
  head.uint32(Field.comparator)
  head.bytes(bytesFromLatin1(COMPARATOR))
  const numbers = [
    [Field.log, 0],
    [Field.nextFile, FIRST_TABLE + tables.length],
    [Field.lastChange, 1],
  ] as const
  for (const [field, value] of numbers) {
    head.uint32(field)
    head.counter(value)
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
  return logOf([head.view(), ...records])
}

/** The level that keeps so much as it is. */
function levelFor(bytes: number): number {
  let level = 1
  for (let most = LEVEL_BYTES; most < bytes && level < LEVEL_MAX; most *= 10) level += 1
  return level
}

/** The records as a log has them: whole, or in parts where one is behind the end of a block. */
function logOf(records: readonly Uint8Array[]): Uint8Array {
  const writer = new Writer()
  for (const record of records) {
    for (let from = 0; from < record.length; ) {
      let room = LOG_BLOCK_BYTES - (writer.position % LOG_BLOCK_BYTES)
      if (room < RECORD_HEADER_BYTES) {
        writer.raw(new Uint8Array(room))
        room = LOG_BLOCK_BYTES
      }
      const part = record.subarray(from, from + room - RECORD_HEADER_BYTES)
      const isLast = from + part.length === record.length
      writer.raw(partOf(part, from === 0, isLast))
      from += part.length
    }
  }
  return writer.view()
}

/** Its checksum and length, which part of its record it is, and its bytes. */
function partOf(part: Uint8Array, isFirst: boolean, isLast: boolean): Uint8Array {
  const bytes = new Uint8Array(RECORD_HEADER_BYTES + part.length)
  const kinds = isFirst ? { whole: 1, more: 2 } : { whole: 4, more: 3 }
  bytes[RECORD_HEADER_BYTES - 1] = isLast ? kinds.whole : kinds.more
  bytes.set(part, RECORD_HEADER_BYTES)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, masked(crc32c(bytes, RECORD_HEADER_BYTES - 1)), true)
  view.setUint16(4, part.length, true)
  return bytes
}
