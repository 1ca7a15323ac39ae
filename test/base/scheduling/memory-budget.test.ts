// Goal: the budget is never exceeded, and no use can exclude the others. Method: reserve until rejected.
import { expect, test } from 'vitest'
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
