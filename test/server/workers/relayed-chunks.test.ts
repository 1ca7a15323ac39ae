// Goal: a client thread queues one chunk of a response at a time, and asks for more only when it
// has none left. Method: add two chunks before the first is read.
import { expect, test, vi } from 'vitest'
import { RelayedChunks } from '../../../src/server/workers/relayed-chunks.js'

test('chunks are passed on one at a time, and acknowledged after the last', async () => {
  const chunks = new RelayedChunks(2, () => undefined)
  const next = () => new Promise((done) => chunks.next(done))
  const [first, second, acknowledge] = [[Uint8Array.of(1)], [Uint8Array.of(2)], vi.fn()]
  chunks.add(first)
  chunks.add(second)
  chunks.whenRead(acknowledge)
  expect([await next(), acknowledge.mock.calls.length]).toEqual([first, 0])
  expect([await next(), acknowledge.mock.calls.length]).toEqual([second, 1])
})
