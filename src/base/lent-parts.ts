/**
 * Buffers for the parts of large answers, which are used again once they are sent. As garbage V8
 * lets tens of megabytes of them gather, and glibc keeps the most that it ever had.
 */

/** Smaller parts get memory of their own, so that less than about half of a buffer is wasted. */
export const LENT_PART_BYTES_MIN = 32 * 1024
/** Size of each buffer. Larger parts get memory of their own too. */
const BUFFER_BYTES = 69 * 1024
/** Buffers that wait for the next part; more are left to the collector. */
const SPARE_MAX = 128

const spare: ArrayBufferLike[] = []
const lent = new WeakSet<Uint8Array>()

/**
 * Room for a part that is sent once, to one receiver. It may hold bytes of an earlier answer: the
 * caller overwrites all of it. A part that is never returned is ordinary garbage.
 */
export function lendPart(length: number): Uint8Array {
  if (length < LENT_PART_BYTES_MIN || length > BUFFER_BYTES) return new Uint8Array(length)
  const part = new Uint8Array(spare.pop() ?? new ArrayBuffer(BUFFER_BYTES), 0, length)
  lent.add(part)
  return part
}

/** Takes back parts that no one reads any more. Passes over those that are not from `lendPart`. */
export function returnParts(parts: readonly Uint8Array[]): void {
  for (const part of parts) {
    if (lent.delete(part) && spare.length < SPARE_MAX) spare.push(part.buffer)
  }
}

/** Frees the spare buffers: the next load makes them anew. */
export function forgetSpareParts(): void {
  spare.length = 0
}
