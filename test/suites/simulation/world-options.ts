import { BUGGIFY_SITES, type BuggifySite } from '../../../src/base/fault-injection/buggify.js'
import type { AdmissionSizes } from '../../../src/member/member-settings.js'
import type { Prng } from './world/prng.js'

/** How two sides of a partition are chosen. */
export const PARTITION_MODES = ['uniform-size', 'uniform-partition', 'isolate-one'] as const
export type PartitionMode = (typeof PARTITION_MODES)[number]

/** How the machines' wall clocks deviate, apart from being stepped. */
export const WALL_KINDS = ['steady', 'periodic', 'noisy'] as const
export type WallKind = (typeof WALL_KINDS)[number]

/** The remaining randomized options of a run's environment. */
export interface WorldOptions {
  /**
   * The enabled sites of `src/base/fault-injection/buggify.ts`. Each fires a quarter of the time.
   */
  readonly buggify: readonly BuggifySite[]
  readonly partitionMode: PartitionMode
  /** The minimum duration of a partition. */
  readonly partitionStabilityMs: number
  /** The maximum number of in-flight messages on one link. Any more are lost. */
  readonly linkMessagesMax: number
  readonly wall: WallKind
  /** The row bytes at which the alarm is raised; 0 = never. */
  readonly quotaBytes: number
  /** The mean interval at which a dedicated client compacts; 0 = never. */
  readonly compactionMeanMs: number
  /** Chance that a put or a deletion requests the previous value. */
  readonly previousPerMille: number
  /** The thresholds of the fair queue and the in-flight window; absent = the defaults. */
  readonly admission?: AdmissionSizes
  /** What each member's memory budget has for proposals; absent or 0 = unlimited. */
  readonly proposalBytesMax?: number
}

const SITE_PER_MILLE = 250

export function drawWorld(prng: Prng): WorldOptions {
  return {
    buggify: BUGGIFY_SITES.filter(() => prng.perMille(SITE_PER_MILLE)),
    partitionMode: prng.pick(PARTITION_MODES),
    partitionStabilityMs: prng.pick([0, 500, 2000]),
    linkMessagesMax: prng.pick([5, 20, 200, 200]),
    wall: prng.pick(WALL_KINDS),
    quotaBytes: prng.pick([0, 0, 0, 80_000, 160_000]),
    compactionMeanMs: prng.pick([0, 0, 200, 500]),
    previousPerMille: prng.pick([0, 300]),
    admission: drawAdmission(prng),
    proposalBytesMax: prng.pick([0, 0, 0, 8000]),
  }
}

/** Simulated writes have 40 to 3,000 bytes, so most of these sizes cause backlogs. */
function drawAdmission(prng: Prng): AdmissionSizes {
  const windowBytesMin = prng.pick([1, 100, 1000, 1_000_000])
  const windowBytesMax = windowBytesMin * prng.pick([1, 32, 1000])
  return { quantumBytes: prng.pick([16, 256, 65_536]), windowBytesMin, windowBytesMax }
}

/** An environment with no faults beyond those that other options enable. */
export const PLAIN_WORLD: WorldOptions = {
  buggify: [],
  partitionMode: 'uniform-size',
  partitionStabilityMs: 0,
  linkMessagesMax: 200,
  wall: 'steady',
  quotaBytes: 0,
  compactionMeanMs: 0,
  previousPerMille: 0,
}
