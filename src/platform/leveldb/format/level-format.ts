/**
 * LevelDB's on-disk format. Logs and manifests consist of checksummed records, and tables of
 * checksummed blocks.
 */

import { isRangeError } from '../../../base/any-realm.js'
import { crc32c } from '../../../base/bytes/crc32c.js'
import { joinBytes } from '../../../base/bytes/join-bytes.js'
import { Cursor } from './level-cursor.js'

/** Block size of a log. A record fragment never crosses a block boundary. */
const LOG_BLOCK_BYTES = 32_768
const RECORD_HEADER_BYTES = 7
const RECORD_FULL = 1
const RECORD_LAST = 4
/** Header of a batch in a log: its first sequence number and its number of changes. */
const BATCH_HEADER_BYTES = 12
/** The end of a table: the locations of its indexes, and a magic number. */
export const FOOTER_BYTES = 48
const TRAILER_BYTES = 5
const TABLE_MAGIC = 0xdb4775248b80fb57n
const MASK_DELTA = 0xa282ead8

/** Where a file is corrupt, and why. */
export interface Corruption {
  readonly offset: number
  readonly why: string
}

export interface LogScan {
  /** The intact records, up to the first incomplete or corrupt one. */
  readonly records: readonly Uint8Array[]
  /** For each record, the offset at which the previous one ends. */
  readonly starts: readonly number[]
  /** Offset after the last intact record. */
  readonly goodEnd: number
  /** Undefined if the log ends at a record boundary, or inside a record (a torn write). */
  readonly damage: Corruption | undefined
}

/** LevelDB masks stored checksums, because they may be covered by another checksum. */
export const masked = (sum: number): number => (((sum >>> 15) | (sum << 17)) + MASK_DELTA) >>> 0

function unmasked(stored: number): number {
  const rotated = (stored - MASK_DELTA) >>> 0
  return ((rotated >>> 17) | (rotated << 15)) >>> 0
}

export const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)

/** Reads the records of a log or a manifest. */
export function scanLog(bytes: Uint8Array): LogScan {
  const view = viewOf(bytes)
  const records: Uint8Array[] = []
  const starts: number[] = []
  let parts: Uint8Array[] = []
  let goodEnd = 0
  const stop = (damage?: Corruption): LogScan => ({ records, starts, goodEnd, damage })
  for (let at = 0; at < bytes.length; ) {
    const left = LOG_BLOCK_BYTES - (at % LOG_BLOCK_BYTES)
    if (left < RECORD_HEADER_BYTES) {
      at += left
      continue
    }
    if (at + RECORD_HEADER_BYTES > bytes.length) return stop()
    const length = view.getUint16(at + 4, true)
    const type = bytes[at + 6] as number
    const end = at + RECORD_HEADER_BYTES + length
    // After a power failure, a file may have its new length but not the new content.
    if (type === 0 && length === 0 && isZeroFrom(bytes, at)) return stop()
    if (RECORD_HEADER_BYTES + length > left) return stop({ offset: at, why: 'bad record length' })
    if (end > bytes.length) return stop()
    if (crc32c(bytes, at + 6, end) !== unmasked(view.getUint32(at, true))) {
      return stop({ offset: at, why: 'record checksum mismatch' })
    }
    if (type < RECORD_FULL || type > RECORD_LAST) {
      return stop({ offset: at, why: `unknown record type ${type}` })
    }
    const begins = type === RECORD_FULL || type === RECORD_FULL + 1
    if (begins !== (parts.length === 0)) {
      return stop({ offset: at, why: 'a part of a record is missing' })
    }
    parts.push(bytes.subarray(at + RECORD_HEADER_BYTES, end))
    at = end
    if (type !== RECORD_FULL && type !== RECORD_LAST) continue
    records.push(parts.length === 1 ? (parts[0] as Uint8Array) : joinBytes(parts))
    starts.push(goodEnd)
    parts = []
    goodEnd = at
  }
  return stop()
}

/** The intact batches of a log. After a corrupt record, only those that are not fragmented. */
export function salvageLog(log: Uint8Array): { batches: readonly Uint8Array[]; isWhole: boolean } {
  const view = viewOf(log)
  const { records, goodEnd, damage } = scanLog(log)
  const batches = [...records]
  for (let at = goodEnd; at + RECORD_HEADER_BYTES < log.length; at++) {
    const start = at + RECORD_HEADER_BYTES
    const end = start + view.getUint16(at + 4, true)
    if (log[start - 1] !== RECORD_FULL || end > log.length) continue
    if (masked(crc32c(log, start - 1, end)) !== view.getUint32(at, true)) continue
    batches.push(log.subarray(start, end))
    at = end - 1
  }
  return { batches, isWhole: damage === undefined }
}

function isZeroFrom(bytes: Uint8Array, start: number): boolean {
  for (let at = start; at < bytes.length; at++) if (bytes[at] !== 0) return false
  return true
}

/** The first and last sequence numbers in a log; undefined if it is empty. */
export function sequencesOf(
  batches: readonly Uint8Array[],
): { readonly first: number; readonly last: number } | undefined {
  const [first, last] = [batches[0], batches.at(-1)].map((batch) => {
    if (batch === undefined || batch.length < BATCH_HEADER_BYTES) return undefined
    const view = viewOf(batch)
    const start = view.getUint32(0, true) + view.getUint32(4, true) * 2 ** 32
    return { start, end: start + view.getUint32(8, true) - 1 }
  })
  if (first === undefined || last === undefined) return undefined
  return { first: first.start, last: last.end }
}

/** The location of a table block. Its compression type and checksum follow it. */
export interface Handle {
  readonly offset: number
  readonly bytes: number
}

export function readHandle(cursor: Cursor): Handle {
  return { offset: cursor.varint(), bytes: cursor.varint() }
}

/** A change in a log. No value means a deletion. */
export interface LogChange {
  readonly key: Uint8Array
  readonly value: Uint8Array | undefined
}

/** The changes of one log record, in order. */
export function logChanges(record: Uint8Array): readonly LogChange[] {
  const entries: LogChange[] = []
  const cursor = new Cursor(record, BATCH_HEADER_BYTES)
  while (!cursor.isAtEnd) {
    const isPut = cursor.varint() === 1
    const key = cursor.bytes()
    entries.push({ key, value: isPut ? cursor.bytes() : undefined })
  }
  return entries
}

/** Verifies every block of a table. */
export function checkTable(bytes: Uint8Array): Corruption | undefined {
  const footer = bytes.length - FOOTER_BYTES
  if (footer < 0) return { offset: 0, why: 'too short to be a table' }
  if (viewOf(bytes).getBigUint64(bytes.length - 8, true) !== TABLE_MAGIC) {
    return { offset: bytes.length - 8, why: 'not a table: bad magic number' }
  }
  try {
    const cursor = new Cursor(bytes, footer)
    const metaIndex = readHandle(cursor)
    const index = readHandle(cursor)
    return checkBlocks(bytes, metaIndex) ?? checkBlocks(bytes, index)
  } catch (error) {
    if (isRangeError(error)) return { offset: footer, why: 'unreadable block handles' }
    throw error
  }
}

/** Verifies an index and every block that it lists. */
function checkBlocks(bytes: Uint8Array, index: Handle): Corruption | undefined {
  const view = viewOf(bytes)
  const damage = checkBlock(bytes, view, index)
  if (damage !== undefined) return damage
  const block = bytes.subarray(index.offset, index.offset + index.bytes)
  const restarts = viewOf(block).getUint32(block.length - 4, true)
  const end = block.length - 4 * (restarts + 1)
  const cursor = new Cursor(block)
  while (cursor.at < end) {
    cursor.varint()
    const keyBytes = cursor.varint()
    const valueBytes = cursor.varint()
    cursor.skip(keyBytes)
    const found = checkBlock(bytes, view, readHandle(new Cursor(block, cursor.at)))
    if (found !== undefined) return found
    cursor.skip(valueBytes)
  }
  return undefined
}

function checkBlock(
  bytes: Uint8Array,
  view: DataView,
  { offset, bytes: length }: Handle,
): Corruption | undefined {
  const end = offset + length + 1
  if (end + TRAILER_BYTES - 1 > bytes.length)
    return { offset, why: 'a block lies past the end of the file' }
  const isValid = crc32c(bytes, offset, end) === unmasked(view.getUint32(end, true))
  return isValid ? undefined : { offset, why: 'block checksum mismatch' }
}
