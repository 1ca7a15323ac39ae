// Goal: the limit on list elements admits what --max-txn-ops allows. Method: every split of that
// limit between two levels of a transaction.
import { expect, test } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { callMemoryOf } from '../../../src/server/client-port/call-memory-of.js'

/** The budget under the smallest supported memory limit. */
const budget = new MemoryBudget(150 * 1024 * 1024)

test.each([
  1, 127, 128, 256,
])('--max-txn-ops=%i allows every transaction that is nested once', (limit) => {
  const { elementsMax } = callMemoryOf(budget, limit)
  for (let outer = 1; outer <= limit; outer++) {
    const nested = 3 * (limit - outer)
    expect(3 * outer + 2 * outer * nested).toBeLessThanOrEqual(elementsMax)
  }
})

test('a high --max-txn-ops allows every flat transaction, and bounds the nested ones', () => {
  expect(callMemoryOf(budget, 200_000).elementsMax).toBe(600_000)
  expect(callMemoryOf(new MemoryBudget(), 10_000).elementsMax).toBe(2 ** 18)
})
