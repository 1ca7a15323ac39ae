/**
 * Decides whether an invalid record is a torn write or corruption. The rule is etcd's: only the end
 * of the last segment can be torn, and only if data is missing or a whole sector of it is zero. Any
 * other checksum mismatch is corruption. That is never truncated, because later entries may have
 * been acknowledged.
 */
import { type FrameHeader, RECORD_METADATA, RECORD_SNAPSHOT, SECTOR_BYTES } from './record.js'

/** Whether some sector's overlap with `[start, end)` is all zero. Offsets are file offsets. */
export function hasZeroSector(bytes: Uint8Array, start: number, end: number): boolean {
  let at = start
  while (at < end) {
    const sectorEnd = Math.min(end, at - (at % SECTOR_BYTES) + SECTOR_BYTES)
    let isZero = true
    for (; at < sectorEnd && isZero; at++) isZero = bytes[at] === 0
    if (isZero) return true
    at = sectorEnd
  }
  return false
}

/** Whether all bytes from `start` to the end of its sector, or to `limit`, are zero. */
export function isZeroToSectorEnd(
  bytes: Uint8Array,
  start: number,
  limit: number = bytes.length,
): boolean {
  const end = Math.min(limit, start - (start % SECTOR_BYTES) + SECTOR_BYTES)
  for (let at = start; at < end; at++) if (bytes[at] !== 0) return false
  return true
}

/** Reads a varint below 2^35. Returns undefined if `bytes` ends inside it. */
function readVarint(
  bytes: Uint8Array,
  start: number,
): { readonly value: number; readonly end: number } | undefined {
  let value = 0
  for (let at = start; at < start + 5; at++) {
    const byte = bytes[at]
    if (byte === undefined) return undefined
    value += (byte & 0x7f) * 2 ** (7 * (at - start))
    if (byte < 0x80) return { value, end: at + 1 }
  }
  return { value, end: start + 5 }
}

/**
 * The written prefix of a record. It ends with the first sector if the record's part of the second
 * sector is all zero.
 */
function writtenStart(bytes: Uint8Array, start: number, recordBytes: number): Uint8Array {
  const known = bytes.subarray(start, start + recordBytes)
  // The length field shares a sector with the record's first bytes, unless it ends that sector.
  const header = start - 1
  const inSector = header - (header % SECTOR_BYTES) + SECTOR_BYTES - start
  if (inSector >= known.length) return known
  const isZero = isZeroToSectorEnd(bytes, start + inSector, start + known.length)
  return isZero ? known.subarray(0, inSector) : known
}

/**
 * Whether the bytes from `start` to the end of the file can be a prefix of a record of the length
 * in `header`. The record's own data length must agree, so that a corrupt length field is not
 * mistaken for a torn write.
 */
export function isStartOfRecord(bytes: Uint8Array, start: number, header: FrameHeader): boolean {
  if (!header.isPlausible) return false
  const record = writtenStart(bytes, start, header.recordBytes)
  const [typeTag = 0x08, type = RECORD_METADATA, crcTag = 0x10] = record
  const hasTags = typeTag === 0x08 && crcTag === 0x10
  if (!hasTags || type < RECORD_METADATA || type > RECORD_SNAPSHOT) return false
  const crc = readVarint(record, 3)
  if (crc === undefined || crc.end === header.recordBytes) return true
  const dataTag = record[crc.end]
  if (dataTag === undefined) return true
  const data = readVarint(record, crc.end + 1)
  if (data === undefined) return dataTag === 0x1a
  return dataTag === 0x1a && data.end + data.value === header.recordBytes
}

/**
 * Whether a record in `[start, end)` of the last segment that fails its checksum is torn. Its
 * length must be valid, because a corrupt length would reach into the preallocated zeros.
 */
export const isTornRecord = (
  bytes: Uint8Array,
  start: number,
  end: number,
  header: FrameHeader,
): boolean => isStartOfRecord(bytes, start, header) && hasZeroSector(bytes, start, end)
