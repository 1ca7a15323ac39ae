// Goal: nodes expire in order, regardless of earlier removals. Method: several insertion orders,
// compared with a sorted list.
import { expect, test } from 'vitest'
import { TreeNode } from '../../../src/core/v2store/node.js'
import { TtlHeap } from '../../../src/core/v2store/ttl-heap.js'

const nodeAt = (end: number): TreeNode =>
  new TreeNode({
    path: `/1/${end}`,
    createdIndex: 1,
    isDirectory: false,
    expiry: { ns: BigInt(end) },
  })

test.each([
  1, 7, 11, 36,
])('expirations inserted with stride %i stay sorted when every third is removed', (step) => {
  const heap = new TtlHeap()
  const nodes = Array.from({ length: 37 }, (_, at) => nodeAt((at * step) % 37))
  for (const node of nodes) heap.push(node)
  const left = nodes.filter((node, at) => {
    if (at % 3 !== 1) return true
    expect([heap.maybeRemove(node), heap.maybeRemove(node)]).toEqual([true, false])
    return false
  })
  const ends = left.map(({ path }) => path).sort((a, b) => Number(a.slice(3)) - Number(b.slice(3)))
  for (const [at, path] of ends.entries()) {
    const { size, soonest } = heap
    expect([size, soonest?.path]).toEqual([ends.length - at, path])
    if (soonest !== undefined) heap.maybeRemove(soonest)
  }
  expect([heap.size, heap.soonest]).toEqual([0, undefined])
})

test("nodes with equal expirations leave in the order of Go's heap", () => {
  const heap = new TtlHeap()
  const nodes = [1, 2, 3, 4, 5].map(() => nodeAt(9))
  for (const node of nodes) heap.push(node)
  const order: number[] = []
  for (let node = heap.soonest; node !== undefined; node = heap.soonest) {
    order.push(nodes.indexOf(node) + 1)
    heap.maybeRemove(node)
  }
  expect(order).toEqual([1, 5, 4, 3, 2])
})
