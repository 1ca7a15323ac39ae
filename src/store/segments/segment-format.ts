/**
 * The header and the records of a segment file (docs/internals/formats/backend.md). A record is a
 * checksum, a length, and a row's key and value as etcd stores them. The checksum covers exactly
 * the bytes that HashKV covers.
 */
import { crc32c } from '../../base/bytes/crc32c.js'
import { getWord, putWord } from '../../base/bytes/words.js'
import { ROW_KEY_BYTES, writeRevision } from '../../core/mvcc/row-key.js'

const MAGIC = [0x65, 0x74, 0x63, 0x64, 0x73, 0x65, 0x67, 0x01]
const CODEC_AT = 8
const HEADER_SUM_AT = 12
export const SEGMENT_HEADER_BYTES = 16
/** The only codec so far: records are stored as they are. */
const PLAIN_CODEC = 0

/** The checksum (u32) and the value length (u32), whose top bit marks a tombstone. */
export const RECORD_PREFIX_BYTES = 8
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

/** Why this version cannot read a segment with this header; undefined if it can. */
export function headerProblem(header: Uint8Array): string | undefined {
  const isIntact =
    header.length === SEGMENT_HEADER_BYTES &&
    MAGIC.every((byte, at) => header[at] === byte) &&
    getWord(header, HEADER_SUM_AT) === crc32c(header, 0, HEADER_SUM_AT)
  if (!isIntact) return 'the segment header is corrupt'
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
  row: Readonly<{ main: number; sub: number; isTombstone: boolean; value: Uint8Array }>,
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
