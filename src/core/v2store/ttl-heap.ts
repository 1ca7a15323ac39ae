/**
 * A binary min-heap of the nodes with a TTL, ordered by expiry. Each node stores its heap index.
 */
import { invariant } from '../../base/invariant.js'
import type { TreeNode } from './node.js'

/**
 * The order of nodes with the same expiry depends on the heap's moves, which follow only from the
 * sequence of operations. Members therefore agree, unless one has loaded a snapshot.
 */
export class TtlHeap {
  readonly #nodes: TreeNode[] = []

  /** Number of nodes with a TTL. */
  get size(): number {
    return this.#nodes.length
  }

  /** The node that expires first, if any. */
  get soonest(): TreeNode | undefined {
    return this.#nodes[0]
  }

  /** Adds a node that has an expiry and is not yet here. Cost: log n. */
  push(node: TreeNode): void {
    invariant(node.heapIndex === -1, 'a node is in the heap once')
    invariant(node.expiry !== undefined, 'only a node with an expiry is in the heap')
    this.#store(node, this.#nodes.length)
    this.#siftUp(node.heapIndex)
  }

  /** Removes `node`. Returns whether it was in the heap. Cost: log n. */
  maybeRemove(node: TreeNode): boolean {
    const index = node.heapIndex
    if (index === -1) return false
    invariant(this.#at(index) === node, 'a node stores its heap index')
    const last = this.#nodes.pop()
    invariant(last !== undefined, 'a heap with a node is not empty')
    node.heapIndex = -1
    if (last !== node) {
      this.#store(last, index)
      if (!this.#siftDown(index)) this.#siftUp(index)
    }
    return true
  }

  #at(index: number): TreeNode {
    const node = this.#nodes[index]
    invariant(node !== undefined, 'a heap index holds a node')
    return node
  }

  #store(node: TreeNode, index: number): void {
    this.#nodes[index] = node
    node.heapIndex = index
  }

  #isSooner(a: number, b: number): boolean {
    return expiryOf(this.#at(a)) < expiryOf(this.#at(b))
  }

  #swap(a: number, b: number): void {
    const [left, right] = [this.#at(a), this.#at(b)]
    this.#store(right, a)
    this.#store(left, b)
  }

  #siftUp(from: number): void {
    let index = from
    while (index > 0) {
      const parent = (index - 1) >> 1
      if (!this.#isSooner(index, parent)) return
      this.#swap(index, parent)
      index = parent
    }
  }

  /** Returns whether the node moved. */
  #siftDown(from: number): boolean {
    let index = from
    for (;;) {
      const left = 2 * index + 1
      if (left >= this.size) break
      const right = left + 1
      const sooner = right < this.size && this.#isSooner(right, left) ? right : left
      if (!this.#isSooner(sooner, index)) break
      this.#swap(index, sooner)
      index = sooner
    }
    return index > from
  }
}

function expiryOf(node: TreeNode): bigint {
  invariant(node.expiry !== undefined, 'a node in the heap has an expiry')
  return node.expiry.ns
}
