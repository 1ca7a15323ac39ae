// Goal: whatever happens to processes, disks, clocks and the network, clients see one linearizable store, watchers see
// every event once, and all members have the same data. Method: real members under load get one fault per round, and
// the history of each round is checked against a model. docs/internals/testing.md describes the variables.

import { expect, test } from 'vitest'
import { LAST_RELEASE } from '../../../tools/check/releases.mjs'
import { testSeed } from '../../support/test-seed.mjs'
import { describeWith, type Requirement } from '../interop/support/requirements.js'
import type { ArenaOptions } from './arena.js'
import { type FaultRun, withFaultRun } from './fault-run.js'
import { FAULTS } from './faults/catalog.js'
import { KILLS_PER_ROUND, killRepeatedly } from './faults/process.js'
import { SNAPSHOT_FLAGS, sendSnapshot } from './faults/snapshot.js'
import { pick, shuffled } from './random.js'
import { SLOWDOWN } from './slowdown.js'
import { WORKLOADS, type WorkloadName } from './workload/requests.js'

const listIn = (variable: string): string[] | undefined => process.env[variable]?.split(',')
const SEED = testSeed()
const SELECTED = listIn('FAULT_CLUSTERS') ?? ['three', 'five']
const SECONDS = Number(process.env.FAULT_SECONDS ?? 40) / SELECTED.length
const KILLS = Number(process.env.FAULT_KILLS ?? 200)
const NAMES = listIn('FAULT_NAMES')
const ALL_WORKLOADS = Object.keys(WORKLOADS) as WorkloadName[]
/** Small limits, so that compactions, segments and WAL files reach their boundaries often. */
const FLAGS = [
  ...['--compaction-batch-limit', '50', '--compaction-sleep-interval', '1ms'],
  ...['--election-timeout', `${1000 * SLOWDOWN}`, '--heartbeat-interval', `${100 * SLOWDOWN}`],
  ...['--max-wals', '2', '--max-snapshots', '2'],
]
const ENVIRONMENT = { ETCD_TEST_SEGMENT_BYTES: process.env.ETCD_TEST_SEGMENT_BYTES ?? '262144' }

/** Plays the faults in random order, each once before any is repeated, until the time is up. */
async function playRandomFaults(
  run: FaultRun,
  names: readonly string[] = Object.keys(FAULTS),
  workloads: readonly WorkloadName[] = ALL_WORKLOADS,
): Promise<void> {
  let deck: string[] = []
  for (const endMs = performance.now() + SECONDS * 1000; performance.now() < endMs; ) {
    if (deck.length === 0) deck = shuffled(run.random, NAMES ?? names)
    const name = deck.pop() ?? ''
    const fault = FAULTS[name]
    if (fault === undefined) throw new Error(`no fault "${name}"; use ${Object.keys(FAULTS)}`)
    await run.round(name, fault, pick(run.random, workloads))
  }
}

async function playKills(run: FaultRun): Promise<void> {
  for (let kills = 0; kills < KILLS; kills += KILLS_PER_ROUND) {
    await run.round('kills', killRepeatedly, pick(run.random, ['large', 'bulk']))
  }
}

/** An election can change the sender of a snapshot, so a direction may need several rounds. */
const DIRECTION_ATTEMPTS = 10

async function playMixedVersions(run: FaultRun): Promise<void> {
  for (const sender of run.arena.members) {
    for (const receiver of run.arena.members.filter((member) => member !== sender)) {
      const direction = `${sender.name} to ${receiver.name}`
      let isApplied = false
      const fault = async (): Promise<string> => {
        isApplied = await sendSnapshot(run, sender, receiver)
        return `${direction}${isApplied ? '' : ', not confirmed'}`
      }
      for (let count = 0; count < DIRECTION_ATTEMPTS && !isApplied; count += 1) {
        await run.round('snapshot', fault, 'large')
      }
      expect(isApplied, `a snapshot from ${direction}`).toBe(true)
    }
  }
  // Other faults and workloads find the known bugs of the earlier release.
  await playRandomFaults(run, ['snapshot', 'kill', 'kill-all', 'wipe'], ['small', 'large'])
}

interface Scenario extends Omit<ArenaOptions, 'name'> {
  readonly title: string
  readonly play: (run: FaultRun) => Promise<void>
}

const CLUSTERS: Readonly<Record<string, Scenario>> = {
  three: {
    title: 'three members',
    programs: ['ours', 'ours', 'ours'],
    flags: [...FLAGS, ...SNAPSHOT_FLAGS],
    clientThreads: [0, 1, 0],
    hasSmallDisk: true,
    hasFakeClocks: true,
    play: playRandomFaults,
  },
  five: {
    title: 'five members, two of them etcd, with TLS, authentication and client threads',
    programs: ['ours', 'ours', 'ours', 'etcd-3.7', 'etcd-3.7'],
    flags: [...FLAGS, ...SNAPSHOT_FLAGS],
    clientThreads: [2, 1, 0],
    isSecure: true,
    hasSmallDisk: true,
    hasFakeClocks: true,
    play: playRandomFaults,
  },
  kills: {
    title: `${KILLS} kills during writes, compactions and merges, compared with an etcd member`,
    programs: ['ours', 'ours', 'etcd-3.7'],
    // With the default number of retained entries, no snapshot replaces what a member recovered.
    flags: FLAGS,
    play: playKills,
  },
  versions: {
    title: 'this version, the last release and etcd, with snapshots in every direction',
    programs: ['ours', `released-${LAST_RELEASE.version}`, 'etcd-3.7'],
    flags: [...FLAGS, ...SNAPSHOT_FLAGS],
    play: playMixedVersions,
  },
}

function requirementsOf(program: string): Requirement[] {
  if (program.includes('/')) return []
  if (program === 'ours') return ['daemon']
  return [(program.startsWith('etcd') ? program : `etcd-${program}`) as Requirement]
}

for (const name of SELECTED) {
  const scenario = CLUSTERS[name]
  if (scenario === undefined) throw new Error(`no cluster "${name}"; use ${Object.keys(CLUSTERS)}`)
  const programs = listIn('FAULT_MEMBERS') ?? scenario.programs
  describeWith(programs.flatMap(requirementsOf), `faults (TEST_SEED=${SEED})`, () => {
    // Different clusters play different faults first. Every wait in a round has its own deadline.
    const seed = SEED + 1_000_003 * Object.keys(CLUSTERS).indexOf(name)
    test(scenario.title, { timeout: 0 }, () =>
      withFaultRun({ ...scenario, name, programs, seed, environment: ENVIRONMENT }, scenario.play),
    )
  })
}
