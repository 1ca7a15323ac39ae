/** gRPC message framing in DATA frames: a compression flag and a length precede each message. */

import { gzipSync } from 'node:zlib'
import { bytesOf, type Part, releaseParts, unpooled } from '../../base/bytes/buffer-pool.js'
import { joinBytes } from '../../base/bytes/join-bytes.js'
import type { Codec } from '../../wire/codec.js'
import type { Http2Stream } from '../http2/stream.js'

/** Bytes before each message. */
export const PREFIX_BYTES = 5
/** Shared messages up to this size are copied into the output; larger ones are referenced. */
const COPIED_BYTES_MAX = 4096

/** Bytes of the message whose prefix begins at `at`. */
export function messageLength(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at + 1] ?? 0) * 0x100_0000 +
    (((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 8) | (bytes[at + 4] ?? 0))
  )
}

/**
 * Encodes a message straight into the stream's output and returns its length. Nothing is sent when
 * that is more than `bytesMax`, or when the codec throws.
 */
export function sendMessage(
  stream: Http2Stream,
  codec: Codec<unknown, unknown>,
  message: unknown,
  bytesMax: number,
): number {
  const writer = stream.openData()
  writer.reserve(PREFIX_BYTES)
  const start = writer.position
  writer.position += PREFIX_BYTES
  try {
    codec.write(message, writer)
  } catch (error) {
    stream.abortData()
    throw error
  }
  const length = writer.position - start - PREFIX_BYTES
  if (length > bytesMax) stream.abortData()
  else {
    writePrefix(writer.buffer, start, 0, length)
    stream.closeData()
  }
  return length
}

/** Sends an encoded message of `length` bytes. The stream takes over the parts. */
export function sendParts(stream: Http2Stream, parts: readonly Part[], length: number): void {
  if (length > COPIED_BYTES_MAX) {
    stream.sendParts(withPrefix(parts, length))
    return
  }
  const writer = stream.openData()
  writer.reserve(PREFIX_BYTES + length)
  writePrefix(writer.buffer, writer.position, 0, length)
  writer.position += PREFIX_BYTES
  for (const part of parts) writer.raw(bytesOf(part))
  releaseParts(parts)
  stream.closeData()
}

/** Prepends the prefix of a message of `length` bytes to the first parts of that message. */
export const withPrefix = (parts: readonly Part[], length: number): readonly Part[] => [
  prefix(0, length),
  ...parts,
]

/** Compresses an encoded message and sends it. */
export function sendGzip(stream: Http2Stream, encoded: Uint8Array): void {
  const compressed = gzipSync(encoded)
  stream.sendParts([prefix(1, compressed.length), compressed])
}

function prefix(flag: number, length: number): Uint8Array {
  const bytes = new Uint8Array(PREFIX_BYTES)
  writePrefix(bytes, 0, flag, length)
  return bytes
}

function writePrefix(buffer: Uint8Array, at: number, flag: number, length: number): void {
  buffer[at] = flag
  buffer[at + 1] = length >>> 24
  buffer[at + 2] = length >>> 16
  buffer[at + 3] = length >>> 8
  buffer[at + 4] = length
}

/** Joins the parts of a message, and releases them. A single Uint8Array is not copied. */
export function concatenate(parts: readonly Part[]): Uint8Array {
  const [first] = parts
  if (parts.length === 1 && first !== undefined) return unpooled(first)
  const joined = joinBytes(parts.map(bytesOf))
  releaseParts(parts)
  return joined
}
