/**
 * The header and the records of a segment file (docs/internals/formats/backend.md). A record is a
 * checksum, a length, and a row's key and value as etcd stores them. The checksum covers exactly
 * the bytes that HashKV covers.
 */
import { crc32c } from '../../base/bytes/crc32c.js'
import { getWord, putWord } from '../../base/bytes/words.js'
import { ROW_KEY_BYTES, readMain, readSub, writeRevision } from '../../core/mvcc/row-key.js'
import type { NewValue, Row } from '../../core/mvcc/rows.js'

const MAGIC = [0x65, 0x74, 0x63, 0x64, 0x73, 0x65, 0x67, 0x01]
const CODEC_AT = 8
const HEADER_SUM_AT = 12
export const SEGMENT_HEADER_BYTES = 16
/** The only codec so far: records are stored as they are. */
const PLAIN_CODEC = 0

/** The checksum (u32) and the value length (u32), whose top bit marks a tombstone. */
export const RECORD_PREFIX_BYTES = 8
/** The size of a record with an empty value. */
export const RECORD_BYTES_MIN = RECORD_PREFIX_BYTES + ROW_KEY_BYTES
const TOMBSTONE_BIT = 0x8000_0000
const TOMBSTONE_MARK = 0x74

/** The header of a new segment. */
export function segmentHeader(): Uint8Array {
  const header = new Uint8Array(SEGMENT_HEADER_BYTES)
  header.set(MAGIC)
  putWord(header, CODEC_AT, PLAIN_CODEC)
  putWord(header, HEADER_SUM_AT, crc32c(header, 0, HEADER_SUM_AT))
  return header
}

export const isHeaderIntact = (header: Uint8Array): boolean =>
  MAGIC.every((byte, at) => header[at] === byte) &&
  getWord(header, HEADER_SUM_AT) === crc32c(header, 0, HEADER_SUM_AT)

/** Why this version cannot read a segment with this intact header; undefined if it can. */
export function codecProblem(header: Uint8Array): string | undefined {
  const codec = getWord(header, CODEC_AT)
  return codec === PLAIN_CODEC ? undefined : `codec ${codec} needs a later version of this program`
}

/** The offset of the value within a record. */
export const valueOffset = (isTombstone: boolean): number =>
  RECORD_PREFIX_BYTES + ROW_KEY_BYTES + (isTombstone ? 1 : 0)

/** The size of a row in a segment, which is also what it adds to the database size. */
export const recordBytes = (isTombstone: boolean, valueBytes: number): number =>
  valueOffset(isTombstone) + valueBytes

/** Writes a record's length and key at `at`. The checksum and the value are left to the caller. */
export function writeRecordHeader(
  into: Uint8Array,
  at: number,
  row: Readonly<{ main: number; sub: number; isTombstone: boolean; value: NewValue }>,
): void {
  putWord(into, at + 4, row.value.length + (row.isTombstone ? TOMBSTONE_BIT : 0))
  writeRevision(into, at + RECORD_PREFIX_BYTES, row.main, row.sub)
  if (row.isTombstone) into[at + RECORD_PREFIX_BYTES + ROW_KEY_BYTES] = TOMBSTONE_MARK
}

/** Whether the record at `at` claims to be a tombstone. */
export const isTombstoneRecord = (bytes: Uint8Array, at: number): boolean =>
  getWord(bytes, at + 4) >= TOMBSTONE_BIT

/** The size that the record at `at` claims to have. Needs its first `RECORD_PREFIX_BYTES`. */
export const claimedRecordBytes = (bytes: Uint8Array, at: number): number =>
  recordBytes(isTombstoneRecord(bytes, at), getWord(bytes, at + 4) % TOMBSTONE_BIT)

/** The row in the intact record at `at`. Its value is a view of `bytes`. */
export function rowOfRecord(bytes: Uint8Array, at: number): Row {
  const isTombstone = isTombstoneRecord(bytes, at)
  return {
    main: readMain(bytes, at + RECORD_PREFIX_BYTES),
    sub: readSub(bytes, at + RECORD_PREFIX_BYTES),
    isTombstone,
    value: bytes.subarray(at + valueOffset(isTombstone), at + claimedRecordBytes(bytes, at)),
  }
}

/** Whether `bytes[at, end)` is one whole record with this checksum. */
export function isRecordIntact(
  bytes: Uint8Array,
  at: number,
  end: number,
  checksum: number,
): boolean {
  return (
    end <= bytes.length &&
    getWord(bytes, at) === checksum &&
    claimedRecordBytes(bytes, at) === end - at &&
    crc32c(bytes, at + RECORD_PREFIX_BYTES, end) === checksum
  )
}
