/**
 * Small byte arrays share slabs of this size, so that hundreds need one off-heap allocation. The
 * allocator returns a block of this size, unlike a smaller one, to the system when it is freed
 * (bin/etcd).
 */
export const SLAB_BYTES = 256 * 1024
/** Larger arrays are allocated separately, so that a slab is never wasted on one. */
export const SLAB_ITEM_BYTES_MAX = 16 * 1024

/**
 * Allocates small arrays from slabs, at a third of the cost of a separate allocation. A slab lives
 * as long as any view of it, so each allocator serves one kind of data, which is freed in about the
 * order of allocation. Code that keeps such an array for longer must copy it: see `ownedBytes`.
 */
export class SlabAllocator {
  #slab = new ArrayBuffer(0)
  #freeBytes = -1

  /** A zeroed array. */
  allocate(length: number): Uint8Array {
    if (length > SLAB_ITEM_BYTES_MAX) return new Uint8Array(length)
    if (length > this.#freeBytes) {
      this.#slab = new ArrayBuffer(SLAB_BYTES)
      this.#freeBytes = SLAB_BYTES
    }
    const at = SLAB_BYTES - this.#freeBytes
    this.#freeBytes -= length
    return new Uint8Array(this.#slab, at, length)
  }

  copy(bytes: Uint8Array): Uint8Array {
    if (bytes.length > SLAB_ITEM_BYTES_MAX) return new Uint8Array(bytes)
    const copy = this.allocate(bytes.length)
    copy.set(bytes)
    return copy
  }
}
