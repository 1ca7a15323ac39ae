/** The heap against sorting: random puts, moves and removals of many items. */
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { IndexedHeap, NOT_IN_HEAP } from '../../../src/base/collections/indexed-heap.js'

interface Item {
  dueMs: number
  heapIndex: number
}

const access = {
  isSooner: (one: Item, other: Item) => one.dueMs < other.dueMs,
  heapIndex: (item: Item) => item.heapIndex,
  setHeapIndex: (item: Item, heapIndex: number) => {
    item.heapIndex = heapIndex
  },
}

test('the top of the heap is the earliest item after any inserts, updates and removals', () => {
  const step = fc.record({
    at: fc.nat({ max: 60 }),
    dueMs: fc.nat({ max: 200 }),
    isPut: fc.boolean(),
  })
  fc.assert(
    fc.property(fc.array(step, { maxLength: 300, size: 'max' }), (steps) => {
      const heap = new IndexedHeap<Item>(access)
      const items = Array.from({ length: 61 }, () => ({ dueMs: 0, heapIndex: NOT_IN_HEAP }))
      const present = new Set<Item>()
      for (const { at, dueMs, isPut } of steps) {
        const item = items[at] as Item
        if (isPut) {
          item.dueMs = dueMs
          heap.put(item)
          present.add(item)
        } else {
          expect(heap.maybeRemove(item)).toBe(present.delete(item))
        }
        const least = Math.min(...[...present].map((one) => one.dueMs))
        expect(heap.size).toBe(present.size)
        expect(heap.soonest?.dueMs ?? Number.POSITIVE_INFINITY).toBe(least)
      }
      heap.clear()
      expect(items.every((item) => item.heapIndex === NOT_IN_HEAP)).toBe(true)
    }),
    { numRuns: 50 },
  )
})

test("equal items leave in the order of Go's heap", () => {
  const heap = new IndexedHeap<Item>(access)
  const items = Array.from({ length: 5 }, () => ({ dueMs: 9, heapIndex: NOT_IN_HEAP }))
  for (const item of items) heap.put(item)
  const order: number[] = []
  for (let item = heap.soonest; item !== undefined; item = heap.soonest) {
    order.push(items.indexOf(item) + 1)
    heap.maybeRemove(item)
  }
  expect(order).toEqual([1, 5, 4, 3, 2])
})
