/** Values that name their write and carry a checksum, so that a history needs only their names. */
import { createHash } from 'node:crypto'
import { crc32 } from 'node:zlib'

/** The largest padding. With it, a request is just below the default limit of 1.5 MiB. */
export const PADDING_BYTES_MAX = Math.floor(1.4 * 1024 ** 2)
const CHECKSUM_BYTES = 4
const SEPARATOR = ' '
const noise = createHash('shake128', { outputLength: 2 * PADDING_BYTES_MAX }).digest()

/** The checksum, the name, and incompressible padding that depends on the name. */
export function encodeValue(name: string, paddingBytes: number): Buffer {
  const offset = crc32(name) % PADDING_BYTES_MAX
  const value = Buffer.concat([
    Buffer.alloc(CHECKSUM_BYTES),
    Buffer.from(name + SEPARATOR),
    noise.subarray(offset, offset + paddingBytes),
  ])
  value.writeUInt32BE(crc32(value.subarray(CHECKSUM_BYTES)))
  return value
}

/** The name of a value. A corrupt value gets a name that no write has. */
export function nameOfValue(bytes: Uint8Array): string {
  const value = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  const body = value.subarray(CHECKSUM_BYTES)
  if (body.length === 0 || value.readUInt32BE() !== crc32(body)) {
    return `CORRUPT(${value.length} bytes: ${value.toString('hex', 0, 24)})`
  }
  return body.toString('latin1', 0, body.indexOf(SEPARATOR))
}
