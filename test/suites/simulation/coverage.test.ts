import { describe, expect, test } from 'vitest'
import { sampled } from '../../support/sampled.js'
import { COVERAGE, everything, NIGHTLY_SEEDS, unhit } from './coverage.js'
import { reportFailure } from './report/failure-report.js'
import { runSimulation } from './simulation.js'

// Goal: runs with every fault enabled pass, and the coverage list is consistent. Method: the first few nightly seeds.
// `npm run sim -- --nightly` runs all of them, and fails if a fault, site, mark or failpoint was never reached.
const SEEDS = 6
const SAMPLED_SEEDS = 2

describe('the nightly runs', () => {
  test.each(
    sampled(NIGHTLY_SEEDS.slice(0, SEEDS), SAMPLED_SEEDS),
  )('pass with seed %i', async (seed) => {
    const options = everything(seed)
    const result = await runSimulation({ seed, options })
    expect(result.violation === undefined ? '' : reportFailure(result, options, '')).toBe('')
  })

  test('list each coverage marker once', () => {
    expect(new Set(COVERAGE).size).toBe(COVERAGE.length)
    expect(unhit(new Map(COVERAGE.map((mark) => [mark, 1])))).toEqual([])
    expect(unhit(new Map())).toEqual(COVERAGE)
  })
})
