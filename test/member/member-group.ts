/** Complete members in one process, on in-memory disks. The test advances their time. */

import { type MemberId, NO_MEMBER } from '../../src/base/ids.js'
import type { Caller } from '../../src/core/auth/authorize.js'
import { Membership } from '../../src/core/membership/membership.js'
import { composeMember } from '../../src/member/compose/compose-member.js'
import type {
  CompositionSettings,
  MemberPorts,
} from '../../src/member/compose/member-composition.js'
import type { StartPoint } from '../../src/member/compose/start-point.js'
import type { Member } from '../../src/member/member.js'
import type { MemberObserver } from '../../src/member/observe/metrics-observer.js'
import type { LeaderCalls } from '../../src/member/ports.js'
import type { ProposalOutcome } from '../../src/member/raft/pending-proposals.js'
import type { PeerEvents, PeerNetwork, SnapshotBody } from '../../src/ports/peer-network.js'
import {
  bootstrapCluster,
  joinCluster,
  type WalLocation,
} from '../../src/server/bootstrap/find-start.js'
import { inspectWal } from '../../src/server/recovery/inspect-wal.js'
import { openStartPoint } from '../../src/server/recovery/open-start-point.js'
import { SnapshotFiles } from '../../src/store/snapshot/snapshot-files.js'
import type { Operation } from '../../src/wire/raft-envelope.js'
import type { Message } from '../../src/wire/raftpb.js'
import { PutRequest } from '../../src/wire/rpc.js'
import { MemoryLog } from '../api/v2/memory-log.js'
import { QuickPasswords } from '../api/v2/quick-passwords.js'
import { MemoryDisk } from '../store/wal/memory-disk.js'
import { SimulatedEngines } from '../suites/simulation/world/engine.js'
import { withData } from './with-data.js'

export const TICK_MS = 100

const SETTINGS: CompositionSettings = {
  tickMs: TICK_MS,
  electionTicks: 10,
  electionTimeoutMs: 1000,
  preVote: true,
  snapshotCount: 100_000,
  catchUpEntries: 5000,
  walFilesMax: 5,
  snapshotFilesMax: 5,
  requestBytesMax: 10_000,
  quotaBytes: Number.POSITIVE_INFINITY,
  warningApplyMs: 100,
  strictReconfigCheck: false,
  learnersMax: 1,
  backendBatchIntervalMs: 100,
  backendBatchChangesMax: 10_000,
  compactionBatchLimit: 1000,
  compactionSleepMs: 100,
  leaseCheckpoints: false,
  leaseCheckpointsPersist: false,
  renewsAfterApply: false,
  hasPriorityRequests: false,
  downgradeCheckMs: 5000,
  replaceDeadAfterMs: 0,
  leaderPriority: 0,
  autoPromoteLearners: false,
  permanentLearners: [],
  progressIntervalMs: 600_000,
  fragmentBytes: 2_000_000,
}

/** The number of rounds within which the members must become idle. */
const ROUNDS_MAX = 10_000

type FindStart = (place: WalLocation) => StartPoint | Promise<StartPoint>

export interface GroupOptions {
  readonly settings?: Partial<CompositionSettings>
  readonly ports?: Partial<MemberPorts<PeerNetwork>>
}

/** One member, and a record of its outputs. */
export interface Host {
  readonly member: Member
  readonly disk: MemoryDisk
  readonly engines: SimulatedEngines
  readonly log: MemoryLog
  /** The callbacks through which the network notifies it. */
  readonly events: PeerEvents
  /** The addresses that its network knows. */
  readonly peers: Map<MemberId, readonly string[]>
  /** The calls to its observer, with the method name. */
  readonly observed: (readonly [keyof MemberObserver, ...unknown[]])[]
  /** The reasons for which it stopped on its own. */
  readonly endings: string[]
  /** No message reaches it or leaves it. */
  isCutOff: boolean
}

async function* chunksOf(body: SnapshotBody): AsyncGenerator<Uint8Array> {
  for (let chunk = await body.next(); chunk !== undefined; chunk = await body.next()) yield chunk
  body.close()
}

export class MemberGroup {
  readonly hosts: Host[] = []
  /** The members whose peer ports refuse connections. */
  readonly refusing = new Set<MemberId>()
  nowMs = 0
  readonly #options: GroupOptions
  readonly #tasks: (() => void)[] = []
  readonly #timers = new Set<{ dueMs: number; everyMs?: number; work: () => void; at: number }>()
  readonly #soon = (task: () => void): void => {
    this.#tasks.push(task)
  }

  private constructor(options: GroupOptions) {
    this.#options = options
  }

  /** Starts `count` members with the first as leader, and waits for the cluster version. */
  static async start(count: number, options: GroupOptions = {}): Promise<MemberGroup> {
    const group = new MemberGroup(options)
    const names = Array.from({ length: count }, (_, at) => `m${at}`)
    const urlsByName = new Map(names.map((name) => [name, [`http://${name}:2380`]]))
    const initial = Membership.fromInitialCluster({ urlsByName, token: 'group' })
    if (initial.kind === 'refused') throw new Error(initial.reason)
    for (const [at, name] of names.entries()) {
      const id = initial.membership.memberByName(name)?.id ?? NO_MEMBER
      await group.#compose(at, (place) => bootstrapCluster(place, initial.membership, id))
    }
    await group.settle()
    group.host(0).member.life.advanceTicks(SETTINGS.electionTicks)
    await group.settle()
    return group
  }

  host(at: number): Host {
    const host = this.hosts[at]
    if (host === undefined) throw new Error(`there is no member ${at}`)
    return host
  }

  /** Runs all work that needs no time to pass. */
  async settle(): Promise<void> {
    for (let round = 0; round < ROUNDS_MAX; round++) {
      for (const task of this.#tasks.splice(0)) task()
      await new Promise((resolve) => setImmediate(resolve))
      if (this.#tasks.length === 0) return
    }
    throw new Error('the members do not come to rest')
  }

  /** Advances the time tick by tick. */
  async advance(ms: number): Promise<void> {
    for (const untilMs = this.nowMs + ms; this.nowMs < untilMs; await this.settle()) {
      this.nowMs += TICK_MS
      for (const timer of [...this.#timers].filter(({ dueMs }) => dueMs <= this.nowMs)) {
        if (timer.everyMs === undefined) this.#timers.delete(timer)
        else timer.dueMs = this.nowMs + timer.everyMs
        timer.work()
      }
      for (const { member } of this.hosts) member.life.tick()
    }
  }

  /** The outcome of a call after the given time; 'waiting' if it has not completed. */
  async outcome<Outcome>(
    begin: (done: (outcome: Outcome) => void) => void,
    withinMs = 0,
  ): Promise<Outcome | 'waiting'> {
    const outcomes: Outcome[] = []
    begin((outcome) => outcomes.push(outcome))
    await this.settle()
    for (let ms = 0; ms < withinMs && outcomes.length === 0; ms += TICK_MS)
      await this.advance(TICK_MS)
    return outcomes.length === 0 ? 'waiting' : (outcomes[0] as Outcome)
  }

  /** 'applied', 'waiting', or the code of the failure. */
  async propose(
    at: number,
    operation: Operation,
    encoded: Uint8Array,
    { withinMs = 0, caller }: { readonly withinMs?: number; readonly caller?: Caller } = {},
  ): Promise<string> {
    const { member } = this.host(at)
    const propose = (done: (outcome: ProposalOutcome) => void) =>
      member.propose(operation, encoded, done, caller)
    return wordOf(await this.outcome(propose, withinMs))
  }

  put(at: number, key: string, more: Partial<PutRequest> = {}, withinMs = 0): Promise<string> {
    const encoded = PutRequest.encode({ key: Buffer.from(key), value: Buffer.from('v'), ...more })
    return this.propose(at, 'put', encoded, { withinMs })
  }

  /** Stops a member gracefully, and restarts it from the files that `findStart` reads. */
  async restart(at: number, findStart: FindStart = restart): Promise<Host> {
    const { member, disk, engines } = this.host(at)
    await this.outcome<void>((done) => member.life.stop(done), 10_000)
    for (const timer of this.#timers) if (timer.at === at) this.#timers.delete(timer)
    await this.#compose(at, findStart, disk, engines)
    await this.settle()
    return this.host(at)
  }

  /** Adds a learner through the first member, and lets it catch up. */
  addLearner(): Promise<Host> {
    return this.add(true)
  }

  /** Adds a learner or a voter in the same way. */
  async add(isLearner: boolean): Promise<Host> {
    const { members, membership, clusterId } = this.host(0).member
    const [at, remotes] = [this.hosts.length, membership.members()]
    const added = members.newMember([`http://m${at}:2380`], isLearner)
    await this.outcome((done) => members.add(added, done))
    await this.#compose(at, (place) => joinCluster(place, { id: added.id, clusterId, remotes }))
    await this.advance(TICK_MS)
    return this.host(at)
  }

  async #compose(
    at: number,
    findStart: FindStart,
    disk = new MemoryDisk(),
    engines = new SimulatedEngines(this.#soon),
  ): Promise<void> {
    const log = new MemoryLog()
    disk.makeDirectory('member/snap')
    const snapshots = new SnapshotFiles({ disk, directory: 'member/snap', log })
    const walOptions = { disk, directory: 'member/wal', segmentBytes: 16_384, log }
    const start = await findStart({ disk, walOptions, snapshots, log })
    const host = { disk, engines, log, peers: new Map(), observed: [], endings: [] }
    const composed = composeMember({
      start,
      settings: { ...SETTINGS, ...this.#options.settings },
      ports: { ...this.#portsOf(at, host), snapshotFiles: snapshots, ...this.#options.ports },
    })
    await this.settle()
    const { member, network } = await composed
    const { events } = network as PeerNetwork & Pick<Host, 'events'>
    this.hosts[at] = { ...host, member, events, isCutOff: false }
    member.life.start()
    member.life.campaignWhenAlone()
  }

  #portsOf(
    at: number,
    { engines, log, peers, observed, endings }: Omit<Host, 'member' | 'events' | 'isCutOff'>,
  ): Omit<MemberPorts<PeerNetwork>, 'snapshotFiles'> {
    const later = (delayMs: number, work: () => void) => {
      const timer = { dueMs: this.nowMs + delayMs, work, at }
      this.#timers.add(timer)
      return () => void this.#timers.delete(timer)
    }
    const observer = new Proxy({} as MemberObserver, {
      get: (_, name: keyof MemberObserver) =>
        name === 'slowest' ? undefined : (...given: unknown[]) => observed.push([name, ...given]),
    })
    return {
      engines,
      log,
      observer,
      passwords: new QuickPasswords(),
      hashSeed: { low: 1, high: 2 },
      clock: { monotonicMs: () => this.nowMs, wallMs: () => this.nowMs },
      scheduler: { soon: this.#soon, next: this.#soon, later },
      every: (everyMs, work) =>
        this.#timers.add({ dueMs: this.nowMs + everyMs, everyMs, work, at }),
      // Earlier members time out first.
      entropy: { below: (bound) => (3 * at) % bound },
      leaderCalls: this.#leaderCalls(),
      createNetwork: (events) => Object.assign(this.#networkOf(at, peers), { events }),
      onEnd: (reason, message) => endings.push(`${reason}: ${message}`),
    }
  }

  #networkOf(at: number, peers: Host['peers']): PeerNetwork {
    const reach = (id: MemberId): Host | undefined => {
      const other = this.hosts.find(({ member }) => member.id === id)
      return this.hosts[at]?.isCutOff || other?.isCutOff ? undefined : other
    }
    const sendSnapshot = async (message: Message, body: SnapshotBody): Promise<void> => {
      const other = reach(message.to)
      if (other === undefined) body.close()
      const isReceived = await other?.events.receiveSnapshot(message, chunksOf(body)).then(
        () => true,
        () => false,
      )
      this.#soon(() => {
        if (isReceived) other?.events.deliver(message)
        this.host(at).events.snapshotSent(message.to, isReceived ? 'finish' : 'failure')
      })
    }
    return {
      send: (messages) => {
        for (const message of messages) this.#soon(() => reach(message.to)?.events.deliver(message))
      },
      flush: () => undefined,
      sendSnapshot: (message, body, data) => void sendSnapshot(withData(message, data), body),
      addPeer: (id, urls) => peers.set(id, urls),
      addRemote: () => undefined,
      updatePeer: (id, urls) => peers.set(id, urls),
      removePeer: (id) => peers.delete(id),
      activeSinceMs: (id) => ([undefined, this.hosts[at]].includes(reach(id)) ? undefined : 0),
      isOfEtcd: (id) => !this.hosts.some(({ member }) => member.id === id),
      etcdVersionOf: () => undefined,
      v2SupportOf: () => 'present',
      ignoresBackendRequests: () => false,
      ignoresSortedExpiry: () => false,
      refusesConnections: (id) => this.refusing.has(id),
      roundTripMs: () => undefined,
      isOfThisProgram: (id) => this.hosts.some(({ member }) => member.id === id),
    }
  }

  #leaderCalls(): LeaderCalls {
    const at = ([url = '']: readonly string[]) => this.host(Number(/m(\d)/.exec(url)?.[1])).member
    return {
      keepAlive: (urls, id, done) => at(urls).renewLease(id as never, done as never),
      keepAliveBatch: (_urls, _ids, done) => done('unsupported'),
      timeToLiveBatch: (_urls, _ids, done) => done('unsupported'),
      timeToLive: (urls, id, done) => at(urls).leaseTimeToLive(id as never, false, done as never),
      promote: (urls, id, done) => at(urls).members.promote(id, done as never),
      versions: (members, done) => done(members.map(() => '3.7.0')),
      silences: (members, done) =>
        done(members.map(({ peerUrls }) => at(peerUrls).silenceReport())),
    }
  }
}

/** The code of a failure, or else the kind of the outcome. */
export function wordOf(
  outcome: 'waiting' | { readonly kind: string; readonly code?: string },
): string {
  return outcome === 'waiting' ? outcome : (outcome.code ?? outcome.kind)
}

/** The fields of each line in a member's log with this message. */
export const linesOf = ({ log }: Host, message: string) =>
  log.lines.filter((line) => line.message === message).map(({ fields }) => fields)

/** The arguments of each call of this method of its observer. */
export const observedOf = ({ observed }: Host, name: keyof MemberObserver) =>
  observed.filter(([called]) => called === name).map(([, ...given]) => given)

/** Opens the WAL of a member that needs no repair. */
export function restart({ disk, walOptions }: WalLocation): StartPoint {
  const wal = inspectWal({ disk, dataDir: '.', walDir: walOptions.directory })
  if (wal.kind !== 'intact') throw new Error(`the WAL is ${wal.kind}`)
  return openStartPoint(walOptions, wal)
}
