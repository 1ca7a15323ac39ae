/**
 * Small byte arrays share slabs of this size, so that hundreds need one off-heap allocation. The
 * allocator returns a block of this size, unlike a smaller one, to the system when it is freed
 * (bin/etcd).
 */
const SLAB_BYTES = 256 * 1024
/** Larger arrays are allocated separately, so that a slab is never wasted on one. */
const SLAB_ITEM_BYTES_MAX = 16 * 1024

let slab = new Uint8Array(SLAB_BYTES)
let slabUsed = 0

/**
 * Copies `bytes[start, end)` into a shared slab, at a third of the cost of a separate allocation. A
 * slab lives as long as any view of it, so use this for data that is freed in allocation order.
 */
export function copyToSlab(bytes: Uint8Array, start = 0, end = bytes.length): Uint8Array {
  const length = end - start
  if (length > SLAB_ITEM_BYTES_MAX) return bytes.slice(start, end)
  const copy = allocate(length)
  copy.set(start === 0 && end === bytes.length ? bytes : bytes.subarray(start, end))
  return copy
}

/** A zeroed array, in a shared slab if it is small. See `copyToSlab`. */
export function allocate(length: number): Uint8Array {
  if (length > SLAB_ITEM_BYTES_MAX) return new Uint8Array(length)
  if (slabUsed + length > SLAB_BYTES) {
    slab = new Uint8Array(SLAB_BYTES)
    slabUsed = 0
  }
  const at = slabUsed
  slabUsed += length
  // `subarray` looks up the species constructor first, and takes twice as long.
  return new Uint8Array(slab.buffer, at, length)
}
