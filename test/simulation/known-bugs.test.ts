import { describe, expect, test } from 'vitest'
import { sampled } from '../support/sampled.js'
import { KNOWN_BUGS } from './known-bugs/catalogue.js'
import { findBug } from './known-bugs/find-bug.js'

// Goal: the simulator finds what it is there to find. Method: mistakes that a member could make are brought in from
// outside, and each must be seen within the first seeds by a checker that can see it. `npm run sim -- --known-bugs` goes
// on to 500; known-bugs.jsonl has what it found last.
const SEEDS = 20
const SAMPLED_BUGS = 25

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
