import type { KeyArena } from './key-arena.js'
import { KeyLeaf } from './key-leaf.js'
import type { KeyList } from './key-list.js'
import {
  type Bounded,
  childIndex,
  childOf,
  type KeyNode,
  mergeAround,
  parentOf,
  splitIfFull,
} from './key-nodes.js'
import { KeySnapshot } from './key-snapshot.js'
import { keysOutside, type MaySkip } from './keys-outside.js'

/**
 * A B+ tree of the slots of a `KeyArena`, in the order of their keys. Each key is either live or
 * deleted. Every node counts its live keys, so counting the live keys in a range costs O(log n).
 * A key costs 4 to 8 bytes outside the JavaScript heap.
 *
 * A slot must keep its key while it is in the tree. Methods that take a slot and a key expect the
 * slot's own key, which saves decoding it.
 */
export class KeyTree {
  readonly #keys: KeyArena
  #root: KeyNode

  /** `root` is from `buildNodes`. */
  constructor(keys: KeyArena, root: KeyNode = new KeyLeaf(keys)) {
    this.#keys = keys
    this.#root = root
  }

  get liveCount(): number {
    return this.#root.live
  }

  /** Adds a live key that must be absent. */
  insert(key: string, slot: number): void {
    const upper = this.#insert(this.#root, key, slot)
    if (upper !== undefined) this.#root = parentOf([{ low: '', node: this.#root }, upper])
  }

  /** Makes a deleted key live, or a live key deleted. */
  setLive(key: string, slot: number, isLive: boolean): void {
    let node = this.#root
    for (; node.kind === 'inner'; node = childOf(node, childIndex(node, key)))
      node.live += isLive ? 1 : -1
    node.setLive(node.positionOf(slot), isLive)
  }

  /** Makes live keys deleted. They must be in order. This descends once per leaf. */
  endLive(slots: Uint32Array): void {
    /** Returns how many of the slots from `from` on were in the leaf of `key`. */
    const endInLeaf = (node: KeyNode, key: string, from: number): number => {
      if (node.kind === 'inner') {
        const count = endInLeaf(childOf(node, childIndex(node, key)), key, from)
        node.live -= count
        return count
      }
      let next = from
      let at = node.positionOf(slots[from] as number)
      for (; at < node.width && next < slots.length; at++) {
        if (node.slotAt(at) !== slots[next]) continue
        node.setLive(at, false)
        next++
      }
      return next - from
    }
    for (let from = 0; from < slots.length; )
      from += endInLeaf(this.#root, this.#keys.keyOf(slots[from] as number), from)
  }

  /** Removes a present key. */
  remove(key: string, slot: number): void {
    remove(this.#root, key, slot)
    while (this.#root.kind === 'inner' && this.#root.children.length === 1)
      this.#root = childOf(this.#root, 0)
  }

  /** How many live keys are in [start, end); an undefined end has no bound. */
  countLive(start: string, end: string | undefined): number {
    if (end !== undefined && end <= start) return 0
    const before = start === '' ? 0 : this.#liveBelow(start)
    return (end === undefined ? this.#root.live : this.#liveBelow(end)) - before
  }

  /** Writes the slots of the first `max` live keys of [start, end) into `found`, in order. */
  findLive(
    start: string,
    end: string | undefined,
    max: number,
    found: number[] | Uint32Array,
  ): void {
    let count = 0
    // Deleted keys stay in the tree until they are compacted, and there can be millions.
    const walk: LeafWalk = {
      skipsDeleted: true,
      isDescending: false,
      visit: (leaf, from, until) => {
        count = leaf.findLive(from, until, found, count, max)
        return count < max
      },
    }
    walkLeaves(this.#root, start, end, walk)
  }

  /**
   * Visits the keys of [start, end) in order, live or not, until `visit` returns false. Nothing may
   * be inserted or removed meanwhile.
   */
  walk(start: string, end: string | undefined, visit: (slot: number) => boolean): void {
    walkLeaves(this.#root, start, end, {
      skipsDeleted: false,
      isDescending: false,
      visit: (leaf, from, until) => {
        for (let at = from; at < until; at++) if (!visit(leaf.slotAt(at))) return false
        return true
      },
    })
  }

  /** Like `walk`, in descending order. */
  walkBack(start: string, end: string | undefined, visit: (slot: number) => boolean): void {
    walkLeaves(this.#root, start, end, {
      skipsDeleted: false,
      isDescending: true,
      visit: (leaf, from, until) => {
        for (let at = until - 1; at >= from; at--) if (!visit(leaf.slotAt(at))) return false
        return true
      },
    })
  }

  /**
   * The keys in ascending order, without those that `maySkip` covers. It is asked about ever
   * smaller ranges, so a gap between skipped ranges costs O(log n). The tree must not change
   * meanwhile.
   */
  keysOutside(maySkip: MaySkip): Iterable<string> {
    return keysOutside(this.#root, maySkip)
  }

  /** The current keys in ascending order. It copies no key: a leaf is listed when it changes. */
  snapshot(): KeySnapshot {
    const leaves: (() => KeyList)[] = []
    let length = 0
    walkLeaves(this.#root, undefined, undefined, {
      skipsDeleted: false,
      isDescending: false,
      visit: (leaf) => {
        leaves.push(leaf.snapshot())
        length += leaf.width
        return true
      },
    })
    return new KeySnapshot(leaves, length)
  }

  #liveBelow(key: string): number {
    let node = this.#root
    let count = 0
    while (node.kind === 'inner') {
      const at = childIndex(node, key)
      for (let left = 0; left < at; left++) count += childOf(node, left).live
      node = childOf(node, at)
    }
    return count + node.liveBefore(node.lowerBound(key))
  }

  #insert(node: KeyNode, key: string, slot: number): Bounded | undefined {
    if (node.kind === 'leaf') {
      const at = node.lowerBound(key)
      node.insert(at, slot, true)
      return splitIfFull(this.#keys, node, at)
    }
    node.live++
    const at = childIndex(node, key)
    const upper = this.#insert(childOf(node, at), key, slot)
    if (upper === undefined) return undefined
    node.lows.splice(at + 1, 0, upper.low)
    node.children.splice(at + 1, 0, upper.node)
    return splitIfFull(this.#keys, node, at + 1)
  }
}

function remove(node: KeyNode, key: string, slot: number): void {
  if (node.kind === 'leaf') {
    node.remove(node.positionOf(slot))
    return
  }
  const at = childIndex(node, key)
  const child = childOf(node, at)
  node.live -= child.live
  remove(child, key, slot)
  node.live += child.live
  mergeAround(node, at)
}

interface LeafWalk {
  /** Whether to skip subtrees without a live key. */
  readonly skipsDeleted: boolean
  readonly isDescending: boolean
  /** Gets the positions [from, until) of a leaf that are in the range. False ends the walk. */
  readonly visit: (leaf: KeyLeaf, from: number, until: number) => boolean
}

/**
 * Visits the leaves of [start, end), where an undefined bound excludes nothing. Only the first and
 * the last leaf compare keys. Returns false if the visitor has ended the walk.
 */
function walkLeaves(
  node: KeyNode,
  start: string | undefined,
  end: string | undefined,
  walk: LeafWalk,
): boolean {
  if (walk.skipsDeleted && node.live === 0) return true
  if (node.kind === 'leaf') {
    const from = start === undefined ? 0 : node.lowerBound(start)
    return walk.visit(node, from, end === undefined ? node.width : node.lowerBound(end))
  }
  const first = start === undefined ? 0 : childIndex(node, start)
  const last = end === undefined ? node.children.length - 1 : childIndex(node, end)
  for (let step = 0; step <= last - first; step++) {
    const at = walk.isDescending ? last - step : first + step
    const childStart = at === first ? start : undefined
    if (!walkLeaves(childOf(node, at), childStart, at === last ? end : undefined, walk))
      return false
  }
  return true
}
