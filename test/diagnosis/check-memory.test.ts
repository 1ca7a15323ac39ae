// Goal: doctor and the console report the members that reject writes for lack of memory. Method:
// the metrics that members publish, with and without a shortage of memory.
import { expect, test } from 'vitest'
import { Metrics } from '../../src/api/ops/metrics.js'
import { diagnosticMetrics } from '../../src/api/v3/overview/diagnostic-metrics.js'
import { MemoryBudget } from '../../src/base/scheduling/memory-budget.js'
import { checkMemory } from '../../src/diagnosis/check-memory.js'
import type { Examination } from '../../src/diagnosis/examination.js'
import { MemberMetrics } from '../../src/diagnosis/member-metrics.js'
import { feedBudgetMetrics } from '../../src/server/memory/budget-metrics.js'
import { optionsWith } from '../member/options-with.js'

async function findingsOf(...pressures: readonly boolean[]) {
  const observations = pressures.map(async (isShortOfMemory, at) => {
    const metrics = new Metrics()
    const budget = new MemoryBudget()
    feedBudgetMetrics(metrics, budget)
    budget.setShortOfMemory(isShortOfMemory)
    const page = diagnosticMetrics(await metrics.text(), false)
    return { name: `m${at + 1}`, metrics: new MemberMetrics(page) }
  })
  const all = [...(await Promise.all(observations)), { name: 'down' }]
  return checkMemory(optionsWith<Examination>({ observations: all as never }))
}

test('members with enough memory are not reported', async () => {
  expect(await findingsOf(false, false)).toEqual([])
})

test('the advice for a full member starts with a higher limit, and explains its unit', async () => {
  const remedy = expect.stringMatching(/^raise the memory limit.*512MiB/)
  expect(await findingsOf(false, true)).toMatchObject([{ severity: 'broken', about: 'm2', remedy }])
})
