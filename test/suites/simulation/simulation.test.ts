import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { sampled } from '../../support/sampled.js'
import { testSeed } from '../../support/test-seed.mjs'
import { expectSound, QUICK_SEEDS } from './expect-sound.js'
import { completed, type SimulationOptions, swarm } from './options.js'
import { runSimulation } from './simulation.js'

// Goal: clusters keep etcd's guarantees under every simulated fault, and runs are deterministic.
// Method: seeds that once failed, and a fixed number of new seeds, starting at the test seed. A failure
// prints the command that reproduces it.
const REPLAYED_SEEDS = 8
const REPLAYED_SAFETY_SECONDS = 6
const SAMPLED_REGRESSIONS = 5
const NEW_SEEDS = 10

/**
 * Stores the options that the seed drew when it failed, because the draws change between versions.
 */
interface Regression {
  readonly seed: number
  readonly title: string
  readonly options: SimulationOptions
}

const regressions = readFileSync(new URL('./regressions.jsonl', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => line !== '')
  .map((line) => JSON.parse(line) as Regression)

describe('a run', () => {
  test('is deterministic for a seed, and differs between seeds', async () => {
    const hashes = new Set<string>()
    for (let seed = 1; seed <= REPLAYED_SEEDS; seed++) {
      const drawn = swarm(seed)
      const lifecycle = drawn.lifecycle && { ...drawn.lifecycle, seconds: REPLAYED_SAFETY_SECONDS }
      const options = { ...drawn, lifecycle, safetySeconds: REPLAYED_SAFETY_SECONDS }
      const { hash } = await runSimulation({ seed, options })
      // A trace must not change the run, although printing schedules ticks.
      const again = await runSimulation({ seed, options, sink: () => process.nextTick(() => 0) })
      expect(again.hash, `seed ${seed}`).toBe(hash)
      hashes.add(hash)
    }
    expect(hashes.size).toBe(REPLAYED_SEEDS)
  })

  test.each(
    sampled(regressions, SAMPLED_REGRESSIONS),
  )('with seed $seed has no violation: $title', async ({ seed, options }) => {
    await expectSound(seed, completed(options))
  })

  const offsets = Array.from({ length: NEW_SEEDS }, (_, offset) => offset).slice(QUICK_SEEDS)
  test.each(offsets)('with the test seed plus %i has no violation', async (offset) => {
    await expectSound(testSeed() + offset)
  })
})
