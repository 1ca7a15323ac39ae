// Goal: the key tree stays shallow and dense, and a range query touches few other keys. Method:
// inspect the nodes of a bulk-loaded tree after inserts and removals, and count key accesses.
import { expect, test } from 'vitest'
import { KeyTree } from '../../../../src/core/mvcc/key-index/key-tree.js'
import { KeyTreeBuilder, type Node } from '../../../../src/core/mvcc/key-index/key-tree-builder.js'

const name = (at: number): string => `k${String(at).padStart(6, '0')}`
const range = (from: number, until: number) =>
  Array.from({ length: until - from }, (_, at) => from + at)

/** A tree of `count` live keys, with gaps between them for further keys. */
function built(count: number) {
  const keys = new KeyTreeBuilder()
  for (const at of range(0, count)) keys.append(`${name(at)}000`, at, true)
  const root = keys.tree()
  const seen = { looks: 0 }
  const dead = new Set<number>()
  const tree = new KeyTree((slot) => {
    seen.looks++
    return !dead.has(slot)
  })
  tree.build({ tree: () => root } as KeyTreeBuilder)
  const kill = (at: number): void => {
    dead.add(at)
    tree.addLive(`${name(at)}000`, -1)
  }
  return {
    root,
    tree,
    seen,
    kill,
    /** Inserts `more` ascending keys after the key `at`. */
    addBehind: (at: number, more: number) => {
      for (const next of range(100, 100 + more)) tree.insert(`${name(at)}${next}`, -1)
    },
    remove: (from: number, until: number) => {
      for (const at of range(from, until)) {
        kill(at)
        tree.remove(`${name(at)}000`)
      }
    },
  }
}

const childrenOf = (node: Node | undefined) => (node?.kind === 'inner' ? node.children : [])
const widths = (node: Node | undefined): number[] =>
  childrenOf(node).map((child) => (child.kind === 'leaf' ? child.keys : child.children).length)

function liveSlots(tree: KeyTree, start: string, end: string | undefined, max: number): number[] {
  const slots: number[] = []
  tree.findLive(start, end, max, slots)
  return slots
}

test('a bulk-loaded tree leaves free space in each node, and has no empty node', () => {
  expect([built(0).root.kind, built(56).root.kind]).toEqual(['leaf', 'leaf'])
  expect([57, 112].map((count) => widths(built(count).root))).toEqual([
    [56, 1],
    [56, 56],
  ])
  expect(widths(built(56 * 56).root)).toEqual(range(0, 56).map(() => 56))
  expect(widths(built(56 * 56 + 1).root)).toEqual([56, 1])
})

test('ascending inserts fill leaves completely, and other inserts split them in half', () => {
  const { root, addBehind } = built(112)
  addBehind(0, 8)
  addBehind(111, 8)
  expect(widths(root)).toEqual([64, 64])
  addBehind(1, 1)
  addBehind(112, 1)
  expect(widths(root)).toEqual([32, 33, 64, 1])
})

test('inner nodes are split in the same way', () => {
  const { root, tree, addBehind } = built(2 * 56 * 56)
  for (const leaf of range(0, 8)) addBehind(56 * leaf, 9)
  addBehind(9999, 8 + 8 * 64)
  expect(widths(root)).toEqual([64, 64])
  addBehind(56 * 8, 9)
  addBehind(10_000, 1)
  expect(widths(root)).toEqual([32, 33, 64, 1])
  expect(tree.countLive(name(56 * 56), undefined)).toBe(56 * 56 + 521)
  expect(tree.countLive('', name(56 * 56))).toBe(56 * 56 + 81)
})

test.each([
  ['right', 56, 0],
  ['left', 0, 56],
])('a leaf of 20 keys merges with its %s neighbour when they have 40 keys together', (_, first, second) => {
  const { root, tree, remove } = built(168)
  remove(first, first + 35)
  remove(second, second + 36)
  expect(widths(root).sort()).toEqual([20, 21, 56])
  remove(first + 35, first + 36)
  expect([widths(root), liveSlots(tree, '', undefined, 1000).length]).toEqual([[40, 56], 96])
})

test('a leaf of more than 20 keys is not merged, however small its neighbour is', () => {
  const { root, remove } = built(57)
  remove(0, 35)
  expect(widths(root)).toEqual([21, 1])
})

test('inner nodes merge too, and lookups stay correct', () => {
  const { root, tree, remove } = built(3 * 56 * 56)
  remove(56 * 10, 56 * 102)
  expect(widths(root)).toHaveLength(2)
  const left = [...range(0, 56 * 10), ...range(56 * 102, 3 * 56 * 56)]
  for (const at of range(0, 40).map((step) => step * 28)) {
    expect(liveSlots(tree, name(left[at] ?? 0), undefined, 1)).toEqual([left[at]])
    expect(tree.countLive('', name(left[at] ?? 0))).toBe(at)
  }
})

test('live keys of a range are listed in order up to a limit', () => {
  const { tree, kill } = built(200)
  for (const at of [55, 60]) kill(at)
  const listed = (from: number, end: string | undefined, max: number) =>
    liveSlots(tree, name(from), end, max)
  expect(listed(54, name(62), 99)).toEqual([54, 56, 57, 58, 59, 61])
  expect(listed(54, name(62), 2)).toEqual([54, 56])
  expect(listed(109, `${name(111)}000`, 99)).toEqual([109, 110])
  expect(listed(198, undefined, 99)).toEqual([198, 199])
})

test('a small range query touches no leaf after the range', () => {
  const { root, tree, seen } = built(200)
  Object.defineProperty(childrenOf(root)[2], 'keys', {
    get: () => expect.unreachable('a leaf behind the range was looked at'),
  })
  expect(liveSlots(tree, name(50), name(60), 99)).toHaveLength(10)
  expect(liveSlots(tree, name(50), undefined, 62)).toHaveLength(62)
  // A leaf records whether all its keys are live.
  expect(seen.looks).toBe(0)
})
