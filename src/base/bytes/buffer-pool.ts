/**
 * A pool of buffers for the parts of large responses. Without reuse, V8 lets tens of megabytes of
 * them accumulate as garbage, and glibc does not return that peak to the system.
 */

/** Smaller parts are allocated separately, so that at most about half of a buffer is wasted. */
export const POOLED_BYTES_MIN = 32 * 1024
/** Size of each pooled buffer. Larger parts are also allocated separately. */
const BUFFER_BYTES = 69 * 1024
/** Maximum number of free buffers. Further ones are left to the garbage collector. */
const FREE_MAX = 128

/** Free buffers. Only the start of each view matters, not its length. */
const free: Uint8Array[] = []
const acquired = new WeakSet<Uint8Array>()
/** Buffers allocated since the pool was last cleared. */
let allocatedCount = 0

/**
 * Buffers that will stay in the pool are allocated in pairs, a size that glibc returns to the
 * system when freed (bin/etcd). Further buffers are short-lived, and not worth the cost of memory
 * from the system.
 */
function makeBuffer(): Uint8Array {
  if (allocatedCount >= FREE_MAX) return new Uint8Array(BUFFER_BYTES)
  allocatedCount += 2
  const pair = new Uint8Array(2 * BUFFER_BYTES)
  free.push(pair.subarray(BUFFER_BYTES))
  return pair
}

/**
 * Returns a buffer for a part that is sent once, to one receiver. It may hold bytes of an earlier
 * response, so the caller must overwrite all of it. If never released, it is garbage collected.
 */
export function acquireBuffer(length: number): Uint8Array {
  if (length < POOLED_BYTES_MIN || length > BUFFER_BYTES) return new Uint8Array(length)
  const { buffer, byteOffset } = free.pop() ?? makeBuffer()
  const part = new Uint8Array(buffer, byteOffset, length)
  acquired.add(part)
  return part
}

/** Returns buffers that are no longer read to the pool. Ignores those not from `acquireBuffer`. */
export function releaseBuffers(parts: readonly Uint8Array[]): void {
  for (const part of parts) {
    if (acquired.delete(part) && free.length < FREE_MAX) free.push(part)
  }
}

/** Frees the pooled buffers. */
export function clearBufferPool(): void {
  free.length = 0
  allocatedCount = 0
}
