import { invariant } from '../invariant.js'

/** The heap index of an item that is in no heap. */
export const NOT_IN_HEAP = -1

/** The order of the items, and accessors for the heap index, which each item stores. */
export interface HeapAccess<T> {
  isSooner(one: T, other: T): boolean
  heapIndex(item: T): number
  setHeapIndex(item: T, index: number): void
}

/**
 * A binary min-heap. Items store their own index, so any of them can be moved or removed in
 * O(log n), without a search or an allocation. It makes the same moves as Go's `container/heap`,
 * which decide the order of equal items: v2 nodes must expire in the same order as in etcd.
 */
export class IndexedHeap<T> {
  readonly #items: T[] = []
  readonly #access: HeapAccess<T>

  constructor(access: HeapAccess<T>) {
    this.#access = access
  }

  get size(): number {
    return this.#items.length
  }

  /** The item that is due first; undefined when the heap is empty. */
  get soonest(): T | undefined {
    return this.#items[0]
  }

  /** `soonest` and all items that are equal to it. Cost: their number. */
  allSoonest(): T[] {
    const items = this.#items
    const found = items.slice(0, 1)
    for (const parent of found) {
      const left = 2 * this.#access.heapIndex(parent) + 1
      for (const child of items.slice(left, left + 2))
        if (!this.#access.isSooner(parent, child)) found.push(child)
    }
    return found
  }

  /** Inserts the item, or repositions it after its due time changed. Cost: O(log n). */
  put(item: T): void {
    const index = this.#access.heapIndex(item)
    if (index === NOT_IN_HEAP) {
      this.#store(item, this.#items.length)
      this.#siftUp(this.#items.length - 1)
      return
    }
    invariant(this.#items[index] === item, 'an item stores its heap index')
    if (!this.#siftDown(index)) this.#siftUp(index)
  }

  /** Removes the item. Returns whether it was in the heap. Cost: O(log n). */
  maybeRemove(item: T): boolean {
    const index = this.#access.heapIndex(item)
    if (index === NOT_IN_HEAP) return false
    invariant(this.#items[index] === item, 'an item stores its heap index')
    const last = this.#items.pop() as T
    this.#access.setHeapIndex(item, NOT_IN_HEAP)
    if (last !== item) {
      this.#store(last, index)
      if (!this.#siftDown(index)) this.#siftUp(index)
    }
    return true
  }

  clear(): void {
    for (const item of this.#items) this.#access.setHeapIndex(item, NOT_IN_HEAP)
    this.#items.length = 0
  }

  #store(item: T, index: number): void {
    this.#items[index] = item
    this.#access.setHeapIndex(item, index)
  }

  #siftUp(from: number): void {
    const item = this.#items[from] as T
    let index = from
    while (index > 0) {
      const parentIndex = (index - 1) >> 1
      const parent = this.#items[parentIndex] as T
      if (!this.#access.isSooner(item, parent)) break
      this.#store(parent, index)
      index = parentIndex
    }
    if (index !== from) this.#store(item, index)
  }

  /** Returns whether the item moved. */
  #siftDown(from: number): boolean {
    const item = this.#items[from] as T
    const count = this.#items.length
    let index = from
    for (;;) {
      let childIndex = 2 * index + 1
      if (childIndex >= count) break
      let child = this.#items[childIndex] as T
      if (childIndex + 1 < count) {
        const right = this.#items[childIndex + 1] as T
        if (this.#access.isSooner(right, child)) {
          child = right
          childIndex++
        }
      }
      if (!this.#access.isSooner(child, item)) break
      this.#store(child, index)
      index = childIndex
    }
    if (index === from) return false
    this.#store(item, index)
    return true
  }
}
