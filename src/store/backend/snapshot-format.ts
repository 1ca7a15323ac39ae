import { WireError } from '../../wire/reader.js'

/**
 * The format in which members send each other the backend (docs/internals/formats/backend.md): a
 * header, records and a trailer. All numbers are little-endian.
 */
export const SNAPSHOT_MAGIC = new Uint8Array([0x65, 0x74, 0x63, 0x64, 0x6c, 0x76, 0x6c, 0x01])
/** Each record starts with the key length (u32) and the value length (u32). */
export const RECORD_HEADER_BYTES = 8
/** As a key length, marks the end. It is followed by the CRC-32C (u32) of all preceding bytes. */
export const END_MARK = 0xffff_ffff
/** Longer records are treated as corruption. */
export const RECORD_BYTES_MAX = 1 << 30

export function putWord(into: Uint8Array, at: number, value: number): void {
  into[at] = value
  into[at + 1] = value >>> 8
  into[at + 2] = value >>> 16
  into[at + 3] = value >>> 24
}

export function getWord(from: Uint8Array, at: number): number {
  const a = from[at] as number
  const b = from[at + 1] as number
  const c = from[at + 2] as number
  const d = from[at + 3] as number
  return (a | (b << 8) | (c << 16) | (d << 24)) >>> 0
}

/** The error for bytes that are not a complete snapshot in this format. */
export function invalidSnapshot(reason: string): WireError {
  return new WireError(`invalid backend snapshot: ${reason}`)
}
