// Goal: a client thread queues one chunk of a response at a time, and asks for more only when it
// has none left. Method: add two chunks before the first is read.
import { expect, test, vi } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { RelayedChunks } from '../../../src/server/workers/relayed-chunks.js'

test('chunks are passed on one at a time, and acknowledged after the last', async () => {
  const chunks = new RelayedChunks(2, undefined, () => undefined)
  const next = () => new Promise((done) => chunks.next(done))
  const [first, second, acknowledge] = [[Uint8Array.of(1)], [Uint8Array.of(2)], vi.fn()]
  chunks.add(first)
  chunks.add(second)
  chunks.whenRead(acknowledge)
  expect([await next(), acknowledge.mock.calls.length]).toEqual([first, 0])
  expect([await next(), acknowledge.mock.calls.length]).toEqual([second, 1])
})

test('a chunk is reserved until it is passed on, or the response is closed', async () => {
  const budget = new MemoryBudget()
  const chunks = new RelayedChunks(30, budget, () => undefined)
  chunks.add([new Uint8Array(10)])
  chunks.add([new Uint8Array(20)])
  expect(budget.bytesOf('output')).toBe(30)
  await new Promise((done) => chunks.next(done))
  expect(budget.bytesOf('output')).toBe(20)
  chunks.close()
  chunks.add([new Uint8Array(40)])
  expect(budget.bytesOf('output')).toBe(0)
})
