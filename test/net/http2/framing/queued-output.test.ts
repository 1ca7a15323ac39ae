// Goal: output that many streams share is counted once. Method: hold and release one part for several queues.
import { expect, test } from 'vitest'
import { MemoryBudget } from '../../../../src/base/scheduling/memory-budget.js'
import { QueuedOutput } from '../../../../src/net/http2/framing/queued-output.js'

test('one large event for a hundred watchers does not exhaust the budget', () => {
  const budget = new MemoryBudget(1_000_000)
  const output = new QueuedOutput(budget)
  const event = new Uint8Array(400_000)
  for (let count = 0; count < 100; count++) output.hold(event)
  expect(output.isExhausted).toBe(false)
  const other = new Uint8Array(400_000)
  output.hold(other)
  expect(output.isExhausted).toBe(true)
  output.release(other)
  for (let count = 0; count < 99; count++) output.release(event)
  expect(budget.bytesOf('output')).toBeGreaterThan(400_000)
  output.release(event)
  expect(budget.bytesOf('output')).toBe(0)
})

test('output is large once the queues of all connections take 1/32 of the budget', () => {
  const output = new QueuedOutput(new MemoryBudget(1_000_000))
  output.hold(new Uint8Array(20_000))
  expect(output.isLarge).toBe(false)
  output.hold(new Uint8Array(20_000))
  expect(output.isLarge).toBe(true)
})
