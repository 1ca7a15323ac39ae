/**
 * A view keeps its whole buffer in memory: a slab, a frame, or what was read from a socket. A
 * structure that outlives a request, and accounts for its arrays by their length, must therefore
 * pass them through `ownedBytes`.
 */

/** V8 keeps arrays up to this size on its heap, until their `buffer` property is read. */
const HEAP_ARRAY_BYTES_MAX = 64

/** Whether keeping `usedBytes` of a buffer wastes at most as much as it uses. */
export const fillsBuffer = (usedBytes: number, buffer: ArrayBufferLike): boolean =>
  2 * usedBytes >= buffer.byteLength

/**
 * The same bytes, in an array that retains at most twice its length. An array that fills its buffer
 * is not copied, unless it is tiny, so that buffer must not be overwritten later.
 */
export function ownedBytes(bytes: Uint8Array): Uint8Array {
  const { length } = bytes
  const isOwned = length > HEAP_ARRAY_BYTES_MAX && fillsBuffer(length, bytes.buffer)
  return isOwned ? bytes : new Uint8Array(bytes)
}
