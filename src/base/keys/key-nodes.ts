/** The nodes of a `KeyTree`, and how they are split, merged and bulk-loaded. */
import { threshold } from '../fault-injection/buggify.js'
import { invariant } from '../invariant.js'
import type { KeyArena } from './key-arena.js'
import { KeyLeaf } from './key-leaf.js'

/** A leaf with this many keys is split. Each leaf costs the garbage collector four objects. */
const LEAF_WIDTH_MAX = 256
/** An inner node with this many children is split. */
const INNER_WIDTH_MAX = 64
/** Neighbours are merged if they fill at most this fraction of one node together. */
const MERGED_SHARE = 5 / 8
/** Bulk-loaded nodes are filled to this fraction, which leaves capacity for later inserts. */
const BUILT_SHARE = 7 / 8

export interface Inner {
  readonly kind: 'inner'
  /** For i > 0, `lows[i]` is above the keys of the earlier children, and not above any other. */
  lows: string[]
  children: KeyNode[]
  live: number
}

export type KeyNode = KeyLeaf | Inner

/** A node with the lower bound of its keys. */
export interface Bounded {
  readonly low: string
  readonly node: KeyNode
}

const leafWidthMax = (): number => Math.max(2, threshold('large-map/shard-entries', LEAF_WIDTH_MAX))
const widthMaxOf = (node: KeyNode): number =>
  node.kind === 'leaf' ? leafWidthMax() : INNER_WIDTH_MAX
const widthOf = (node: KeyNode): number =>
  node.kind === 'leaf' ? node.width : node.children.length

export function childOf(node: Inner, at: number): KeyNode {
  const child = node.children[at]
  invariant(child !== undefined, 'an inner node has a child for each bound')
  return child
}

/** The child in which `key` is, or would be. */
export function childIndex({ lows }: Inner, key: string): number {
  let low = 0
  let high = lows.length - 1
  while (low < high) {
    const middle = (low + high + 1) >>> 1
    if ((lows[middle] as string) <= key) low = middle
    else high = middle - 1
  }
  return low
}

/** The parent of consecutive nodes. */
export function parentOf(children: readonly Bounded[]): Inner {
  return {
    kind: 'inner',
    lows: children.map(({ low }) => low),
    children: children.map(({ node }) => node),
    live: children.reduce((sum, { node }) => sum + node.live, 0),
  }
}

/**
 * Splits a node if the last insert has filled it, and returns the upper part. Keys inserted in
 * ascending order leave full nodes behind. Otherwise a node is split in half.
 */
export function splitIfFull(
  keys: KeyArena,
  node: KeyNode,
  insertedAt: number,
): Bounded | undefined {
  const width = widthOf(node)
  if (width < widthMaxOf(node)) return undefined
  const cut = insertedAt === width - 1 ? insertedAt : width >>> 1
  if (node.kind === 'leaf') {
    const upper = new KeyLeaf(keys)
    node.moveTo(upper, cut)
    // With a higher bound, each key that descends towards the full leaf would split it again.
    return { low: `${node.keyAt(cut - 1)}\0`, node: upper }
  }
  const lows = node.lows.splice(cut)
  const upper = parentOf(
    node.children.splice(cut).map((child, at) => ({ low: lows[at] as string, node: child })),
  )
  node.live -= upper.live
  return { low: lows[0] as string, node: upper }
}

/** Merges the child at `at` with a neighbour if it is empty, or if both are small. */
export function mergeAround(parent: Inner, at: number): void {
  const child = childOf(parent, at)
  const mergedMax = widthMaxOf(child) * MERGED_SHARE
  if (widthOf(child) > mergedMax / 2) return
  for (let left = at; left >= Math.max(0, at - 1); left--) {
    if (left + 1 === parent.children.length) continue
    const first = childOf(parent, left)
    const second = childOf(parent, left + 1)
    if (widthOf(child) > 0 && widthOf(first) + widthOf(second) > mergedMax) continue
    const [low] = parent.lows.splice(left + 1, 1)
    parent.children.splice(left + 1, 1)
    if (first.kind === 'leaf' && second.kind === 'leaf') second.moveTo(first, 0)
    else if (first.kind === 'inner' && second.kind === 'inner') {
      first.lows.push(low as string, ...second.lows.slice(1))
      first.children.push(...second.children)
      first.live += second.live
    }
    return
  }
}

/** The root of a tree of these slots, which must be in the order of their keys. */
export function buildNodes(
  keys: KeyArena,
  slots: Uint32Array,
  isLive: (slot: number) => boolean,
): KeyNode {
  const capacity = leafWidthMax()
  const leafWidth = Math.floor(capacity * BUILT_SHARE)
  let level: Bounded[] = []
  for (let from = 0; from < slots.length; from += leafWidth) {
    const leaf = new KeyLeaf(keys, capacity)
    for (let at = from; at < Math.min(from + leafWidth, slots.length); at++)
      leaf.insert(leaf.width, slots[at] as number, isLive(slots[at] as number))
    level.push({ low: leaf.keyAt(0), node: leaf })
  }
  while (level.length > 1) level = parentsOf(level)
  return level[0]?.node ?? new KeyLeaf(keys)
}

function parentsOf(children: readonly Bounded[]): Bounded[] {
  const width = INNER_WIDTH_MAX * BUILT_SHARE
  const parents: Bounded[] = []
  for (let at = 0; at < children.length; at += width) {
    const node = parentOf(children.slice(at, at + width))
    parents.push({ low: node.lows[0] as string, node })
  }
  return parents
}
