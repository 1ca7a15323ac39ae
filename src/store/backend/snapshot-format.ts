import { WireError } from '../../wire/reader.js'

/**
 * The stream in which members send each other the backend (docs/internals/formats/backend.md): the
 * magic bytes and a version, records, and a trailer. All numbers are little-endian.
 */
export const SNAPSHOT_MAGIC = new Uint8Array([0x65, 0x74, 0x63, 0x64, 0x6c, 0x76, 0x6c])

/** The version whose records are the segment files, their list and the small buckets. */
export const STREAM_VERSION = 2

/** Each record starts with the key length (u32) and the value length (u32). */
export const RECORD_HEADER_BYTES = 8
/** As a key length, marks the end. It is followed by the CRC-32C (u32) of all preceding bytes. */
export const END_MARK = 0xffff_ffff
/** Longer records are treated as corruption. */
export const RECORD_BYTES_MAX = 1 << 30

/** A key of this byte and a segment id (u32) has the next chunk of that segment as its value. */
export const FILE_CHUNK_BYTE = 0x0b
export const FILE_CHUNK_KEY_BYTES = 5

/** The error for bytes that are not a complete snapshot in this format. */
export function invalidSnapshot(reason: string): WireError {
  return new WireError(`invalid backend snapshot: ${reason}`)
}
