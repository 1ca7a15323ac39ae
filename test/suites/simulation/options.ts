import { drawLifecycle, type LifecycleOptions } from './lifecycle/lifecycle-options.js'
import { drawReplication, type ReplicationOptions } from './replication-options.js'
import { drawTransport, type TransportOptions } from './transport/transport-options.js'
import { Prng } from './world/prng.js'
import { drawThresholds, type Thresholds } from './world/thresholds.js'
import { drawWorld, PLAIN_WORLD, type WorldOptions } from './world-options.js'

/**
 * Chances are per mille, and time units are in the names. Drawn from the seed, so each run differs.
 */
export interface SimulationOptions {
  /** Whether a member repairs its own backend. Otherwise an operator replaces the member. */
  readonly autoRepair?: boolean | undefined
  /** The `--leader-priority` of each machine, by its place; absent = 0. */
  readonly leaderPriorities?: readonly number[] | undefined
  /** Replaces `member.electionTicks` on single machines, in scenarios. */
  readonly electionTicksByPlace?: readonly number[]
  /** Absent = members do not compact under pressure. */
  readonly pressureCompaction?: PressureOptions | undefined
  readonly memberCount: number
  readonly clientCount: number
  readonly watcherCount: number
  readonly v2ClientCount: number
  readonly keyCount: number
  /** How long faults may occur, in virtual seconds. */
  readonly safetySeconds: number
  readonly thinkMeanMs: number
  /** The mean time for which all clients are idle between busy periods; absent or 0 = never. */
  readonly restMeanMs?: number
  /** The number of v2 watchers; absent = 0. */
  readonly v2WatcherCount?: number
  /** Whether clients authenticate as users whose permissions change; absent = no users. */
  readonly hasUsers?: boolean
  /** Clients that read through the real Range, RangeStream and Txn methods; absent = none. */
  readonly lists?: ListOptions | undefined
  /** A run of `--join` and the startup repairs, before the main run; absent = none. */
  readonly lifecycle?: LifecycleOptions | undefined
  /** Replaces the whole run with a lock run; absent = none. */
  readonly locks?: LockOptions | undefined
  /** Absent = the production values. */
  readonly thresholds?: Thresholds
  readonly workload: Readonly<Record<WorkKind, number>>
  /** Mean interval at which a client cancels writes and sends new ones; absent or 0 = never. */
  readonly cancelMeanMs?: number
  readonly network: NetworkOptions
  /** Absent = the message-level network. Otherwise only the delay of `network` applies. */
  readonly transport?: TransportOptions | undefined
  /** Absent = the defaults. */
  readonly replication?: ReplicationOptions | undefined
  /** Absent = a follower that needs entries which are not in memory gets a snapshot. */
  readonly walCatchUp?: WalCatchUpOptions | undefined
  readonly disk: { readonly latencyMeanUs: number; readonly stallPerMille: number }
  readonly clocks: { readonly driftPpmMax: number; readonly creepUs: number }
  readonly member: {
    readonly tickMs: number
    readonly electionTicks: number
    readonly preVote: boolean
    readonly snapshotCount: number
    readonly catchUpEntries: number
    readonly cutSlackEntries: number
    readonly backendBatchIntervalMs: number
    readonly backendBatchChangesMax: number
    readonly compactionBatchLimit: number
    readonly compactionSleepMs: number
    readonly walSegmentBytes: number
    readonly walFilesMax: number
    readonly leaseCheckpoints: boolean
    /** Default: dead members stay. */
    readonly replaceDeadAfterMs?: number
    readonly autoPromoteLearners?: boolean
    readonly permanentLearners?: readonly string[]
  }
  readonly world: WorldOptions
  /** The ways in which the members outside a healthy quorum may be broken; absent = all. */
  readonly outsideStates?: readonly OutsideState[]
  /** The mean time between two faults. */
  readonly faultMeanMs: number
  /** How often each fault is drawn; 0 = never in this run. */
  readonly faults: Readonly<Record<FaultKind, number>>
}

/** What a lock run adds to the options of a run. */
export interface LockOptions {
  /** The number of locks. Each also serves as an election. */
  readonly nameCount: number
  /** The number of leases at a time. With fewer leases than clients, clients share them. */
  readonly leaseCount: number
  readonly ttlSeconds: number
  /** How long a client waits for a response before it cancels the call, mean. */
  readonly timeoutMeanMs: number
  /** Chance that a request or its cancellation is delayed for longer than a timeout. */
  readonly latePerMille: number
  /** Mean interval between graceful shutdowns; 0 = none. */
  readonly stopMeanMs: number
}

export interface WalCatchUpOptions {
  /** Interval at which the leader lowers the cluster version, which then rises again; 0 = never. */
  readonly downgradeMs: number
  /** Chance that a read of the WAL for a follower fails, or returns corrupt data. */
  readonly readFaultPerMille: number
}

/** The cluster version after a simulated downgrade. */
export const LOWER_VERSION = '3.6.0'

export interface PressureOptions {
  readonly retentionMs: number
  /** The revisions in the key index at which a member's memory counts as full; 0 = never. */
  readonly revisionsMax: number
}

export interface ListOptions {
  readonly thinkMeanMs: number
  /** How long a client pauses between two chunks of a response, mean. */
  readonly stallMeanMs: number
  /** The memory budget of each member's large responses; 0 = unlimited. */
  readonly responseBytesMax: number
}

export interface NetworkOptions {
  readonly delayMeanUs: number
  readonly lossPerMille: number
  readonly duplicatePerMille: number
  /** Whether messages on one link may be reordered. */
  readonly reorders: boolean
  /** Chance that a lost message is reported to the sender. */
  readonly reportPerMille: number
  /** Chance that a snapshot transfer is interrupted. */
  readonly tornSnapshotPerMille: number
}

const FIRST_FAULTS = [
  'crash',
  'power-loss',
  'power-loss-all',
  'stop',
  'pause',
  'partition',
  'one-way-partition',
  'isolate-leader',
  'replace-member',
  'add-learner',
  'move-leader',
  'defragment',
  'snapshot-now',
  'failed-sync',
  'disk-full',
  'clock-step',
  'check-hashes',
] as const
/**
 * Faults that the search for a known bug omits unless the bug asks for them, because its seed
 * ranges were found without them.
 */
export const LATER_FAULTS = [
  'clog',
  'swizzle-clog',
  'crash-within',
  'bit-flip',
  'garbage-sector',
  'misdirected-write',
  'bad-snapshot',
  'disarm-alarm',
  'failed-engine-write',
  'restore-backup',
  'damaged-store',
  'damaged-segment',
  'migration',
  'stalled-disk',
  'slow-disk',
  'firewall',
  'lost-disk',
] as const
export const FAULTS = [...FIRST_FAULTS, ...LATER_FAULTS] as const
export type FaultKind = (typeof FAULTS)[number]

/** The state of a member outside the core while the core must make progress without it. */
export const OUTSIDE_STATES = [
  'down',
  'paused',
  'cut-off',
  'deaf',
  'mute',
  'slow',
  'stalled-disk',
  'slow-disk',
] as const
export type OutsideState = (typeof OUTSIDE_STATES)[number]

/** Chance that a run uses the production peer transport. */
const TRANSPORT_PER_MILLE = 500
/** Chance that a seed has a lifecycle run. */
const LIFECYCLE_PER_MILLE = 200
/** Chance that a run has users. */
const USERS_PER_MILLE = 200
/** Chance that one of the later faults happens in a run. */
const LATER_PER_MILLE = 300

const DRAWN_WORK = [
  'put',
  'put-lease',
  'get',
  'get-serializable',
  'get-old',
  'list',
  'compare-and-set',
  'multi-txn',
  'delete',
  'delete-range',
  'grant',
  'renew',
  'revoke',
  'compact',
] as const
export const WORK = [
  ...DRAWN_WORK,
  'put-large',
  'list-stale',
  'list-pages',
  'create',
  'update',
  'remove',
  'txn-old',
  'nested-txn',
] as const
export type WorkKind = (typeof WORK)[number]

function weights<Kind extends string>(
  prng: Prng,
  kinds: readonly Kind[],
  chosenPerMille: number,
): Record<Kind, number> {
  const drawn = {} as Record<Kind, number>
  for (const kind of kinds) drawn[kind] = prng.perMille(chosenPerMille) ? prng.between(1, 10) : 0
  return drawn
}

const NO_FAULTS = Object.fromEntries(FAULTS.map((kind) => [kind, 0])) as Record<FaultKind, number>
const NO_WORK = Object.fromEntries(WORK.map((kind) => [kind, 0])) as Record<WorkKind, number>

/** The workload of a compactor: reads the current revision, and compacts. */
export const COMPACTION_WORK = { ...NO_WORK, get: 1, compact: 3 }

/** A typical key-value workload, with every kind of request. */
const ETCD_MIX = {
  ...NO_WORK,
  get: 15,
  'get-serializable': 10,
  list: 10,
  'list-stale': 10,
  'get-old': 5,
  put: 23,
  'put-large': 2,
  'put-lease': 5,
  grant: 3,
  renew: 3,
  revoke: 3,
  delete: 5,
  'delete-range': 2,
  'multi-txn': 10,
  'txn-old': 3,
  'compare-and-set': 5,
  compact: 3,
}
/** The Kubernetes workload: writes guarded by mod revisions, and paginated lists. */
const KUBERNETES_MIX = {
  ...NO_WORK,
  get: 10,
  'get-serializable': 5,
  list: 5,
  'list-pages': 25,
  'list-stale': 5,
  create: 8,
  update: 60,
  remove: 8,
  grant: 1,
  'put-lease': 2,
  compact: 3,
}

/** Half of all runs use one of the realistic mixes; undefined = the randomly drawn one. */
function trafficMix(prng: Prng): Record<WorkKind, number> | undefined {
  return prng.pick([undefined, undefined, ETCD_MIX, KUBERNETES_MIX])
}

/** The total request rate of a run's clients while they are busy. Most runs have a low rate. */
const OPERATIONS_PER_SECOND = [2, 5, 10, 20, 50, 100]
/** With the fault-free phase that follows, no run is shorter than 60 virtual seconds. */
const SAFETY_SECONDS_MIN = 55

/** Completes options from an older version: features that they do not name are disabled. */
export function completed(options: SimulationOptions): SimulationOptions {
  return {
    ...options,
    workload: { ...NO_WORK, ...options.workload },
    world: { ...PLAIN_WORLD, ...options.world },
    faults: { ...NO_FAULTS, ...options.faults },
  }
}

const AUTO_REPAIR_PER_MILLE = 750

/** Swarm testing: the set of faults, their frequency and the environment differ from run to run. */
export function swarm(seed: number): SimulationOptions {
  const peerTraffic = drawPeerTraffic(new Prng(seed).fork('peer-traffic'))
  const options = withSizes({ ...drawFirst(seed), ...peerTraffic }, seed)
  if (FIRST_FAULTS.every((kind) => options.faults[kind] === 0)) return options
  const later = weights(new Prng(seed).fork('later'), LATER_FAULTS, LATER_PER_MILLE)
  return {
    ...options,
    restMeanMs: new Prng(seed).fork('rests').pick([0, 0, 3000, 10_000]),
    workload: {
      ...options.workload,
      'nested-txn': new Prng(seed).fork('nested-txn').pick([0, 0, 5]),
    },
    v2WatcherCount: options.v2ClientCount * new Prng(seed).fork('v2-watchers').pick([0, 1, 2]),
    hasUsers: new Prng(seed).fork('users').perMille(USERS_PER_MILLE),
    autoRepair: new Prng(seed).fork('auto-repair').perMille(AUTO_REPAIR_PER_MILLE),
    leaderPriorities: drawPriorities(new Prng(seed).fork('leader-priorities'), options.memberCount),
    pressureCompaction: drawPressure(new Prng(seed).fork('pressure-compaction')),
    walCatchUp: drawWalCatchUp(new Prng(seed).fork('wal-catch-up')),
    world: drawWorld(new Prng(seed).fork('world')),
    faults: { ...options.faults, ...later },
  }
}

/** Chance that the leaders of a run send entries from their WAL. The others send more snapshots. */
const WAL_CATCH_UP_PER_MILLE = 500

function drawWalCatchUp(prng: Prng): WalCatchUpOptions | undefined {
  if (!prng.perMille(WAL_CATCH_UP_PER_MILLE)) return undefined
  return { downgradeMs: prng.pick([0, 0, 15_000]), readFaultPerMille: prng.pick([0, 0, 5, 100]) }
}

/** Chance that the members of a run compact under pressure. */
const PRESSURE_PER_MILLE = 250

function drawPressure(prng: Prng): PressureOptions | undefined {
  if (!prng.perMille(PRESSURE_PER_MILLE)) return undefined
  return { retentionMs: prng.pick([1000, 5000]), revisionsMax: prng.pick([0, 50, 300]) }
}

/** Chance that the members of a run have priorities. */
const PRIORITIES_PER_MILLE = 200

function drawPriorities(prng: Prng, memberCount: number): readonly number[] | undefined {
  if (!prng.perMille(PRIORITIES_PER_MILLE)) return undefined
  return Array.from({ length: memberCount }, () => prng.between(0, 2))
}

function drawPeerTraffic(
  prng: Prng,
): Pick<SimulationOptions, 'cancelMeanMs' | 'replication' | 'transport'> {
  return {
    cancelMeanMs: prng.pick([0, 1000, 3000]),
    replication: drawReplication(prng.fork('replication')),
    transport: prng.perMille(TRANSPORT_PER_MILLE) ? drawTransport(prng.fork('sockets')) : undefined,
  }
}

/** Adds the size limits, the clients whose responses cross them, and the lifecycle run. */
function withSizes(options: SimulationOptions, seed: number): SimulationOptions {
  const prng = new Prng(seed).fork('sizes')
  const lists = {
    thinkMeanMs: prng.pick([200, 500, 1500]),
    stallMeanMs: prng.pick([1, 50, 500]),
    responseBytesMax: prng.pick([0, 100, 4000]),
  }
  return {
    ...options,
    lists: prng.perMille(700) ? lists : undefined,
    lifecycle: prng.perMille(LIFECYCLE_PER_MILLE)
      ? drawLifecycle(prng.fork('lifecycle'))
      : undefined,
    thresholds: drawThresholds(prng),
  }
}

/** Without the later faults, in a default environment. */
export function drawFirst(seed: number): SimulationOptions {
  const prng = new Prng(seed).fork('options')
  const isQuiet = prng.perMille(100)
  const drawn = weights(prng, DRAWN_WORK, 700)
  const mix = trafficMix(new Prng(seed).fork('traffic'))
  const electionTicks = prng.pick([5, 10, 10])
  const memberCount = prng.pick([1, 3, 3, 3, 3, 3, 5, 5, 7])
  const clientCount = prng.between(2, 8)
  return {
    memberCount,
    clientCount,
    watcherCount: prng.between(0, 6),
    v2ClientCount: new Prng(seed).fork('v2').pick([0, 0, 1, 2]),
    keyCount: prng.between(1, 12),
    safetySeconds: prng.between(SAFETY_SECONDS_MIN, SAFETY_SECONDS_MIN + 20),
    thinkMeanMs: Math.ceil((clientCount * 1000) / prng.pick(OPERATIONS_PER_SECOND)),
    workload: mix ?? {
      ...NO_WORK,
      ...drawn,
      put: Math.max(3, drawn.put),
      get: Math.max(1, drawn.get),
    },
    network: {
      delayMeanUs: prng.pick([200, 500, 1000, 5000, 20_000]),
      lossPerMille: isQuiet ? 0 : prng.pick([0, 0, 1, 10, 50, 200]),
      duplicatePerMille: isQuiet ? 0 : prng.pick([0, 0, 10, 100, 400]),
      reorders: prng.perMille(500),
      reportPerMille: prng.pick([0, 500, 1000]),
      tornSnapshotPerMille: prng.pick([0, 0, 100, 500]),
    },
    disk: {
      latencyMeanUs: prng.pick([50, 200, 1000, 10_000]),
      stallPerMille: prng.pick([0, 0, 1, 10]),
    },
    clocks: {
      driftPpmMax: prng.pick([0, 100, 500]),
      creepUs: prng.pick([0, 0, 1, 100, 2000]),
    },
    member: {
      tickMs: 100,
      electionTicks,
      preVote: prng.perMille(700),
      snapshotCount: prng.pick([3, 10, 50, 200, 10_000]),
      catchUpEntries: prng.pick([1, 5, 20, 100, 5000]),
      cutSlackEntries: new Prng(seed).fork('log-cut').pick([1, 10, 100, 1000]),
      backendBatchIntervalMs: prng.pick([10, 100, 100, 1000]),
      backendBatchChangesMax: prng.pick([1, 10, 100, 10_000]),
      compactionBatchLimit: prng.pick([1, 10, 1000]),
      compactionSleepMs: prng.pick([1, 10, 100]),
      walSegmentBytes: prng.pick([4096, 16_384, 131_072]),
      walFilesMax: prng.pick([1, 2, 5]),
      leaseCheckpoints: prng.perMille(300),
    },
    world: PLAIN_WORLD,
    faultMeanMs: prng.pick([300, 1000, 3000, 10_000]),
    faults: {
      ...NO_FAULTS,
      ...weights(prng, FIRST_FAULTS, isQuiet ? 0 : 400),
    },
  }
}
