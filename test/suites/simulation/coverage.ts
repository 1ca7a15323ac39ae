import { BUGGIFY_SITES, COVERAGE_MARKS } from '../../../src/base/fault-injection/buggify.js'
import { FAULTS, type SimulationOptions, swarm } from './options.js'
import { REACHED_FAILPOINTS } from './simulated-seam.js'
import { drawTransport, type TransportOptions } from './transport/transport-options.js'
import { type Mark, WORLD_MARKS } from './world/marks.js'
import { Prng } from './world/prng.js'
import { SMALL_CHUNKS } from './world/thresholds.js'

/** Everything that a set of runs must reach. */
export const COVERAGE: readonly Mark[] = [
  ...new Set<Mark>([
    ...FAULTS,
    ...WORLD_MARKS,
    ...BUGGIFY_SITES.map((site) => `site ${site}` as const),
    ...COVERAGE_MARKS.map((name) => `mark ${name}` as const),
    ...REACHED_FAILPOINTS.map((name) => `ends at ${name}` as const),
  ]),
]

export const unhit = (marks: ReadonlyMap<Mark, number>): readonly Mark[] =>
  COVERAGE.filter((name) => !marks.has(name))

/** The seeds of the nightly runs, which together reach every mark. */
export const NIGHTLY_SEEDS: readonly number[] = Array.from({ length: 200 }, (_, at) => 31_000 + at)

const withEverySocketFault = (seed: number): TransportOptions => ({
  ...drawTransport(new Prng(seed).fork('sockets')),
  faults: {
    windowBytes: 4096,
    splitPerMille: 100,
    lossPerMille: 1,
    streamResetPerMille: 2,
    requestResetPerMille: 50,
    streamOutageMeanMs: 5000,
  },
})

/** A disk is lost only while no member is corrupt or being replaced, so it needs runs of its own. */
const DISK_LOSS = {
  'lost-disk': 20,
  'add-learner': 0,
  'replace-member': 0,
  'bad-snapshot': 0,
  'bit-flip': 0,
  'garbage-sector': 0,
  'misdirected-write': 0,
  'damaged-store': 0,
  'damaged-segment': 0,
} as const

/** Options with every fault enabled and frequent, varied by the seed. */
export function everything(seed: number): SimulationOptions {
  const options = swarm(seed)
  // A power loss with many writes in flight causes torn writes.
  const hasSlowDisks = seed % 4 >= 2
  const each = Object.fromEntries(FAULTS.map((kind) => [kind, 2])) as SimulationOptions['faults']
  const work = Object.fromEntries(Object.keys(options.workload).map((kind) => [kind, 3]))
  return {
    ...options,
    memberCount: seed % 2 === 0 ? 3 : 5,
    clientCount: 6,
    watcherCount: 4,
    keyCount: 5,
    thinkMeanMs: 30,
    restMeanMs: 0,
    lifecycle: undefined,
    autoRepair: seed % 5 !== 0,
    thresholds: { ...options.thresholds, ...SMALL_CHUNKS },
    lists: { thinkMeanMs: 150, stallMeanMs: 300, responseBytesMax: seed % 2 ? 100 : 0 },
    faultMeanMs: 500,
    safetySeconds: 30,
    workload: {
      ...(work as SimulationOptions['workload']),
      put: 12,
      'put-large': hasSlowDisks ? 25 : 8,
    },
    faults: {
      ...each,
      'power-loss-all': 1,
      'crash-within': 8,
      'bad-snapshot': 5,
      'bit-flip': 4,
      'damaged-store': 7,
      'damaged-segment': 5,
      'power-loss': hasSlowDisks ? 10 : 5,
      'misdirected-write': 10,
      'replace-member': 6,
      defragment: 6,
      'disarm-alarm': 6,
      ...(seed % 8 === 6 ? DISK_LOSS : { 'lost-disk': 0 }),
    },
    network: {
      delayMeanUs: 1000,
      lossPerMille: 5,
      duplicatePerMille: 20,
      reorders: seed % 2 === 0,
      reportPerMille: 500,
      tornSnapshotPerMille: 200,
    },
    transport: seed % 8 === 3 ? withEverySocketFault(seed) : undefined,
    replication: seed % 8 === 7 ? options.replication : undefined,
    walCatchUp:
      seed % 3 === 1 ? { downgradeMs: seed % 2 ? 0 : 10_000, readFaultPerMille: 20 } : undefined,
    cancelMeanMs: seed % 8 === 3 ? 500 : 0,
    disk: hasSlowDisks
      ? { latencyMeanUs: 20_000, stallPerMille: 10 }
      : { latencyMeanUs: 1000, stallPerMille: 2 },
    member: {
      ...options.member,
      snapshotCount: 20,
      catchUpEntries: 5,
      walSegmentBytes: 8192,
      walFilesMax: 2,
      backendBatchChangesMax: 100,
    },
    world: {
      buggify: BUGGIFY_SITES.filter((_, site) => site % 3 === seed % 3),
      partitionMode: 'uniform-partition',
      partitionStabilityMs: 300,
      linkMessagesMax: 20,
      wall: seed % 2 === 0 ? 'periodic' : 'noisy',
      quotaBytes: seed % 2 === 0 ? 60_000 : 0,
      compactionMeanMs: seed % 3 === 0 ? 300 : 0,
      previousPerMille: 0,
      admission: {
        quantumBytes: 256,
        windowBytesMin: seed % 2 ? 100 : 4000,
        windowBytesMax: 32_000,
      },
    },
  }
}
