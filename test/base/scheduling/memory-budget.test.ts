// Goal: the budget is never exceeded, and no use can exclude the others. Method: reserve until rejected.

import { expect, test } from 'vitest'
import { MemoryAccount } from '../../../src/base/scheduling/memory-account.js'
import {
  MEMORY_USES,
  MemoryBudget,
  type MemoryUse,
} from '../../../src/base/scheduling/memory-budget.js'

function exhaust(budget: MemoryBudget, use: MemoryUse) {
  while (budget.tryReserve(use, 1));
  return budget.bytesOf(use)
}

test('one use gets two thirds, and the next two thirds of the remainder', () => {
  const budget = new MemoryBudget(900)
  expect([exhaust(budget, 'watches'), exhaust(budget, 'proposals')]).toEqual([600, 200])
  expect(budget.rejectionsOf('watches')).toBe(1)
  budget.release('watches', 600)
  expect(exhaust(budget, 'proposals')).toBe(600)
})

test('all uses together stay within the budget', () => {
  const budget = new MemoryBudget(100_000)
  const held = MEMORY_USES.map((use) => exhaust(budget, use))
  expect(Math.min(...held)).toBeGreaterThan(0)
  expect(held.reduce((sum, bytes) => sum + bytes)).toBeLessThanOrEqual(100_000)
})

test('releasing more than was reserved is a bug', () => {
  expect(() => new MemoryBudget(10).release('reads', 1)).toThrow('more memory than was reserved')
})

test('threads share the budget, and the reservations of a thread end with it', () => {
  const main = new MemoryBudget(900)
  main.reserve('watches', 300)
  main.allowThreads(1)
  const shared = main.addThread()
  if (shared === undefined) throw new Error('no row for the thread')
  expect(main.addThread()).toBeUndefined()
  expect(exhaust(MemoryBudget.join(shared), 'streams')).toBe(400)
  expect(main.fits('streams', 1)).toBe(false)
  main.removeThread(shared)
  expect([main.bytesOf('streams'), main.rejectionsOf('streams')]).toEqual([0, 1])
  expect(exhaust(main, 'watches')).toBe(600)
})

test('during a shortage of memory, long-lived uses get an eighth', () => {
  const budget = new MemoryBudget(800)
  budget.setShortOfMemory(true)
  expect([exhaust(budget, 'watches'), exhaust(budget, 'requests')]).toEqual([100, 466])
})

test('a small use is not blamed when another has overdrawn the budget', () => {
  const budget = new MemoryBudget(800)
  budget.reserve('responses', 1000)
  budget.reserve('output', 10)
  expect([budget.isExhausted('responses'), budget.isExhausted('output')]).toEqual([true, false])
})

test('an account serves its allowance from a full budget, and releases everything when closed', () => {
  const budget = new MemoryBudget(90_000)
  const greedy = new MemoryAccount(budget, 'requests', 1000)
  while (greedy.tryCharge(100));
  const modest = new MemoryAccount(budget, 'requests', 1000)
  expect([modest.tryCharge(1000), modest.tryCharge(1)]).toEqual([true, false])
  greedy.close()
  greedy.release(100)
  expect([budget.bytesOf('requests'), greedy.tryCharge(1)]).toEqual([0, false])
  expect(modest.tryCharge(1)).toBe(true)
  modest.release(1)
  expect(budget.bytesOf('requests')).toBe(0)
})

test('an account keeps the reservation for the bytes that it still holds', () => {
  const budget = new MemoryBudget()
  const garbage: number[] = []
  budget.onGarbage = (bytes) => garbage.push(bytes)
  const account = new MemoryAccount(budget, 'requests', 1000)
  account.tryCharge(1000 + 4 * 4096)
  const reserved = [4096, 2 * 4096, 4096].map((bytes) => {
    account.release(bytes)
    return budget.bytesOf('requests')
  })
  expect(reserved).toEqual([3 * 4096, 4096, 0])
  // Only a release of more than one granule counts as garbage.
  expect([garbage, account.isEmpty]).toEqual([[2 * 4096], false])
  account.release(1000)
  expect(account.isEmpty).toBe(true)
})

test('a few proposals fit even if unread output exceeds the budget', () => {
  const budget = new MemoryBudget(256_000)
  budget.reserve('output', 300_000)
  expect([exhaust(budget, 'proposals'), exhaust(budget, 'watches')]).toEqual([1000, 0])
})

test('during a shortage of memory, the reservations grow by at most a quarter of the budget', () => {
  const MEBIBYTE = 1024 ** 2
  const budget = new MemoryBudget(1200 * MEBIBYTE)
  budget.reserve('watches', 500 * MEBIBYTE)
  const fitting = () => [200, 201].map((mebibytes) => budget.fits('output', mebibytes * MEBIBYTE))
  budget.setShortOfMemory(true)
  expect(fitting()).toEqual([true, false])
  budget.setShortOfMemory(false)
  expect(fitting()).toEqual([true, true])
})

test.each([
  'before',
  'during',
])('a guaranteed reservation made %s a shortage leaves the other uses their capacity', (when) => {
  const MEBIBYTE = 1024 ** 2
  const budget = new MemoryBudget(1200 * MEBIBYTE)
  const fitting = () => [200, 201].map((count) => budget.fits('output', count * MEBIBYTE))
  budget.setShortOfMemory(when === 'during')
  const release = budget.reserveGuaranteed('responses', 400 * MEBIBYTE)
  budget.setShortOfMemory(true)
  expect(fitting()).toEqual([true, false])
  release()
  expect([...fitting(), budget.bytesOf('responses')]).toEqual([true, false, 0])
})
