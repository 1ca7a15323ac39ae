// Goal: the key tree stays sorted and has correct counts. Method: random inserts, removals and
// marks, compared with a sorted list.
import fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { setSimulationSeam } from '../../../src/base/fault-injection/buggify.js'
import { buildNodes } from '../../../src/base/keys/key-nodes.js'
import { KeyTree } from '../../../src/base/keys/key-tree.js'
import { arenaOf } from './named-slots.js'

afterEach(() => setSimulationSeam(undefined))

const ORDERS = ['ascending', 'descending', 'mixed', 'built'] as const
type Order = (typeof ORDERS)[number]

const name = (at: number): string => `k${String(at).padStart(5, '0')}`

function numbersIn(order: Order, count: number): readonly number[] {
  const numbers = Array.from({ length: count }, (_, at) => at)
  if (order === 'descending') numbers.reverse()
  if (order === 'mixed') numbers.sort((a, b) => ((a * 7919) % 1009) - ((b * 7919) % 1009))
  return numbers
}

function treeOf(numbers: readonly number[], order: Order, live: ReadonlySet<number>): KeyTree {
  const arena = arenaOf(numbers.map((_, at) => name(at)))
  if (order === 'built')
    return new KeyTree(
      arena,
      buildNodes(arena, Uint32Array.from(numbers), (at) => live.has(at)),
    )
  const tree = new KeyTree(arena)
  for (const at of numbers) {
    tree.insert(name(at), at)
    if (!live.has(at)) tree.setLive(name(at), at, false)
  }
  return tree
}

/** Checks ranges whose bounds are at keys, between keys and outside all keys. */
function compare(tree: KeyTree, present: ReadonlySet<number>, live: ReadonlySet<number>): void {
  const sorted = [...present].sort((a, b) => a - b)
  const names = sorted.map(name)
  const liveBelow = [0]
  for (const [at, slot] of sorted.entries()) {
    liveBelow.push((liveBelow[at] ?? 0) + (live.has(slot) ? 1 : 0))
  }
  const placeOf = (bound: string): number => {
    const place = names.findIndex((one) => one >= bound)
    return place < 0 ? names.length : place
  }
  const bounds = [0, 32, 64, 500, 1023].map((part) => names[(part * names.length) >>> 10] ?? 'l')
  for (const start of ['', ...bounds, `${bounds[3]}~`]) {
    for (const end of [undefined, '', ...bounds]) {
      const from = placeOf(start)
      const until = Math.max(from, end === undefined ? names.length : placeOf(end))
      const walked: number[] = []
      tree.walk(start, end, (slot) => walked.push(slot) < 70)
      expect(walked).toEqual(sorted.slice(from, Math.min(until, from + 70)))
      const back: number[] = []
      tree.walkBack(start, end, (slot) => back.push(slot) < 70)
      expect(back.reverse()).toEqual(sorted.slice(Math.max(from, until - 70), until))
      expect(tree.countLive(start, end)).toBe((liveBelow[until] ?? 0) - (liveBelow[from] ?? 0))
    }
  }
  expect(tree.liveCount).toBe(live.size)
}

function check(order: Order, count: number, salt: number): void {
  const numbers = numbersIn(order, count)
  const present = new Set(numbers)
  const live = new Set(numbers.filter((at) => (at + salt) % 3 !== 0))
  const tree = treeOf(numbers, order, live)
  compare(tree, present, live)
  // A range deletion, after which some keys are recreated.
  const [from, until] = [count >>> 2, (count >>> 1) + (salt % 40)]
  const gone: number[] = []
  tree.findLive(name(from), name(until), count, gone)
  tree.endLive(Uint32Array.from(gone))
  const lived = [...live].filter((at) => at >= from && at < until)
  expect(gone).toEqual(lived.sort((a, b) => a - b))
  for (const at of gone) live.delete(at)
  for (const at of gone.filter((slot) => slot % 7 === 0)) {
    live.add(at)
    tree.setLive(name(at), at, true)
  }
  compare(tree, present, live)
  // Removes whole runs of keys, and single keys elsewhere.
  const isRemoved = (at: number): boolean => (at >>> 6) % 3 === salt % 3 || (at + salt) % 5 === 0
  for (const at of numbers.filter(isRemoved)) {
    live.delete(at)
    tree.remove(name(at), at)
    present.delete(at)
  }
  compare(tree, present, live)
  for (const at of numbers.filter((one) => isRemoved(one) && one % 2 === 0)) {
    tree.insert(name(at), at)
    present.add(at)
    live.add(at)
  }
  compare(tree, present, live)
  for (const at of present) {
    live.delete(at)
    tree.remove(name(at), at)
  }
  compare(tree, new Set(), live)
}

test.each(ORDERS)('keeps %s keys in order', (order) => {
  const sizes = fc.integer({ min: 0, max: 400 })
  fc.assert(
    fc.property(sizes, fc.nat(50), (count, salt) => check(order, count, salt)),
    { numRuns: 5 },
  )
  // Three levels, of leaves that are half full.
  setSimulationSeam({
    buggify: () => false,
    mark: () => undefined,
    threshold: (name) => (name === 'large-map/shard-entries' ? 16 : undefined),
  })
  check(order, 2500, 1)
})
