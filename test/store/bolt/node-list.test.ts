// Goal: nodes round-trip, whatever prefixes their keys share. Method: arbitrary keys, with more
// data than one chunk holds.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { NodeList, type PlannedNode } from '../../../src/store/bolt/node-list.js'

const bytesMax = { maxLength: 12 }
const node = fc.record({
  firstKey: fc.oneof(fc.uint8Array(bytesMax), fc.uint8Array({ ...bytesMax, max: 1 })),
  count: fc.oneof(fc.integer({ min: 1, max: 300 }), fc.constant(128)),
  pages: fc.integer({ min: 1, max: 600_000 }),
})

const textOf = ({ firstKey, count, pages }: PlannedNode): string =>
  `${Buffer.from(firstKey).toString('latin1')} ${count} ${pages}`

function check(nodes: readonly PlannedNode[]): void {
  const list = new NodeList()
  for (const each of nodes) list.push(each)
  expect(Array.from(list, textOf)).toEqual(nodes.map(textOf))
  expect(list.length).toBe(nodes.length)
  expect(list.pages).toBe(nodes.reduce((sum, { pages }) => sum + pages, 0))
}

test('arbitrary nodes round-trip', () => {
  fc.assert(fc.property(fc.array(node), check))
})

test('nodes round-trip across chunks, including a key larger than a chunk', () => {
  const keyOf = (at: number): Uint8Array =>
    at === 700 ? new Uint8Array(100_000).fill(7) : Buffer.from(`${at * 7919}${'_'.repeat(at % 90)}`)
  const nodes = Array.from({ length: 9000 }, (_, at) => ({
    firstKey: Uint8Array.from(keyOf(at)),
    count: 1 + (at % 200),
    pages: 1 + (at % 3),
  }))
  check(nodes)
})
