/**
 * Framing of WAL records (docs/internals/formats/wal.md). A frame is an 8-byte little-endian
 * length, the record, and zero padding up to a multiple of 8. The low 56 bits of the length hold
 * the record's size. If there is padding, the top byte is 0x80 plus the padding size in its low 3
 * bits.
 */
import { invariant } from '../../base/invariant.js'

/** walpb.Record.type. */
export const RECORD_METADATA = 1
export const RECORD_ENTRY = 2
export const RECORD_STATE = 3
export const RECORD_CRC = 4
export const RECORD_SNAPSHOT = 5

/** Size of the length field that precedes a record. */
export const FRAME_HEADER_BYTES = 8
/** Frames are aligned so that a length field never spans two sectors. */
const FRAME_ALIGNMENT = 8
/** The unit that a disk writes atomically. A torn record lacks at least one sector. */
export const SECTOR_BYTES = 512
/** Size at which a segment is cut: 64 million bytes, not 64 MiB. */
export const SEGMENT_BYTES = 64_000_000
invariant(
  FRAME_HEADER_BYTES <= FRAME_ALIGNMENT && SECTOR_BYTES % FRAME_ALIGNMENT === 0,
  'a length field never spans two sectors',
)

/** Number of padding bytes after a record of this size. */
const paddingOf = (recordBytes: number): number =>
  (FRAME_ALIGNMENT - (recordBytes % FRAME_ALIGNMENT)) % FRAME_ALIGNMENT

/**
 * A decoded frame header. `isPlausible` is false if no writer can have produced it. etcd before 3.0
 * wrote no padding, whatever the length.
 */
export interface FrameHeader {
  readonly recordBytes: number
  readonly paddingBytes: number
  readonly isPlausible: boolean
}

const readUint32 = (bytes: Uint8Array, at: number): number =>
  ((bytes[at] as number) |
    ((bytes[at + 1] as number) << 8) |
    ((bytes[at + 2] as number) << 16) |
    ((bytes[at + 3] as number) << 24)) >>>
  0

/** Reads a header. Returns undefined for eight zero bytes, which mark the end of a segment. */
export function readFrameHeader(bytes: Uint8Array, at: number): FrameHeader | undefined {
  const low = readUint32(bytes, at)
  const high = readUint32(bytes, at + 4)
  if (low === 0 && high === 0) return undefined
  const flags = high >>> 24
  const recordBytes = (high & 0xff_ffff) * 0x1_0000_0000 + low
  const paddingBytes = flags >= 0x80 ? flags & 7 : 0
  const expected = paddingOf(recordBytes)
  const isPadded = expected !== 0 && flags === (0x80 | expected)
  const isPlausible = recordBytes > 0 && (flags === 0 || isPadded)
  return { recordBytes, paddingBytes, isPlausible }
}

/** Writes the header for a record of `recordBytes` (below 2^32). Returns the padding size. */
export function writeFrameHeader(bytes: Uint8Array, at: number, recordBytes: number): number {
  const padding = paddingOf(recordBytes)
  bytes[at] = recordBytes & 0xff
  bytes[at + 1] = (recordBytes >>> 8) & 0xff
  bytes[at + 2] = (recordBytes >>> 16) & 0xff
  bytes[at + 3] = recordBytes >>> 24
  bytes[at + 4] = 0
  bytes[at + 5] = 0
  bytes[at + 6] = 0
  bytes[at + 7] = padding === 0 ? 0 : 0x80 | padding
  return padding
}
