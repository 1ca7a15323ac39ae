import { describe, expect, test } from 'vitest'
import { sampled } from '../../support/sampled.js'
import { KNOWN_BUGS } from './known-bugs/catalogue.js'
import { findBug } from './known-bugs/find-bug.js'

// Goal: the simulator detects the bugs that it is meant to detect. Method: inject bugs into
// members; a suitable checker must detect each within the first seeds. `npm run sim --
// --known-bugs` tries up to 500 seeds; known-bugs.jsonl has its latest results.
const SEEDS = 20
const SAMPLED_BUGS = 4

describe('the simulator detects injected bugs', () => {
  test('there are at least 40, with unique names', () => {
    expect(KNOWN_BUGS.length).toBeGreaterThanOrEqual(40)
    expect(new Set(KNOWN_BUGS.map(({ name }) => name)).size).toBe(KNOWN_BUGS.length)
  })

  const cases = KNOWN_BUGS.map((bug) => ({ name: bug.name, bug }))
  test.each(sampled(cases, SAMPLED_BUGS))('$name', async ({ bug }) => {
    const found = await findBug(bug, { firstSeed: 1, seedsMax: SEEDS })
    expect(found?.violation?.message).toBeDefined()
    expect(bug.foundBy).toContain(found?.violation?.checker)
  })
})
