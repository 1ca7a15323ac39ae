import { expect, test } from 'vitest'
import { withoutRealWorld } from '../guard.js'
import { swarm } from '../options.js'
import { World } from '../world/world.js'
import { LIFECYCLE_EVENTS, LIFECYCLE_MARKS } from './lifecycle-options.js'
import { LifecycleRun } from './lifecycle-run.js'

// Goal: machines that start with --join always end as one cluster, and lifecycle runs reach every event and outcome.
// Method: lifecycle runs without their main runs, until every mark was hit. General seeds cover their determinism.
const SEEDS_MAX = 100
/** Only the data directory of a removed member is rejected by --force-new-cluster. */
const events = {
  ...Object.fromEntries(LIFECYCLE_EVENTS.map((event) => [event, 1])),
  'member-removed': 3,
  'cluster-forced': 2,
}

test('lifecycle runs have no violations, and reach every coverage marker', async () => {
  const unhit = new Set<string>(LIFECYCLE_MARKS)
  for (let seed = 1; seed <= SEEDS_MAX && unhit.size > 0; seed++) {
    const world = new World(seed, undefined)
    const options = {
      machineCount: 3,
      initialCount: seed % 3 || 1,
      seconds: 90,
      eventMeanMs: 4000,
      events,
    }
    await withoutRealWorld(() => new LifecycleRun(world, swarm(seed), options, []).run())
    expect(world.violation, `seed ${seed}`).toBeUndefined()
    for (const mark of world.marks.keys()) unhit.delete(mark)
  }
  expect([...unhit], 'never reached').toEqual([])
})
