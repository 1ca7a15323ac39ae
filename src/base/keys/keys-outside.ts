import type { KeyLeaf } from './key-leaf.js'
import { childOf, type KeyNode } from './key-nodes.js'

/** Whether an iteration may omit the keys of [start, end). */
export type MaySkip = (start: string, end: string) => boolean

/** The keys of a tree in ascending order; see `KeyTree.keysOutside`. */
export function keysOutside(root: KeyNode, maySkip: MaySkip): Iterable<string> {
  /** The keys of the node lie in [start, end). An undefined end has no bound. */
  function* ofNode(node: KeyNode, start: string, end: string | undefined): Generator<string, void> {
    if (node.kind === 'leaf') return yield* ofLeaf(node)
    const startOf = (at: number): string => (at === 0 ? start : (node.lows[at] as string))
    const endOf = (at: number): string | undefined => node.lows[at + 1] ?? end
    const covers = (first: number, last: number): boolean => {
      const bound = endOf(last)
      return bound !== undefined && maySkip(startOf(first), bound)
    }
    for (const at of uncovered(0, node.children.length, covers))
      yield* ofNode(childOf(node, at), startOf(at), endOf(at))
  }
  function* ofLeaf(leaf: KeyLeaf): Generator<string, void> {
    const covers = (first: number, last: number): boolean =>
      maySkip(leaf.keyAt(first), `${leaf.keyAt(last)}\0`)
    for (const at of uncovered(0, leaf.width, covers)) yield leaf.keyAt(at)
  }
  return ofNode(root, '', undefined)
}

/** The positions of [from, until) that remain when covered halves are left out recursively. */
function* uncovered(
  from: number,
  until: number,
  covers: (first: number, last: number) => boolean,
): Generator<number, void> {
  if (from === until || covers(from, until - 1)) return
  const middle = (from + until) >>> 1
  if (middle === from) yield from
  else {
    yield* uncovered(from, middle, covers)
    yield* uncovered(middle, until, covers)
  }
}
