import { describe, expect, test } from 'vitest'
import { completed, FAULTS, type SimulationOptions, swarm, WORK } from './options.js'
import { runSimulation } from './simulation.js'

// Goal: a seed always draws the same options, and an options file keeps its meaning. Method: many
// seeds, and options that lack fields which were added later.
const SEEDS = 300

describe('the options of a run', () => {
  test('include each fault, workload and cluster size for some seeds but not all', () => {
    const drawn = Array.from({ length: SEEDS }, (_, seed) => swarm(seed))
    for (const kind of FAULTS) {
      const count = drawn.filter(({ faults }) => faults[kind] > 0).length
      expect(count, kind).toBeGreaterThan(0)
      expect(count, kind).toBeLessThan(SEEDS)
    }
    for (const kind of WORK) {
      const count = drawn.filter(({ workload }) => workload[kind] > 0).length
      expect(count, kind).toBeGreaterThan(0)
    }
    expect(new Set(drawn.map(({ memberCount }) => memberCount))).toEqual(new Set([1, 3, 5, 7]))
    expect(swarm(7)).toEqual(swarm(7))
  })

  test('recorded by an older version reproduce the same run', async () => {
    const drawn = { ...swarm(7), safetySeconds: 2 }
    const now: SimulationOptions = {
      ...drawn,
      faults: { ...drawn.faults, 'failed-engine-write': 0 },
      world: { ...drawn.world, compactionMeanMs: 0 },
    }
    const { 'failed-engine-write': _fault, ...faults } = now.faults
    const { compactionMeanMs: _mean, ...world } = now.world
    const old = { ...now, faults, world } as unknown as SimulationOptions
    expect(completed(old)).toEqual(now)
    const { hash } = await runSimulation({ seed: 7, options: completed(old) })
    expect((await runSimulation({ seed: 7, options: now })).hash).toBe(hash)
  })
})
