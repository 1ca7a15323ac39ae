// Goal: the key tree stays shallow and dense, and a range query touches few other keys. Method:
// inspect the nodes of a bulk-loaded tree after inserts and removals, and count key accesses.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { setSimulationSeam } from '../../../src/base/fault-injection/buggify.js'
import { buildNodes, type KeyNode } from '../../../src/base/keys/key-nodes.js'
import { KeyTree } from '../../../src/base/keys/key-tree.js'
import { NamedSlots } from './named-slots.js'

// Leaves are as wide as inner nodes here, which keeps the trees small.
beforeEach(() =>
  setSimulationSeam({
    buggify: () => false,
    mark: () => undefined,
    threshold: (name) => (name === 'large-map/shard-entries' ? 64 : undefined),
  }),
)
afterEach(() => setSimulationSeam(undefined))

const name = (at: number): string => `k${String(at).padStart(6, '0')}`
const range = (from: number, until: number) =>
  Array.from({ length: until - from }, (_, at) => from + at)

/** A tree of `count` live keys, with gaps between them for further keys. */
function built(count: number) {
  const slots = new NamedSlots()
  const sorted = Uint32Array.from(range(0, count), (at) => slots.slotOf(`${name(at)}000`))
  const root = buildNodes(slots.arena, sorted, () => true)
  const tree = new KeyTree(slots.arena, root)
  const add = (key: string): void => tree.insert(key, slots.slotOf(key))
  return {
    root,
    tree,
    arena: slots.arena,
    add,
    kill: (at: number) => tree.setLive(`${name(at)}000`, at, false),
    /** Inserts `more` ascending keys after the key `at`. */
    addBehind: (at: number, more: number) => {
      for (const next of range(100, 100 + more)) add(`${name(at)}${next}`)
    },
    remove: (from: number, until: number) => {
      for (const at of range(from, until)) tree.remove(`${name(at)}000`, at)
    },
  }
}

const childrenOf = (node: KeyNode | undefined) => (node?.kind === 'inner' ? node.children : [])
const widths = (node: KeyNode | undefined): number[] =>
  childrenOf(node).map((child) => (child.kind === 'leaf' ? child.width : child.children.length))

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
  addBehind(0, 7)
  addBehind(111, 7)
  expect(widths(root)).toEqual([63, 63])
  addBehind(1, 1)
  addBehind(112, 1)
  expect(widths(root)).toEqual([32, 32, 63, 1])
})

test('keys that descend towards a full leaf share their leaves', () => {
  const { root, add, addBehind } = built(112)
  addBehind(111, 7)
  for (const at of range(200, 240).reverse()) add(name(at))
  expect(widths(root)).toEqual([56, 63, 40])
})

test('inner nodes are split in the same way', () => {
  const { root, tree, addBehind } = built(2 * 56 * 56)
  for (const leaf of range(0, 7)) addBehind(56 * leaf, 8)
  addBehind(9999, 7 + 7 * 63)
  expect(widths(root)).toEqual([63, 63])
  addBehind(56 * 8, 8)
  addBehind(10_000, 1)
  expect(widths(root)).toEqual([32, 32, 63, 1])
  expect(tree.countLive(name(56 * 56), undefined)).toBe(56 * 56 + 449)
  expect(tree.countLive('', name(56 * 56))).toBe(56 * 56 + 64)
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

test('an empty leaf is dropped, however large its neighbours are', () => {
  const { root, remove } = built(168)
  remove(56, 112)
  expect(widths(root)).toEqual([56, 56])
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

test('a range query compares keys only in its first and last leaf', () => {
  const { tree, arena } = built(2000)
  const compare = vi.spyOn(arena, 'compare')
  expect(liveSlots(tree, name(50), name(1500), 9999)).toHaveLength(1450)
  expect(new Set(compare.mock.calls.map(([slot]) => Math.floor(slot / 56)))).toEqual(
    new Set([0, 26]),
  )
})
