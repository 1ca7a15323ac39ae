// Goal: elections, reads, leases, watches, snapshots, membership changes and restarts are correct
// together. Method: one short simulator run, whose checkers verify every response and event; `npm
// run sim` has the long runs.
import { expect, test } from 'vitest'
import { FAULTS, type SimulationOptions, WORK } from '../suites/simulation/options.js'
import { runSimulation } from '../suites/simulation/simulation.js'
import { PLAIN_WORLD } from '../suites/simulation/world-options.js'

/** The weight of each kind: as in `chosen`, and `rest` for all others. */
const weights = <Kind extends string>(
  kinds: readonly Kind[],
  rest: number,
  chosen: Partial<Record<Kind, number>>,
): Record<Kind, number> =>
  Object.fromEntries(kinds.map((kind) => [kind, chosen[kind] ?? rest])) as Record<Kind, number>

const options: SimulationOptions = {
  memberCount: 3,
  clientCount: 4,
  watcherCount: 3,
  v2ClientCount: 1,
  v2WatcherCount: 1,
  keyCount: 5,
  safetySeconds: 7,
  thinkMeanMs: 40,
  workload: weights(WORK, 1, { put: 5, get: 3 }),
  network: {
    delayMeanUs: 500,
    lossPerMille: 10,
    duplicatePerMille: 10,
    reorders: true,
    reportPerMille: 500,
    tornSnapshotPerMille: 0,
  },
  disk: { latencyMeanUs: 200, stallPerMille: 1 },
  clocks: { driftPpmMax: 100, creepUs: 0 },
  member: {
    tickMs: 100,
    electionTicks: 10,
    preVote: true,
    snapshotCount: 30,
    catchUpEntries: 5,
    cutSlackEntries: 1,
    backendBatchIntervalMs: 100,
    backendBatchChangesMax: 100,
    compactionBatchLimit: 10,
    compactionSleepMs: 10,
    walSegmentBytes: 16_384,
    walFilesMax: 2,
    leaseCheckpoints: true,
  },
  world: { ...PLAIN_WORLD, previousPerMille: 300, compactionMeanMs: 500 },
  faultMeanMs: 700,
  faults: weights(FAULTS, 0, {
    crash: 2,
    stop: 2,
    'isolate-leader': 2,
    'move-leader': 2,
    'replace-member': 2,
    'add-learner': 1,
    defragment: 1,
    'snapshot-now': 1,
  }),
}

test('a small cluster passes all checkers during membership changes', async () => {
  const { violation, marks } = await runSimulation({ seed: 1, options })
  expect(violation).toBeUndefined()
  for (const reached of ['leader', 'member-added', 'move-leader', 'snapshot-sent'] as const)
    expect(marks.has(reached), reached).toBe(true)
})
