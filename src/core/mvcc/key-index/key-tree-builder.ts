import { invariant } from '../../../base/invariant.js'

/** Width of bulk-loaded nodes, which leaves some capacity for later inserts. */
const BUILT_WIDTH = 56

/** A leaf of the B+ tree of KeyTree. */
export interface Leaf {
  readonly kind: 'leaf'
  keys: string[]
  slots: number[]
  /** How many of its keys are live. */
  live: number
  next: Leaf | undefined
}

/** An inner node of that tree. */
export interface Inner {
  readonly kind: 'inner'
  /** For i > 0, `lows[i]` is a lower bound on the keys of `children[i]`. `lows[0]` is unused. */
  lows: string[]
  children: Node[]
  live: number
}

export type Node = Leaf | Inner

interface Bounded {
  /** The first key of the subtree. */
  readonly low: string
  readonly node: Node
}

/** Bulk-loads a B+ tree from sorted keys. Only neighbouring keys are compared. */
export class KeyTreeBuilder {
  readonly #leaves: Leaf[] = []
  /** The contents of the next leaf. Leaves get copies, which have no spare capacity. */
  readonly #keys: string[] = []
  readonly #slots: number[] = []
  /** Number of used elements in those two arrays. */
  #width = 0
  #live = 0
  #last: string | undefined
  #isTaken = false

  /** Adds a key, which must be above the last one. */
  append(key: string, slot: number, isLive: boolean): void {
    invariant(!this.#isTaken, 'no key is added after the tree is built')
    invariant(this.#last === undefined || this.#last < key, 'keys are added in order')
    this.#last = key
    this.#keys[this.#width] = key
    this.#slots[this.#width++] = slot
    if (isLive) this.#live++
    if (this.#width === BUILT_WIDTH) this.#endLeaf()
  }

  #endLeaf(): void {
    const leaf: Leaf = {
      kind: 'leaf',
      keys: this.#keys.slice(0, this.#width),
      slots: this.#slots.slice(0, this.#width),
      live: this.#live,
      next: undefined,
    }
    const before = this.#leaves[this.#leaves.length - 1]
    if (before !== undefined) before.next = leaf
    this.#leaves.push(leaf)
    this.#width = 0
    this.#live = 0
  }

  /** Builds the tree and returns its root. Call this only once. */
  tree(): Node {
    invariant(!this.#isTaken, 'the tree is taken once')
    this.#isTaken = true
    if (this.#width > 0 || this.#leaves.length === 0) this.#endLeaf()
    let level: Bounded[] = this.#leaves.map((node) => ({ low: node.keys[0] ?? '', node }))
    while (level.length > 1) level = parentsOf(level)
    return (level[0] as Bounded).node
  }
}

function parentsOf(children: readonly Bounded[]): Bounded[] {
  const parents: Bounded[] = []
  for (let at = 0; at < children.length; at += BUILT_WIDTH) {
    const part = children.slice(at, at + BUILT_WIDTH)
    const node: Inner = {
      kind: 'inner',
      lows: part.map((child) => child.low),
      children: part.map((child) => child.node),
      live: part.reduce((sum, child) => sum + child.node.live, 0),
    }
    parents.push({ low: node.lows[0] as string, node })
  }
  return parents
}
