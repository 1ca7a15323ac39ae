import type { Message } from '../../../wire/raftpb.js'
import type { Writer } from '../../../wire/writer.js'

/** Appends frames of one stream to its output. */
export interface FrameEncoder {
  message(message: Message, out: Writer): void
  linkHeartbeat(out: Writer): void
}

/** Writes an unsigned big-endian 64-bit number. */
export function writeU64(out: Writer, value: number): void {
  if (out.position + 8 > out.buffer.length) out.reserve(8)
  putU64(out.buffer, out.position, value)
  out.position += 8
}

/** Creating a DataView would cost several times as much as the write itself. */
function putU64(bytes: Uint8Array, at: number, value: number): void {
  const high = Math.floor(value / 0x1_0000_0000)
  bytes[at] = high >>> 24
  bytes[at + 1] = high >>> 16
  bytes[at + 2] = high >>> 8
  bytes[at + 3] = high
  bytes[at + 4] = value >>> 24
  bytes[at + 5] = value >>> 16
  bytes[at + 6] = value >>> 8
  bytes[at + 7] = value
}

/**
 * Reserves eight bytes for a length prefix. Pass the result to `closeU64` after writing the
 * content.
 */
export function openU64(out: Writer): number {
  if (out.position + 8 > out.buffer.length) out.reserve(8)
  out.position += 8
  return out.position
}

export function closeU64(out: Writer, contentStart: number): void {
  putU64(out.buffer, contentStart - 8, out.position - contentStart)
}
