/**
 * Buffers for large messages, with spare space before and after. An envelope can then be written
 * around the message in place, where a copy would double the memory.
 */

/** Smaller messages are copied, which is cheaper than tracking them. */
export const PADDED_BYTES_MIN = 16 * 1024
/** Spare bytes before a message. */
export const FRONT_BYTES = 16
/** Spare bytes after a message. */
export const BACK_BYTES = 256

/** The buffers whose spare space has not been claimed. */
const unclaimed = new WeakSet<ArrayBufferLike>()

/** Allocates a buffer for receiving one message. Large ones get spare space around them. */
export function allocatePadded(length: number): Uint8Array {
  if (length < PADDED_BYTES_MIN) return new Uint8Array(length)
  const buffer = new ArrayBuffer(FRONT_BYTES + length + BACK_BYTES)
  unclaimed.add(buffer)
  return new Uint8Array(buffer, FRONT_BYTES, length)
}

/**
 * Returns the message with its spare space, which the caller then owns. Undefined if it has none,
 * or it was already claimed.
 */
export function claimPadding({ buffer, byteOffset, length }: Uint8Array): Uint8Array | undefined {
  if (length < PADDED_BYTES_MIN || byteOffset !== FRONT_BYTES) return undefined
  // A view of part of a message, or of one of several in a buffer, has no spare space of its own.
  if (buffer.byteLength !== FRONT_BYTES + length + BACK_BYTES) return undefined
  return unclaimed.delete(buffer) ? new Uint8Array(buffer) : undefined
}
