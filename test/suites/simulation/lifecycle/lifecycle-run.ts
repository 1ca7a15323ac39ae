import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import type { StartPoint } from '../../../../src/member/compose/start-point.js'
import { CompactionRequest, PutRequest } from '../../../../src/wire/rpc.js'
import { DurableLog } from '../checkers/durable-log.js'
import { NOBODY } from '../checkers/membership-changes.js'
import { Cluster } from '../cluster.js'
import { areLevel, describeMembers, describeShortly } from '../core.js'
import type { NodeAdapter } from '../node.js'
import type { SimulationOptions } from '../options.js'
import type { Prng } from '../world/prng.js'
import type { World } from '../world/world.js'
import { ClusterIdentity } from './cluster-identity.js'
import type { LifecycleEvent, LifecycleOptions } from './lifecycle-options.js'
import { Machine } from './machine.js'
import { STARTUP_STEPS } from './startup-steps.js'

const SECOND_US = 1_000_000
/** The interval at which processes are restarted, peers are dialed and a key is written. */
const TICK_US = 400_000
/** Longer than the 30 seconds for which a bootstrap waits. */
const OUTAGE_US_MAX = 50 * SECOND_US
/** Members join one at a time, each with a backoff of up to 15 seconds. */
const RECOVERY_US = 240 * SECOND_US
/** How long the operator watches a cluster that may have lost its quorum before rescuing it. */
const RESCUE_DELAY_US = 20 * SECOND_US
/** Microtasks that run after an event: the promise chains of a start are long. */
const STARTUP_HOPS = 96
const HOPS = 8
const WRITES_PER_COMPACTION = 25
/** Fills small WAL segments, so that old ones are purged. */
const VALUE = new Uint8Array(300)

/**
 * Machines that all start with `--join` form a cluster, lose disks and files, are removed, and are
 * rescued with `--force-new-cluster`. Unlike in the main run, several clusters may exist at once,
 * and a quorum may be lost for good.
 */
export class LifecycleRun {
  readonly #world: World
  readonly #options: LifecycleOptions
  readonly #prng: Prng
  readonly #cluster: Cluster
  readonly #identity: ClusterIdentity
  readonly #machines: Machine[] = []
  #writeCount = 0
  /** The applied index at which all machines became voters of one cluster; undefined = they are not. */
  #completeIndex: number | undefined
  /** Whether a quorum has survived everything, so that the cluster must recover without help. */
  #isIntact = true
  #isForcing = false
  /** Whether the Raft log has a memory limit, under which a follower may never catch up. */
  readonly #isLogLimited: boolean
  #isWriting = true

  constructor(
    world: World,
    base: SimulationOptions,
    options: LifecycleOptions,
    adapters: readonly NodeAdapter[],
  ) {
    this.#world = world
    this.#options = options
    this.#prng = world.prng.fork('lifecycle')
    this.#isLogLimited =
      (base.replication?.logBytesMax ?? base.replication?.retention) !== undefined
    this.#identity = new ClusterIdentity(world)
    const ofCluster: SimulationOptions = {
      ...base,
      memberCount: options.machineCount,
      transport: undefined,
      world: { ...base.world, quotaBytes: 0 },
    }
    const all = [this.#identity.adapter, ...adapters]
    const cluster = new Cluster(
      world,
      ofCluster,
      all,
      () => NOBODY,
      () => undefined,
    )
    this.#cluster = cluster
    const context = {
      cluster,
      machines: this.#machines,
      initialCount: options.initialCount,
      steps: adapters.reduce((steps, { startup }) => startup?.(steps) ?? steps, STARTUP_STEPS),
      onStarted: (machine: Machine, start: StartPoint) => this.#onStarted(machine, start),
    }
    for (const node of cluster.nodes) this.#machines.push(new Machine(node, context))
    world.trace.describe = (place) => {
      const node = cluster.nodes[place]
      return node === undefined ? ''.padEnd(36) : describeShortly(node)
    }
  }

  /** Violations are reported to the world. */
  async run(): Promise<void> {
    const { seam, network } = this.#cluster
    seam.enter()
    try {
      this.#tick()
      const endUs = this.#options.seconds * SECOND_US
      const events = Object.entries(this.#options.events).flatMap(([event, weight]) =>
        new Array<LifecycleEvent>(weight).fill(event as LifecycleEvent),
      )
      while (events.length > 0 && this.#world.nowUs < endUs && !this.#hasFailed) {
        await this.#until(() => false, this.#prng.skewed(this.#options.eventMeanMs * 1000))
        await this.#strike(this.#prng.pick(events))
      }
      seam.calm()
      network.limits.clear()
      network.options = { ...network.options, lossPerMille: 0, tornSnapshotPerMille: 0 }
      for (const machine of this.#machines) machine.heldUntilUs = 0
      await this.#recover()
    } finally {
      seam.leave()
    }
  }

  get #hasFailed(): boolean {
    return this.#world.violation !== undefined
  }

  async #until(isDone: () => boolean, forUs: number): Promise<boolean> {
    const { queue } = this.#world
    const untilUs = queue.nowUs + forUs
    while (!this.#hasFailed) {
      for (let hop = this.#cluster.isAsync ? STARTUP_HOPS : HOPS; hop > 0; hop--) await undefined
      if (isDone()) return true
      if (!queue.step(untilUs)) break
    }
    return false
  }

  #tick(): void {
    const { queue, nowUs } = this.#world
    queue.after(TICK_US, () => this.#tick())
    const [starting] = this.#prng.shuffled(
      this.#machines.filter(({ node, heldUntilUs }) => node.isDown && heldUntilUs <= nowUs),
    )
    if (!this.#isForcing) starting?.start()
    for (const from of this.#machines) this.#dialPeers(from)
    if (this.#isWriting) this.#write(this.#prng.pick(this.#machines))
    if (this.#isComplete) this.#completeIndex ??= this.#cluster.foremost?.appliedIndex
    else this.#completeIndex = undefined
  }

  #dialPeers(from: Machine): void {
    for (const to of this.#machines) {
      const isPeer = to !== from && to.node.peerUrls.some((url) => from.peerUrls.includes(url))
      if (isPeer && this.#cluster.network.isConnected(from.node.place, to.node.place))
        to.onDialed(from.node)
    }
  }

  #write({ node, isServingClients }: Machine): void {
    const { member } = node
    if (member === undefined || !isServingClients || !member.isServing) return
    const key = `k${++this.#writeCount}`
    if (this.#writeCount % WRITES_PER_COMPACTION === 0) {
      const compaction = CompactionRequest.encode({ revision: member.currentRevision })
      node.run(node.incarnation, () => member.propose('compaction', compaction, () => undefined))
    }
    const encoded = PutRequest.encode({ key: bytesFromLatin1(key), value: VALUE })
    node.run(node.incarnation, () =>
      member.propose('put', encoded, ({ kind }) => {
        if (kind === 'applied') this.#identity.acknowledgedKeys(member.clusterId).push(key)
      }),
    )
  }

  /** Whether every machine serves clients, and knows all machines and no others as voters. */
  get #isComplete(): boolean {
    const { nodes } = this.#cluster
    return this.#machines.every(({ node: { member }, isServingClients }) => {
      if (member === undefined || !isServingClients) return false
      const { clusterId, membership } = member
      const isVoter = ({ member: other }: (typeof nodes)[number]): boolean =>
        other?.clusterId === clusterId && membership.member(other.id)?.isLearner === false
      return membership.members().length === nodes.length && nodes.every(isVoter)
    })
  }

  /** Call this before a member loses its data or its membership. */
  #riskMember(): void {
    const index = this.#isComplete ? this.#completeIndex : undefined
    // After a power loss, a member counts the voters by the commit index on its disk.
    const isDurable = this.#cluster.nodes.every(({ disk }) => {
      const log = new DurableLog(disk)
      log.look()
      return (log.hardState?.commit ?? 0) >= (index ?? Number.POSITIVE_INFINITY)
    })
    if (!isDurable) this.#isIntact = false
    this.#completeIndex = undefined
  }

  async #strike(event: LifecycleEvent): Promise<void> {
    const prng = this.#prng
    const machine = prng.pick(this.#machines)
    const { node } = machine
    const { network, world } = this.#cluster
    world.mark(event)
    world.trace.event(node.place, event)
    switch (event) {
      case 'machine-crash':
        node.kill(prng.pick(['crash', 'power-loss']))
        return
      case 'machine-outage':
        node.kill('power-loss')
        machine.heldUntilUs = world.nowUs + prng.below(OUTAGE_US_MAX / 2)
        return
      case 'machine-cut-off':
        network.limit(node.place, { isDeaf: true, isMute: prng.perMille(700), delayUs: 0 })
        world.queue.after(prng.skewed(5 * SECOND_US), () => network.limits.delete(node.place))
        return
      case 'machine-wiped':
        this.#riskMember()
        machine.wipe()
        return
      case 'initial-members-wiped':
        return this.#wipeInitialMembers()
      case 'member-removed':
        return this.#remove(machine)
      case 'cluster-forced':
        await this.#force(this.#machines.find(({ isRemoved }) => isRemoved) ?? machine)
        return
      case 'wal-corrupted':
        this.#riskMember()
        node.kill('power-loss')
        machine.corruptWal(prng)
        return
      case 'snapshot-files-lost':
        node.kill('crash')
        machine.loseSnapshotFiles()
    }
  }

  /** All machines lose power. The initial members come back first, with empty disks. */
  async #wipeInitialMembers(): Promise<void> {
    await this.#until(() => this.#isComplete, RESCUE_DELAY_US)
    const { initialCount } = this.#options
    this.#riskMember()
    const outageUs = this.#prng.pick([this.#prng.below(OUTAGE_US_MAX / 2), OUTAGE_US_MAX])
    if (initialCount > 1 || outageUs === OUTAGE_US_MAX) this.#isIntact = false
    for (const [at, machine] of this.#machines.entries()) {
      machine.node.kill('power-loss')
      if (at < initialCount) machine.wipe()
      machine.heldUntilUs = at < initialCount ? 0 : this.#world.nowUs + outageUs
    }
    await this.#until(() => false, this.#prng.pick([0, outageUs * 0.8]))
  }

  /** The member exits, and stays down with its data for a while. */
  async #remove(machine: Machine): Promise<void> {
    const { leader } = this.#cluster
    const id = machine.node.memberId
    if (leader?.member === undefined || id === undefined) return
    this.#riskMember()
    const { members } = leader.member
    leader.run(leader.incarnation, () => members.remove(id, () => undefined))
    machine.heldUntilUs = this.#world.nowUs + this.#prng.below(OUTAGE_US_MAX / 2)
    // Longer than the request timeout, so that no removal is pending afterwards.
    await this.#until(() => machine.isRemoved, 8 * SECOND_US)
  }

  /** The documented rescue: stop all members, force one, and empty the others if it starts. */
  async #force(survivor: Machine): Promise<boolean> {
    if (!survivor.hasData) return false
    this.#isForcing = true
    for (const { node } of this.#machines) node.kill('crash')
    survivor.start({ forceNewCluster: true })
    await this.#until(() => !survivor.node.isBooting, RECOVERY_US)
    const isForced = survivor.node.isUp
    if (isForced) {
      this.#startOver(this.#machines.filter((machine) => machine !== survivor))
      survivor.heldUntilUs = 0
    } else this.#world.mark('force-refused')
    this.#isForcing = false
    return isForced
  }

  #startOver(emptied: readonly Machine[]): void {
    for (const machine of emptied) machine.wipe()
    this.#completeIndex = undefined
    this.#isIntact = true
  }

  #onStarted(machine: Machine, { clusterId, forcedAfter, isNew, storage }: StartPoint): void {
    if (forcedAfter !== undefined) this.#identity.onForced(clusterId)
    else if (isNew && storage.lastIndex() === 0) this.#world.mark('joined')
    else if (isNew) {
      this.#identity.onBootstrapped(machine, clusterId, this.#machines)
      const { nodes } = this.#cluster
      // Only the operator can decide between two clusters.
      if (nodes.some((node) => (node.clusterId ?? clusterId) !== clusterId)) this.#isIntact = false
    }
  }

  /** Every machine becomes a voter of one cluster, which has every write that it acknowledged. */
  async #recover(): Promise<void> {
    const { nodes } = this.#cluster
    const isSettled = (): boolean =>
      this.#completeIndex !== undefined && areLevel(nodes) && this.#isComplete
    if (!this.#isIntact && !(await this.#until(isSettled, RESCUE_DELAY_US))) {
      for (const machine of this.#machines) if (!this.#isIntact) await this.#force(machine)
      if (!this.#isIntact) this.#startOver(this.#machines)
    }
    if (this.#isLogLimited && !(await this.#until(isSettled, RESCUE_DELAY_US))) {
      // This is what the leader's warning about the limit advises.
      this.#isWriting = false
    }
    if (!(await this.#until(isSettled, RECOVERY_US))) {
      if (!this.#hasFailed)
        this.#world.fail(
          'liveness',
          `not all machines became voters: ${describeMembers(this.#cluster)}`,
        )
      return
    }
    for (const { member, name } of nodes) {
      const lost =
        member &&
        this.#identity.acknowledgedKeys(member.clusterId).find((key) => {
          const found = member.store.range({ key, end: '' })
          return found.kind !== 'range' || found.count !== 1
        })
      if (lost !== undefined)
        this.#world.fail('durability', `${name} lacks the acknowledged key ${lost}`)
    }
  }
}
