import {
  type BuggifySite,
  type CoverageMark,
  type SimulationSeam,
  setSimulationSeam,
  type ThresholdName,
} from '../../../src/base/fault-injection/buggify.js'
import {
  armFailpoint,
  disarmFailpoint,
  enableFailpoints,
  FAILPOINT_NAMES,
  type FailpointName,
} from '../../../src/base/fault-injection/failpoints.js'
import { InvariantViolation } from '../../../src/base/invariant.js'
import type { Prng } from './world/prng.js'
import type { Thresholds } from './world/thresholds.js'
import type { World } from './world/world.js'

/** How often an enabled site fires. */
const FIRES_PER_MILLE = 250

/**
 * Ends a process in the middle of an operation. Like an invariant violation, it must never be
 * caught.
 */
export class SimulatedPanic extends InvariantViolation {
  readonly at: FailpointName

  constructor(at: FailpointName, message: string) {
    super(message)
    this.at = at
  }
}

/**
 * The hooks through which the program consults the run: buggify sites, coverage marks, failpoints.
 */
export class SimulatedSeam implements SimulationSeam {
  readonly #world: World
  readonly #prng: Prng
  readonly #sites: ReadonlySet<BuggifySite>
  readonly #thresholds: ReadonlyMap<string, number>
  #isCalm = false
  /** Whether a process is running and can panic now. */
  isRunning = false

  constructor(world: World, sites: readonly BuggifySite[], thresholds: Thresholds = {}) {
    this.#thresholds = new Map(Object.entries(thresholds))
    this.#world = world
    this.#prng = world.prng.fork('seam')
    this.#sites = new Set(sites)
  }

  buggify(site: BuggifySite): boolean {
    if (this.#isCalm || !this.#sites.has(site) || !this.#prng.perMille(FIRES_PER_MILLE))
      return false
    this.#world.mark(`site ${site}`)
    return true
  }

  mark(name: CoverageMark): void {
    this.#world.mark(`mark ${name}`)
  }

  threshold(name: ThresholdName): number | undefined {
    return this.#thresholds.get(name)
  }

  enter(): void {
    setSimulationSeam(this)
    disarmAll()
    enableFailpoints({
      random: () => this.#prng.below(1000) / 1000,
      sleep: () => undefined,
      delay: () => {
        throw new Error('a run arms no failpoint to sleep')
      },
      panic: (message) => {
        const at = FAILPOINT_NAMES.find((name) => message.endsWith(` ${name}`))
        if (this.isRunning && at !== undefined) throw new SimulatedPanic(at, message)
      },
      print: () => undefined,
    })
  }

  /** The next process that reaches this failpoint panics. */
  arm(name: FailpointName): void {
    armFailpoint(name, `1*panic("${name}")`)
  }

  /** Disables all sites and failpoints. */
  calm(): void {
    this.#isCalm = true
    disarmAll()
  }

  leave(): void {
    setSimulationSeam(undefined)
    disarmAll()
  }
}

function disarmAll(): void {
  for (const name of FAILPOINT_NAMES) disarmFailpoint(name)
}

/** Failpoints that a simulated process reaches outside of promises. */
export const REACHED_FAILPOINTS = [
  'afterCommit',
  'afterStartDBTxn',
  'applyBeforeOpenSnapshot',
  'beforeApplyOneConfChange',
  'beforeApplyOneEntryNormal',
  'beforeCommit',
  'beforeSendWatchResponse',
  'beforeStartDBTxn',
  'commitAfterPreCommitHook',
  'commitBeforePreCommitHook',
  'compactAfterCommitBatch',
  'compactAfterCommitScheduledCompact',
  'compactAfterSetFinishedCompact',
  'compactBeforeCommitScheduledCompact',
  'compactBeforeSetFinishedCompact',
  'defragBeforeCopy',
  'defragBeforeRename',
  'raftAfterSave',
  'raftBeforeAdvance',
  'raftBeforeFollowerSend',
  'raftBeforeLeaderSend',
  'raftBeforeSave',
  'raftBeforeSaveSnap',
  'segmentAfterMerge',
  'segmentBeforeSync',
  'walAfterSync',
  'walBeforeSync',
] as const satisfies readonly FailpointName[]
