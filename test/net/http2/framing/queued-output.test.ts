// Goal: output that many streams share is counted once. Method: hold and release one part for several queues.
import { expect, test } from 'vitest'
import { MemoryBudget } from '../../../../src/base/scheduling/memory-budget.js'
import { QueuedOutput } from '../../../../src/net/http2/framing/queued-output.js'

test('one large event for a hundred watchers does not exhaust the budget', () => {
  const budget = new MemoryBudget(1_000_000)
  const output = new QueuedOutput(budget)
  const event = new Uint8Array(400_000)
  for (let count = 0; count < 100; count++) output.hold(event)
  expect([output.isExhausted, output.connectionBytesMax]).toEqual([false, 125_000])
  const other = new Uint8Array(400_000)
  output.hold(other)
  expect([output.isExhausted, output.connectionBytesMax]).toEqual([true, 0])
  output.release(other)
  for (let count = 0; count < 99; count++) output.release(event)
  expect(budget.bytesOf('output')).toBeGreaterThan(400_000)
  output.release(event)
  expect(budget.bytesOf('output')).toBe(0)
})
