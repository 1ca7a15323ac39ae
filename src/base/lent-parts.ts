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

/** Each marks where a free buffer begins, whatever its own length. */
const spare: Uint8Array[] = []
const lent = new WeakSet<Uint8Array>()
/** Buffers that were made since the spare ones were freed. */
let madeCount = 0

/**
 * Those that will be kept are made in pairs, a size that glibc returns to the system (bin/etcd).
 * Further ones are garbage soon, and memory from the system costs more than they do.
 */
function makeBuffer(): Uint8Array {
  if (madeCount >= SPARE_MAX) return new Uint8Array(BUFFER_BYTES)
  madeCount += 2
  const pair = new Uint8Array(2 * BUFFER_BYTES)
  spare.push(pair.subarray(BUFFER_BYTES))
  return pair
}

/**
 * Room for a part that is sent once, to one receiver. It may hold bytes of an earlier answer: the
 * caller overwrites all of it. A part that is never returned is ordinary garbage.
 */
export function lendPart(length: number): Uint8Array {
  if (length < LENT_PART_BYTES_MIN || length > BUFFER_BYTES) return new Uint8Array(length)
  const { buffer, byteOffset } = spare.pop() ?? makeBuffer()
  const part = new Uint8Array(buffer, byteOffset, length)
  lent.add(part)
  return part
}

/** Takes back parts that no one reads any more. Passes over those that are not from `lendPart`. */
export function returnParts(parts: readonly Uint8Array[]): void {
  for (const part of parts) {
    if (lent.delete(part) && spare.length < SPARE_MAX) spare.push(part)
  }
}

/** Frees the spare buffers: the next load makes them anew. */
export function forgetSpareParts(): void {
  spare.length = 0
  madeCount = 0
}
