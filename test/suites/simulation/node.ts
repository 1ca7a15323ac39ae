import { SimpleTokens } from '../../../src/api/v3/tokens/simple-tokens.js'
import type { ClusterId, MemberId } from '../../../src/base/ids.js'
import { isNoSpace } from '../../../src/base/no-space.js'
import { memberAttributesPath } from '../../../src/base/v2/paths.js'
import {
  type ClusterMember,
  encodeAttributes,
} from '../../../src/core/membership/cluster-member.js'
import type { Membership } from '../../../src/core/membership/membership.js'
import type { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import type { RawNode } from '../../../src/core/raft/raw-node.js'
import {
  PRESSURE_CHECK_MS,
  PressureCompactor,
} from '../../../src/member/backend/pressure-compactor.js'
import { composeMember } from '../../../src/member/compose/compose-member.js'
import { makeDurableDirectory } from '../../../src/member/compose/durable-directory.js'
import type { StageDatabase } from '../../../src/member/compose/engine-lifecycle.js'
import type { CompositionSettings } from '../../../src/member/compose/member-composition.js'
import { startMember } from '../../../src/member/compose/start-member.js'
import type { StartPoint } from '../../../src/member/compose/start-point.js'
import type { Member } from '../../../src/member/member.js'
import type { MemberWal } from '../../../src/member/ports.js'
import { type FetchOutcome, WalOnlyMember } from '../../../src/member/repair/wal-only-member.js'
import type { Scheduler } from '../../../src/ports/clock.js'
import type { KeyValueEngines } from '../../../src/ports/key-value-engine.js'
import type { Log } from '../../../src/ports/log.js'
import type { PeerEvents, PeerNetwork } from '../../../src/ports/peer-network.js'
import {
  bootstrapCluster,
  isBlank,
  joinCluster,
  type WalLocation,
} from '../../../src/server/bootstrap/find-start.js'
import { forgetDataLoss, recordDataLoss } from '../../../src/server/datadir/data-loss-marker.js'
import type { ClusterPorts } from '../../../src/server/recovery/apply-self-repair.js'
import type { LateDamage } from '../../../src/server/recovery/findings.js'
import { lateDamageIn } from '../../../src/server/recovery/late-corruption.js'
import { RecoveryError } from '../../../src/server/recovery/recovery-error.js'
import { writeRepairs } from '../../../src/server/recovery/repair-history.js'
import type { PlanSettings } from '../../../src/server/recovery/repairs.js'
import type { OnEnd } from '../../../src/server/startup/phases.js'
import { closeWal } from '../../../src/server/startup/phases.js'
import { CorruptSegment } from '../../../src/store/segments/corrupt-segment.js'
import { SnapshotFiles } from '../../../src/store/snapshot/snapshot-files.js'
import { DiskSpace } from '../../../src/store/space/disk-space.js'
import { waitingDisk } from '../../../src/store/space/waiting-disk.js'
import { ClusterVersionSetRequest } from '../../../src/wire/raft-request.js'
import { simulatedDataLossFinder, simulatedLeaderCalls } from './leader-calls.js'
import type { StartupSteps } from './lifecycle/startup-steps.js'
import { LOWER_VERSION, type SimulationOptions } from './options.js'
import { DEFAULT_FLAGS, recoverNode } from './recovery.js'
import { SimulatedPanic, type SimulatedSeam } from './simulated-seam.js'
import { createSimulatedTransport } from './transport/simulated-transport.js'
import type { SocketNetwork } from './transport/socket-network.js'
import { SimulatedClock } from './world/clock.js'
import { SimulatedDisk } from './world/disk.js'
import { DiskDelays } from './world/disk-delays.js'
import { SimulatedEngines } from './world/engine.js'
import { SimulatedMemoryBudget, SimulatedMemoryUsage } from './world/memory.js'
import type { Host, SimulatedNetwork } from './world/network.js'
import { SimulatedPasswords } from './world/passwords.js'
import type { Prng } from './world/prng.js'
import { stageDatabase } from './world/stage-database.js'
import type { World } from './world/world.js'

export const DATA_DIRECTORY = '/data/member'
/** The duration of an event-loop iteration, microseconds. */
const TURN_US = 10
/** How long a failed process keeps running before it exits, microseconds. */
const DYING_US = 5000

/** Every third process scrubs at this interval, because the first real scrub is rarely reached. */
const SCRUB_INTERVAL_MS = 300
const SCRUB_POLL_US = 1000

/** The interval between a member's attempts to publish its name, microseconds. */
const PUBLISH_RETRY_US = 100_000

/** How a process starts. */
export type Beginning =
  | { readonly kind: 'begin'; readonly membership: Membership; readonly id: MemberId }
  | {
      readonly kind: 'join'
      readonly id: MemberId
      readonly clusterId: ClusterId
      readonly remotes: readonly ClusterMember[]
    }
  /** A join under an id that has run before. `members` is the response of a peer. */
  | {
      readonly kind: 'rejoin'
      readonly id: MemberId
      readonly clusterId: ClusterId
      readonly members: readonly ClusterMember[]
    }
  | { readonly kind: 'restart' }
  | { readonly kind: 'flags'; readonly startup: Startup }

/** A start in which the production code decides from the flags and the disk what to do. */
export interface Startup {
  readonly findStart: (place: WalLocation) => Promise<StartPoint>
  readonly beforeRunning: (member: Member, start: StartPoint) => Promise<void>
  readonly onPublished: (member: Member) => void
  readonly onRemoved: () => void
}

/** Intercepts calls between a member and its components, for checkers and injected bugs. */
export interface NodeAdapter {
  readonly node?: (place: SimulatedNode, node: RawNode) => RawNode
  readonly log?: (place: SimulatedNode, log: MemberWal) => MemberWal
  readonly member?: (place: SimulatedNode, member: Member) => void
  /** Only in a lifecycle run. */
  readonly startup?: (steps: StartupSteps) => StartupSteps
}

/** How long an unused token stays valid. It is short, so that tokens expire during a run. */
const TOKEN_TTL_MS = 20_000

const REPORTED_SEGMENT = '1.seg'

export interface NodeContext {
  readonly world: World
  readonly network: SimulatedNetwork
  readonly sockets: SocketNetwork | undefined
  readonly options: SimulationOptions
  readonly adapters: readonly NodeAdapter[]
  /** Called after each event of a node that is up. */
  readonly afterEvent: (node: SimulatedNode) => void
  /** The process exited on its own. */
  readonly onEnded: (node: SimulatedNode, reason: EndReason, message: string) => void
  readonly seam: SimulatedSeam
}

/** Why a process exited on its own. */
export type EndReason = 'failed' | 'removed' | 'panicked' | 'refused' | 'repairs'

type State = 'down' | 'booting' | 'up'

/** One machine: its disk, its clock, and its current process, if any. */
export class SimulatedNode implements Host {
  readonly place: number
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly disk: SimulatedDisk
  readonly diskDelays: DiskDelays
  readonly engines: SimulatedEngines
  readonly clock: SimulatedClock
  readonly prng: Prng
  readonly #context: NodeContext
  incarnation = 0
  upSinceUs = 0
  memberId: MemberId | undefined
  /** Set only in a lifecycle run, which can have several clusters. */
  clusterId: ClusterId | undefined
  /** How it first started. This is retried for as long as nothing of it is on disk. */
  beginning: Beginning | undefined
  member: Member | undefined
  storage: MemoryStorage | undefined
  /** The tokens of authenticated users in the current process. */
  tokens: SimpleTokens | undefined
  /** The memory budget of the current process. */
  memoryBudget = new SimulatedMemoryBudget()
  /** Of the current process; undefined if the run does not compact under pressure. */
  pressure: Readonly<{ compactor: PressureCompactor; memory: SimulatedMemoryUsage }> | undefined
  events: PeerEvents | undefined
  /** The Raft core of the current process, for inspection only. */
  raft: RawNode | undefined
  /** The process reported a fatal error. */
  isDying = false
  /** Disk faults were injected into this process: it may stop. */
  mayFail = false
  /** This process cannot wait for disk space, so a full disk may stop it. */
  mayRunOutOfSpace = false
  /** Its disk was corrupted, so it may refuse to start. */
  isDamaged = false
  /** A backend file was corrupted and no process has started since, so it may refuse to start. */
  isStoreDamaged = false
  /** It has lost its disk and kept its id, and has not caught up since. */
  hasLostDisk = false
  lostDiskCount = 0
  /** The applied index at which this id had first published its attributes. */
  publishedIndex: number | undefined
  /** The commit index with which the current process started. */
  startCommit = 0
  /** It refused to start, and must be replaced. */
  isRuined = false
  /** The member was removed on purpose; its process may end. */
  mayBeRemoved = false
  /** The process votes and appends while it fetches a backend. */
  isRepairing = false
  /** What the previous process found. It stands for the server's restart within one process. */
  #lateDamage: LateDamage | undefined
  #state: State = 'down'
  #isPaused = false
  #space: DiskSpace | undefined
  #held: (() => void)[] = []
  readonly #onDeath = new Set<() => void>()

  constructor(place: number, context: NodeContext) {
    const { world, options } = context
    this.place = place
    this.name = `m${place}`
    this.peerUrls = [`http://m${place}:2380`]
    this.#context = context
    this.prng = world.prng.fork(`node/${place}`)
    const clockPrng = world.prng.fork(`clock/${place}`)
    const { driftPpmMax, creepUs } = options.clocks
    this.clock = new SimulatedClock(() => world.nowUs, {
      driftPpm: clockPrng.between(-driftPpmMax, driftPpmMax),
      offsetMs: clockPrng.below(1_000_000),
      creepUs,
      wall: options.world.wall,
    })
    if (options.world.wall !== 'steady') world.mark(`clock-${options.world.wall}`)
    const diskPrng = world.prng.fork(`disk/${place}`)
    const { latencyMeanUs, stallPerMille } = options.disk
    const delays = new DiskDelays((delayUs, task) => this.defer(delayUs, task))
    this.diskDelays = delays
    const latencyUs = (): number => {
      const isOutlier = delays.hasOutliers && diskPrng.perMille(stallPerMille)
      if (!isOutlier) return 20 + diskPrng.skewed(latencyMeanUs)
      world.mark('disk-stall')
      return diskPrng.between(100_000, 3_000_000)
    }
    const complete = (delayUs: number, task: () => void): void => delays.complete(delayUs, task)
    const rules = world.prng.fork(`disk-rules/${place}`).perMille(500) ? 'windows' : 'posix'
    this.disk = new SimulatedDisk({ latencyUs, complete }, diskPrng, rules)
    this.disk.readFaultPerMille = options.walCatchUp?.readFaultPerMille ?? 0
    const enginePrng = world.prng.fork(`engine/${place}`)
    const threadPrng = world.prng.fork(`engine-thread/${place}`)
    this.engines = new SimulatedEngines(
      (task) => complete(TURN_US + enginePrng.skewed(latencyMeanUs / 2), task),
      () => threadPrng.perMille(500),
      { disk: this.disk, segmentBytes: 2 ** world.prng.fork(`segments/${place}`).between(7, 15) },
    )
  }

  get isUp(): boolean {
    return this.#state === 'up'
  }

  get isListening(): boolean {
    return this.isUp || this.isRepairing
  }

  get isBooting(): boolean {
    return this.#state === 'booting'
  }

  get isDown(): boolean {
    return this.#state === 'down'
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** A received snapshot is being installed. */
  get isReplacingState(): boolean {
    return this.isUp && this.member?.isServing === false
  }

  nowMs = (): number => this.clock.monotonicMs()

  /** Runs a task in this process: later if it is paused, never if it has exited. */
  run(incarnation: number, task: () => void): void {
    if (incarnation !== this.incarnation || this.#state === 'down') return
    if (this.#isPaused) {
      this.#held.push(() => this.run(incarnation, task))
      return
    }
    const { seam } = this.#context
    seam.isRunning = true
    try {
      task()
    } catch (error) {
      this.#failed(error)
      return
    } finally {
      seam.isRunning = false
    }
    if (this.isUp) this.#context.afterEvent(this)
  }

  defer(delayUs: number, task: () => void): () => void {
    const { incarnation } = this
    return this.#context.world.queue.after(delayUs, () => this.run(incarnation, task))
  }

  /** Runs `task` when the process exits. Returns a function that cancels it. */
  onDeath(task: () => void): () => void {
    this.#onDeath.add(task)
    return () => this.#onDeath.delete(task)
  }

  boot(beginning: Beginning): void {
    if (this.#state !== 'down') return
    this.#state = 'booting'
    this.incarnation++
    const { incarnation } = this
    if (beginning.kind !== 'restart') this.beginning = beginning
    this.isDying = false
    this.mayFail = this.disk.failsNextWrite || this.engines.failsNextWrite
    this.mayRunOutOfSpace = this.disk.isFull || Number.isFinite(this.disk.capacityBytes)
    this.#space = this.#createSpace()
    this.#context.world.trace.event(this.place, `boot-${beginning.kind}`, incarnation)
    this.#boot(beginning, incarnation).catch((error: unknown) => {
      if (incarnation === this.incarnation) this.#failed(error)
    })
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    const held = this.#held
    this.#held = []
    for (const task of held) this.#context.world.queue.after(0, task)
  }

  /** Kills the process, or with 'power-loss' the whole machine. */
  kill(kind: 'crash' | 'power-loss'): void {
    if (this.#state === 'down' && kind === 'crash') return
    this.#context.world.trace.event(this.place, kind, this.incarnation)
    this.#state = 'down'
    this.incarnation++
    this.#isPaused = false
    this.#held = []
    this.isRepairing = false
    this.#lateDamage = undefined
    this.member = undefined
    this.storage = undefined
    this.raft = undefined
    this.events = undefined
    if (kind === 'crash' && !this.disk.isDishonest) {
      this.disk.crash()
      this.engines.crash()
    } else {
      this.disk.powerLoss()
      this.engines.powerLoss((count) => this.prng.below(count + 1))
    }
    const tasks = [...this.#onDeath]
    this.#onDeath.clear()
    for (const task of tasks) task()
  }

  /** The machine is replaced by an empty one. */
  wipe(): void {
    this.kill('power-loss')
    this.disk.wipe()
    this.engines.wipe()
    this.memberId = undefined
    this.publishedIndex = undefined
    this.isDamaged = false
    this.isStoreDamaged = false
    this.isRuined = false
  }

  /** The location of the WAL. */
  get logPlace(): WalLocation {
    const { options } = this.#context
    const log = this.#log()
    const disk = this.#space === undefined ? this.disk : waitingDisk(this.disk, this.#space)
    return {
      disk: this.disk,
      walOptions: {
        disk,
        directory: `${DATA_DIRECTORY}/wal`,
        segmentBytes: options.member.walSegmentBytes,
        log,
      },
      snapshots: new SnapshotFiles({ disk, directory: `${DATA_DIRECTORY}/snap`, log }),
      log,
    }
  }

  /** Only runs in which disks fill up watch their free space, which saves time in the others. */
  #createSpace(): DiskSpace | undefined {
    if (this.#context.options.faults['disk-full'] === 0) return undefined
    const directories = { memberDirectory: DATA_DIRECTORY, walDirectory: `${DATA_DIRECTORY}/wal` }
    return new DiskSpace({ disk: this.disk, ...directories, log: this.#log() })
  }

  async #boot(beginning: Beginning, incarnation: number): Promise<void> {
    const place = this.logPlace
    makeDurableDirectory(this.disk, `${DATA_DIRECTORY}/snap`)
    place.snapshots.prepare()
    const start = await this.#startPoint(beginning, place)
    const { member } = await this.#compose(start, place)
    if (this.engines.revertSegmentDamage !== undefined) await this.#scrubAll(member)
    if (incarnation !== this.incarnation) return
    if (beginning.kind === 'flags') await beginning.startup.beforeRunning(member, start)
    // A run has more corruption than the limit of a day allows. A disk error here fails the start.
    if (this.isStoreDamaged) writeRepairs({ disk: this.disk, dataDir: '/data' }, [])
    this.member = member
    this.storage = start.storage
    this.memberId = start.id
    this.startCommit = member.committedIndex
    if (start.dataLoss !== undefined && !start.isNew)
      this.#context.world.mark('empty-member-restarted')
    this.#state = 'up'
    if (this.isStoreDamaged) this.#context.world.mark('store-mended')
    this.isStoreDamaged = false
    this.upSinceUs = this.#context.world.nowUs
    for (const adapter of this.#context.adapters) adapter.member?.(this, member)
    this.#context.world.trace.event(this.place, 'up', incarnation, member.appliedIndex)
    this.run(incarnation, () => {
      startMember(member, {
        every: (intervalMs, work) => this.#every(intervalMs, work),
        later: this.#processParts().scheduler.later,
      })
      if (incarnation % 3 === 0) {
        this.#every(SCRUB_INTERVAL_MS, () => member.isServing && member.backend.scrubSome())
      }
      this.#compactUnderPressure(member)
      this.#downgradeRepeatedly(member)
      if (this.#losesDisks) this.#publishAfterRead(member)
      else this.#publish(member)
    })
  }

  #downgradeRepeatedly(member: Member): void {
    const intervalMs = this.#context.options.walCatchUp?.downgradeMs ?? 0
    if (intervalMs === 0) return
    const request = ClusterVersionSetRequest.encode({ ver: LOWER_VERSION })
    this.#every(intervalMs, () => {
      const isDue = this.#context.world.nowUs < this.#context.options.safetySeconds * 1_000_000
      const isHigher = member.membership.version?.minor === 7
      if (isDue && isHigher && member.isLeader)
        member.propose('clusterVersionSet', request, () => undefined)
    })
  }

  #compactUnderPressure(member: Member): void {
    const { pressureCompaction } = this.#context.options
    if (pressureCompaction === undefined) return
    const { retentionMs, revisionsMax } = pressureCompaction
    const memory = new SimulatedMemoryUsage(member, revisionsMax)
    const log = this.#log()
    const compactor = new PressureCompactor({ member, retentionMs, memory, log })
    this.pressure = { compactor, memory }
    this.#every(PRESSURE_CHECK_MS, () => compactor.check())
  }

  /**
   * Checkers read rows at any time, so a member with a corrupt segment must pass a scrub before it runs. If it does, the
   * corrupt byte is not in use.
   */
  async #scrubAll({ backend }: Member): Promise<void> {
    while (!backend.scrubSome()) {
      await new Promise<void>((resolve) => this.defer(SCRUB_POLL_US, resolve))
    }
    this.engines.revertSegmentDamage?.()
    this.engines.revertSegmentDamage = undefined
  }

  /** Only such runs check for an earlier run, so that the other runs of a seed stay as they are. */
  get #losesDisks(): boolean {
    return this.#context.options.faults['lost-disk'] > 0
  }

  /** As a server does, so that a member is recorded as started only once it has entries. */
  #publishAfterRead(member: Member): void {
    member.linearize((failure) => {
      if (failure === undefined) this.#publish(member)
      else this.defer(PUBLISH_RETRY_US, () => this.#publishAfterRead(member))
    })
  }

  #onPublished(member: Member): void {
    this.publishedIndex ??= member.committedIndex
    member.life.onPublished()
    forgetDataLoss({ disk: this.disk, dataDir: '/data' }, this.#log())
    this.hasLostDisk = false
    if (this.beginning?.kind === 'flags') this.beginning.startup.onPublished(member)
  }

  /** Members without a published name do not count as started. */
  #publish(member: Member): void {
    const attributes = encodeAttributes({
      name: this.name,
      clientUrls: [`http://${this.name}:2379`],
    })
    member.publish(attributes, memberAttributesPath(member.id), (outcome) => {
      if (outcome.kind === 'failed') this.defer(PUBLISH_RETRY_US, () => this.#publish(member))
      else this.#onPublished(member)
    })
  }

  async #startPoint(beginning: Beginning, place: WalLocation): Promise<StartPoint> {
    switch (beginning.kind) {
      case 'begin':
        return bootstrapCluster(place, beginning.membership, beginning.id)
      case 'join':
        return joinCluster(place, beginning)
      case 'rejoin': {
        const { id, clusterId, members } = beginning
        const dataLoss = recordDataLoss({ disk: this.disk, dataDir: '/data' }, id, members)
        const remotes = members.filter((member) => member.id !== id)
        return joinCluster(place, { id, clusterId, remotes, dataLoss })
      }
      case 'flags':
        return beginning.startup.findStart(place)
      case 'restart': {
        const start = await this.recover(place)
        if (start === undefined) throw new Error('a member that restarts has no WAL')
        const { beginning: first } = this
        return first?.kind === 'begin' && isBlank(start)
          ? bootstrapCluster(place, first.membership, first.id, start.wal)
          : start
      }
    }
  }

  /** Inspects and repairs the disk as a server does, and opens the WAL if there is one. */
  recover(
    place: WalLocation,
    flags: PlanSettings = this.#defaultFlags(),
    awaitReplaceable: ClusterPorts['awaitReplaceable'] = async () => 'there is no --join',
  ): Promise<StartPoint | undefined> {
    const cluster = { awaitReplaceable, fetchBackend: this.#fetchBackend }
    const parts = { ...place, ...this.#processParts(), cluster }
    return recoverNode(this, parts, flags, this.#lateDamage)
  }

  #defaultFlags(): PlanSettings {
    const { autoRepair } = this.#context.options
    const selfRepair = autoRepair ? { joins: false, nowMs: this.clock.wallMs() } : undefined
    return { ...DEFAULT_FLAGS, selfRepair }
  }

  readonly #fetchBackend: ClusterPorts['fetchBackend'] = async (start, membership, goal) => {
    const { incarnation } = this
    const { settings, scheduler } = this.#processParts()
    const log = this.#log()
    const engines = this.engines.ofProcess()
    const outcome = await new Promise<FetchOutcome>((onOutcome) => {
      new WalOnlyMember({
        start,
        membership,
        goal,
        settings,
        onOutcome,
        ports: {
          clock: this.clock,
          entropy: this.prng,
          engines,
          log,
          scheduler,
          snapshotFiles: this.logPlace.snapshots,
          space: this.#space,
          stageDatabase: this.#stageDatabase(engines),
          createNetwork: (events) => this.#createNetwork(start, events, log),
          onEnd: (...end) => this.#onEnd(incarnation, ...end),
        },
      })
      this.memberId = start.id
      this.upSinceUs = this.#context.world.nowUs
      this.isRepairing = true
    })
    this.isRepairing = false
    await closeWal(start.wal)
    return outcome
  }

  /** The scrub or a read of the running member finds a corrupt row. */
  findCorruption(): void {
    const { member } = this
    this.isStoreDamaged = true
    this.run(this.incarnation, () => {
      member?.life.abdicate()
      member?.life.fail(
        'the backend is corrupt',
        new CorruptSegment(REPORTED_SEGMENT, 0, 'wrong checksum'),
      )
    })
  }

  #restartToRepair(damage: LateDamage): void {
    // `findCorruption` changes no file. Two in three of its reports stand for damage that cannot be checked again.
    const isLasting = damage.segment === REPORTED_SEGMENT && this.incarnation % 3 !== 0
    this.kill('crash')
    this.#lateDamage = isLasting ? { ...damage, segment: undefined } : damage
    this.#context.onEnded(this, 'repairs', damage.problem)
  }

  #createNetwork(start: StartPoint, events: PeerEvents, log: Log): PeerNetwork {
    const { network, sockets } = this.#context
    this.events = events
    if (sockets === undefined) return network.attach(this, events)
    const { id, clusterId } = start
    const { electionTimeoutMs } = this.#processParts().settings
    const parts = { id, clusterId, events, log, electionTimeoutMs }
    return createSimulatedTransport({ network: sockets, host: this, ...parts })
  }

  #stageDatabase(engines: KeyValueEngines): StageDatabase {
    const { incarnation } = this
    return (snapshot, body) =>
      stageDatabase(engines, snapshot, body).catch((error: unknown) => {
        if (panicIn(error) === undefined) throw error
        // A process that has panicked reports nothing.
        if (incarnation === this.incarnation) this.#failed(error)
        return new Promise<never>(() => undefined)
      })
  }

  #processParts(): Readonly<{ settings: CompositionSettings; scheduler: Scheduler }> {
    const { options } = this.#context
    const { member: drawn } = options
    const electionTicks = options.electionTicksByPlace?.[this.place] ?? drawn.electionTicks
    const electionTimeoutMs = drawn.tickMs * electionTicks
    const settings: CompositionSettings = {
      tickMs: drawn.tickMs,
      electionTicks,
      electionTimeoutMs,
      snapshotCount: drawn.snapshotCount,
      catchUpEntries: drawn.catchUpEntries,
      catchesUpFromWal: options.walCatchUp !== undefined,
      cutSlackEntries: drawn.cutSlackEntries,
      requestBytesMax: 1_572_864,
      quotaBytes: options.world.quotaBytes || Number.POSITIVE_INFINITY,
      strictReconfigCheck: true,
      backendBatchIntervalMs: drawn.backendBatchIntervalMs,
      compactionBatchLimit: drawn.compactionBatchLimit,
      compactionKeepsUp: options.pressureCompaction !== undefined,
      compactionSleepMs: drawn.compactionSleepMs,
      warningApplyMs: 100,
      leaseCheckpoints: drawn.leaseCheckpoints,
      leaseCheckpointsPersist: drawn.leaseCheckpoints,
      learnersMax: 1,
      replaceDeadAfterMs: drawn.replaceDeadAfterMs ?? 0,
      leaderPriority: options.leaderPriorities?.[this.place] ?? 0,
      autoPromoteLearners: drawn.autoPromoteLearners ?? false,
      permanentLearners: drawn.permanentLearners ?? [],
      downgradeCheckMs: 5000,
      renewsAfterApply: false,
      hasPriorityRequests: false,
      preVote: drawn.preVote,
      backendBatchChangesMax: drawn.backendBatchChangesMax,
      walFilesMax: drawn.walFilesMax,
      snapshotFilesMax: drawn.walFilesMax,
      progressIntervalMs: 1000,
      fragmentBytes: 2_000_000,
      admission: options.world.admission,
      ...options.replication,
    }
    const soon = (work: () => void): void => {
      this.defer(TURN_US, work)
    }
    const scheduler: Scheduler = {
      soon,
      next: soon,
      later: (delayMs, work) => this.defer(this.clock.trueUs(delayMs), work),
    }
    return { settings, scheduler }
  }

  #compose(start: StartPoint, place: WalLocation): Promise<{ readonly member: Member }> {
    const { world, network, options, adapters } = this.#context
    const { incarnation } = this
    const { settings, scheduler } = this.#processParts()
    const tokens = new SimpleTokens({
      clock: this.clock,
      entropy: this.prng.fork(`tokens/${incarnation}`),
      ttlMs: TOKEN_TTL_MS,
      appliedIndex: () => this.member?.appliedIndex ?? 0,
    })
    this.tokens = tokens
    this.memoryBudget = new SimulatedMemoryBudget(options.world.proposalBytesMax || undefined)
    const engines = this.engines.ofProcess()
    const onEnd: OnEnd = (...end) => this.#onEnd(incarnation, ...end)
    return composeMember({
      start,
      settings,
      ports: {
        authObserver: tokens,
        memoryBudget: this.memoryBudget,
        engines,
        stageDatabase: this.#stageDatabase(engines),
        snapshotFiles: place.snapshots,
        space: this.#space,
        clock: this.clock,
        scheduler,
        entropy: this.prng,
        hashSeed: { low: 1, high: 2 },
        log: place.log,
        leaderCalls: simulatedLeaderCalls(this, network, world),
        findDataLoss: this.#losesDisks
          ? simulatedDataLossFinder(this, start.id, network, world)
          : undefined,
        passwords: new SimulatedPasswords(`${this.place}`, scheduler.later),
        createNetwork: (events) => this.#createNetwork(start, events, place.log),
        every: (intervalMs, work) => this.#every(intervalMs, work),
        onEnd,
        adapt: {
          node: (node) => {
            this.raft = node
            return adapters.reduce((made, adapter) => adapter.node?.(this, made) ?? made, node)
          },
          log: (log) => adapters.reduce((made, adapter) => adapter.log?.(this, made) ?? made, log),
        },
      },
    })
  }

  #onEnd(incarnation: number, ...[reason, message, cause]: Parameters<OnEnd>): void {
    // A promise of an exited process may still be rejected.
    if (incarnation !== this.incarnation) return
    const panic = panicIn(cause)
    if (panic !== undefined) {
      // The panic was thrown inside a promise, and became a rejection.
      if (!this.isDying) this.#panicked(panic)
      return
    }
    if (cause instanceof CorruptSegment && (this.isBooting || this.isStoreDamaged)) {
      this.#failed(cause)
      return
    }
    this.mayFail ||= this.mayRunOutOfSpace && isNoSpace(cause)
    const detail = cause instanceof Error ? `: ${describeError(cause)}` : ''
    this.#end(reason, message + detail)
  }

  #every(intervalMs: number, work: () => void): void {
    const turn = (): void => {
      work()
      this.defer(this.clock.trueUs(intervalMs), turn)
    }
    this.defer(this.clock.trueUs(intervalMs), turn)
  }

  #end(reason: 'failed' | 'removed', message: string): void {
    if (this.isDying) return
    this.isDying = true
    const { world } = this.#context
    world.trace.note(this.place, () => `ends: ${reason} ${message}`)
    const { incarnation } = this
    world.queue.after(DYING_US, () => {
      if (incarnation === this.incarnation) this.kill('crash')
    })
    if (reason === 'removed' && this.beginning?.kind === 'flags') this.beginning.startup.onRemoved()
    this.#context.onEnded(this, reason, message)
  }

  /** The process panicked in the middle of an operation. */
  #panicked({ at, message }: SimulatedPanic): void {
    const { world, onEnded } = this.#context
    world.mark(`ends at ${at}`)
    world.trace.event(this.place, message)
    this.kill('crash')
    onEnded(this, 'panicked', message)
  }

  #failed(error: unknown): void {
    const panic = panicIn(error)
    if (panic !== undefined) {
      this.#panicked(panic)
      return
    }
    const damage = this.isStoreDamaged ? lateDamageIn(error) : undefined
    if (damage?.part === 'backend' && this.#context.options.autoRepair) {
      this.#restartToRepair(damage)
      return
    }
    const mayRefuse = this.isDamaged || this.isStoreDamaged
    if (mayRefuse && this.isBooting && error instanceof Error && isRefusal(error)) {
      this.#context.world.trace.note(this.place, () => `refuses to start: ${error.message}`)
      if (this.isStoreDamaged) this.#context.world.mark('store-refused')
      // After a reported corruption, the next start finds what the files really contain.
      const isFinal =
        this.#lateDamage === undefined || this.engines.revertSegmentDamage !== undefined
      this.kill('crash')
      this.isRuined = isFinal
      this.#context.onEnded(this, 'refused', error.message)
      return
    }
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error)
    const isDisk = error instanceof Error && isDiskFailure(error)
    this.mayFail ||= this.mayRunOutOfSpace && (isNoSpace(error) || text.includes('free disk space'))
    if (this.mayFail && isDisk) {
      this.#end('failed', text)
      return
    }
    this.#context.world.fail('no-crash', `member ${this.place} threw ${text}`)
  }

  #log(): Log {
    const { trace } = this.#context.world
    const line =
      (level: string) =>
      (message: string, fields?: Readonly<Record<string, unknown>>): void =>
        trace.note(this.place, () => `${level} ${message} ${describeFields(fields)}`)
    return {
      isDebugEnabled: trace.isTold,
      debug: line('debug'),
      info: line('info'),
      warn: line('warn'),
      error: line('error'),
    }
  }
}

/** Whether the root cause is a disk error. */
function isDiskFailure(error: Error): boolean {
  if (error.name === 'DiskError' || error.message.includes('free disk space')) return true
  return error.cause instanceof Error && isDiskFailure(error.cause)
}

/** The panic that caused a failure, if any. */
function panicIn(error: unknown): SimulatedPanic | undefined {
  if (error instanceof SimulatedPanic) return error
  return error instanceof Error ? panicIn(error.cause) : undefined
}

/** Whether startup rejected the disk's contents with a message for the operator. */
const isRefusal = (error: Error): boolean =>
  error instanceof RecoveryError || error instanceof CorruptSegment

function describeError(error: Error): string {
  const cause = error.cause instanceof Error ? ` <- ${describeError(error.cause)}` : ''
  return `${error.stack ?? error.message}${cause}`
}

function describeFields(fields: Readonly<Record<string, unknown>> | undefined): string {
  if (fields === undefined) return ''
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${String(value)}`)
    .join(' ')
}
