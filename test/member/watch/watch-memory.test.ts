// Goal: watches reserve memory until they end, and catching up waits for unread output. Method: a hub with a small budget.
import { expect, test } from 'vitest'
import { MemoryBudget, memoryRejection } from '../../../src/base/scheduling/memory-budget.js'
import { setUp } from './setup.js'
import { TestClient } from './test-client.js'

test('a watch beyond the budget is rejected, and a cancelled one frees its share', () => {
  const budget = new MemoryBudget(2000)
  const client = new TestClient(setUp({ budget }).hub)
  for (const key of ['a', 'b', 'c']) client.create({ key })
  const reasons = () => client.take().map(({ cancelReason }) => cancelReason)
  expect(reasons()).toEqual(['', '', memoryRejection('watches')])
  client.cancel(0)
  client.create({ key: 'c' })
  expect(reasons()).toEqual(['', ''])
  client.stream.close()
  expect(budget.bytesOf('watches')).toBe(0)
})

test('catching up pauses while unread output has exhausted the budget, and loses nothing', () => {
  const budget = new MemoryBudget(100_000)
  const { hub, put, settle } = setUp({ budget })
  const from = put('a', '1')
  const client = new TestClient(hub)
  client.create({ key: 'a', from })
  budget.reserve('output', 90_000)
  put('a', '2')
  expect(hub.syncSome(0)).toBe(false)
  expect(client.take().flatMap(({ events }) => events)).toEqual([])
  expect(hub.nextPassInMs(0)).toBeLessThan(100)
  budget.release('output', 90_000)
  settle()
  expect(client.take().flatMap(({ events }) => events)).toHaveLength(2)
})
