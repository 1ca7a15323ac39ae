import type { MemberId } from '../../../src/base/ids.js'
import { Membership } from '../../../src/core/membership/membership.js'
import type { Member } from '../../../src/member/member.js'
import { DurableLog } from './checkers/durable-log.js'
import type { Configuration } from './checkers/membership-changes.js'
import { type EndReason, type NodeAdapter, type NodeContext, SimulatedNode } from './node.js'
import type { SimulationOptions } from './options.js'
import { SimulatedSeam } from './simulated-seam.js'
import { SocketNetwork } from './transport/socket-network.js'
import { type Damage, damage } from './world/damage.js'
import { SimulatedNetwork } from './world/network.js'
import type { Prng } from './world/prng.js'
import { SEGMENT_DAMAGES } from './world/segment-damage.js'
import { STORE_DAMAGES } from './world/stored-engine.js'
import type { World } from './world/world.js'

/** The mean delay before an exited process is restarted, microseconds. */
const RESTART_MEAN_US = 1_000_000
/** The chance that a backend is corrupted while its process runs. */
const RUNNING_PER_MILLE = 300
/** The polling interval for a membership change in progress, microseconds. */
const SUPERVISE_US = 300_000

/**
 * A member that is being replaced by an empty one. Each step is committed before the next begins.
 */
interface Replacement {
  readonly node: SimulatedNode
  /** The id to remove first; undefined if the node is new. */
  readonly oldId: MemberId | undefined
  readonly isLearner: boolean
  stage: 'removing' | 'adding' | 'promoting'
}

/** The machines and the network between them. */
export class Cluster {
  readonly world: World
  readonly options: SimulationOptions
  readonly network: SimulatedNetwork
  /** Defined if the members use the production peer transport. */
  readonly sockets: SocketNetwork | undefined
  readonly nodes: SimulatedNode[] = []
  readonly seam: SimulatedSeam
  readonly #context: NodeContext
  readonly #prng: Prng
  readonly #storePrng: Prng
  #replacement: Replacement | undefined
  /**
   * Members that are left as they are: they are not restarted, and no membership change proceeds.
   */
  outside: ReadonlySet<SimulatedNode> = new Set()

  readonly #configuration: () => Configuration

  constructor(
    world: World,
    options: SimulationOptions,
    adapters: readonly NodeAdapter[],
    configuration: () => Configuration,
    afterEvent: (node: SimulatedNode) => void,
  ) {
    this.world = world
    this.options = options
    this.#configuration = configuration
    this.#prng = world.prng.fork('cluster')
    this.#storePrng = world.prng.fork('damaged-stores')
    this.network = new SimulatedNetwork(
      world.queue,
      world.prng.fork('network'),
      world.trace,
      options.network,
      options.world.linkMessagesMax,
    )
    this.sockets = options.transport && new SocketNetwork(world, this.network, options.transport)
    this.seam = new SimulatedSeam(world, options.world.buggify, options.thresholds)
    this.#context = {
      seam: this.seam,
      world,
      network: this.network,
      sockets: this.sockets,
      options,
      adapters,
      afterEvent,
      onEnded: (node, reason, message) => this.#onEnded(node, reason, message),
    }
    for (let place = 0; place < options.memberCount; place++) this.addNode()
  }

  start(): void {
    const urlsByName = new Map(this.nodes.map(({ name, peerUrls }) => [name, peerUrls]))
    const initial = Membership.fromInitialCluster({ urlsByName, token: 'simulated' })
    if (initial.kind === 'refused') throw new Error(initial.reason)
    for (const node of this.nodes) {
      const own = initial.membership.memberByName(node.name)
      if (own === undefined) throw new Error('a member of the initial cluster is known')
      node.memberId = own.id
      this.world.queue.after(this.#prng.below(500_000), () =>
        node.boot({ kind: 'begin', membership: initial.membership, id: own.id }),
      )
    }
    this.#supervise()
  }

  /** Whether long promise chains may be pending: a transport, a snapshot or a member's startup. */
  get isAsync(): boolean {
    if (this.sockets !== undefined || this.network.streamCount > 0) return true
    for (const node of this.nodes) if (node.isBooting || node.isReplacingState) return true
    return false
  }

  get leader(): SimulatedNode | undefined {
    const leads = ({ isUp, member }: SimulatedNode): boolean => isUp && member?.isLeader === true
    return (
      this.nodes.find((node) => leads(node) && !this.outside.has(node)) ?? this.nodes.find(leads)
    )
  }

  /** The member with the highest applied index. Its membership is committed. */
  get foremost(): Member | undefined {
    let best: Member | undefined
    for (const { isUp, member } of this.nodes) {
      if (!isUp || member === undefined || !member.isServing) continue
      if (best === undefined || member.appliedIndex > best.appliedIndex) best = member
    }
    return best
  }

  /** The nodes that are currently members. */
  get currentNodes(): SimulatedNode[] {
    const known = new Set(this.foremost?.membership.members().map(({ id }) => id) ?? [])
    return this.nodes.filter(({ memberId }) => memberId !== undefined && known.has(memberId))
  }

  get isReplacing(): boolean {
    return this.#replacement !== undefined || this.nodes.some(({ isRuined }) => isRuined)
  }

  get #hasLostDisk(): boolean {
    return this.nodes.some(({ hasLostDisk }) => hasLostDisk)
  }

  describe(): string {
    if (this.#replacement === undefined) return ''
    const { node, stage, oldId } = this.#replacement
    return `; m${node.place} is being replaced: ${stage}, old id ${oldId?.toString(16)}`
  }

  crash(node: SimulatedNode, kind: 'crash' | 'power-loss'): void {
    const { isDown } = node
    // A machine whose process has exited can still lose power, and with it any unsynced writes.
    if (!isDown || kind === 'power-loss') node.kill(kind)
    if (!isDown) this.restartLater(node)
  }

  restartLater(node: SimulatedNode): void {
    const delayUs = this.#prng.perMille(300)
      ? this.#prng.below(20_000)
      : this.#prng.skewed(RESTART_MEAN_US)
    this.world.queue.after(delayUs, () => this.restart(node))
  }

  /** Restarts a machine that was a member and may still be one. */
  restart(node: SimulatedNode): void {
    const isReplaced = this.#replacement?.node === node && this.#replacement.stage !== 'promoting'
    if (!node.isDown || isReplaced || node.memberId === undefined) return
    if (node.isRuined || this.outside.has(node)) return
    const directory = node.disk.stat('/data/member/wal')
    if (directory === undefined) {
      this.#beginAgain(node)
      return
    }
    node.boot({ kind: 'restart' })
  }

  /** Removes all injected faults from a machine. A process that is down restarts soon. */
  heal(node: SimulatedNode): void {
    node.resume()
    node.diskDelays.heal()
    node.disk.free()
    node.disk.failsNextWrite = false
    node.engines.failsNextWrite = false
    if (node.isDown) this.restartLater(node)
  }

  /** The voters after the last committed membership change. */
  get votersCommitted(): ReadonlySet<bigint> {
    return this.#configuration().voters
  }

  /** The machine whose membership is being changed now. */
  get changing(): SimulatedNode | undefined {
    return this.#replacement?.node
  }

  /** Replaces a member by an empty one, unless a replacement is in progress. */
  replace(node: SimulatedNode): boolean {
    const voters = this.foremost?.membership.votingMembers() ?? []
    const isVoter = voters.some(({ id }) => id === node.memberId)
    if (this.#replacement !== undefined || voters.length < 3 || !isVoter) return false
    if (this.#hasLostDisk) return false
    // A corrupted member may already be lost for good, so no other may be removed.
    if (this.nodes.some(({ isDamaged, isStoreDamaged }) => isDamaged || isStoreDamaged))
      return false
    // From now on it may exit and never return.
    const { voters: voting, index } = this.#configuration()
    if (!this.#isKnownBeside(node, voting, index)) return false
    this.#replacement = {
      node,
      oldId: node.memberId,
      isLearner: this.#prng.perMille(700),
      stage: 'removing',
    }
    node.mayBeRemoved = true
    return true
  }

  /**
   * A member loses power, and its disk is corrupted while it is down. Even if all members that may
   * need replacement are lost at once, a quorum of intact ones remains, by the voter sets that they
   * know.
   */
  damage(node: SimulatedNode, kind: Damage): boolean {
    if (!this.mayBeLost(node)) return false
    this.crash(node, 'power-loss')
    node.isDamaged = damage(node.disk, kind, this.#prng)
    return node.isDamaged
  }

  /** Likewise, but corrupts its backend files, which startup may be able to recover from. */
  damageStore(node: SimulatedNode): boolean {
    if (!this.mayBeLost(node)) return false
    const kind = this.#storePrng.pick(STORE_DAMAGES)
    const wasDamaged = node.isStoreDamaged
    const strike = (): boolean => {
      const isHit = node.engines.damage(kind, this.#storePrng)
      node.isStoreDamaged = isHit || wasDamaged
      if (isHit) this.world.mark(kind)
      return isHit
    }
    if (node.isUp && this.#storePrng.perMille(RUNNING_PER_MILLE)) {
      // The process continues from memory, and the next one finds the corruption.
      node.isStoreDamaged = true
      node.onDeath(strike)
      return true
    }
    this.crash(node, this.#storePrng.pick(['crash', 'power-loss']))
    return strike()
  }

  /** Likewise, but corrupts one of its segment files. */
  damageSegment(node: SimulatedNode): boolean {
    const isFoundAtOnce = this.options.autoRepair && this.#storePrng.perMille(RUNNING_PER_MILLE)
    if (isFoundAtOnce) return this.#findCorruption(node)
    if (!this.mayBeLost(node)) return false
    const kind = this.#storePrng.pick(SEGMENT_DAMAGES)
    this.crash(node, this.#storePrng.pick(['crash', 'power-loss']))
    if (!node.engines.damageSegment(kind, this.#storePrng)) return false
    node.isStoreDamaged = true
    this.world.mark(kind)
    return true
  }

  /** A running member of a minority finds a corrupt row, also during a membership change. */
  #findCorruption(node: SimulatedNode): boolean {
    const { voters } = this.#configuration()
    const damaged = this.nodes.filter((one) => one.isDamaged || one.isStoreDamaged)
    if (!node.isUp || node.isPaused || node.isDying || node.isStoreDamaged) return false
    if (2 * (damaged.length + 1) >= voters.size || this.#hasLostDisk) return false
    if (node === this.leader) this.world.mark('corruption-found-by-leader')
    if (this.isReplacing) this.world.mark('corruption-during-membership-change')
    node.findCorruption()
    return true
  }

  /** Whether a quorum of intact members remains without this one. */
  mayBeLost(node: SimulatedNode): boolean {
    if (this.#hasLostDisk) return false
    const { voters, index } = this.#configuration()
    const spare = voters.size - (Math.floor(voters.size / 2) + 1)
    const damaged = this.nodes.filter(
      (one) => (one.isDamaged || one.isStoreDamaged) && !(one === node && node.isRepairing),
    )
    const isVoter = node.memberId !== undefined && voters.has(node.memberId)
    if (this.isReplacing || !isVoter || damaged.length >= spare || damaged.includes(node))
      return false
    if (!this.#isKnownBeside(node, voters, index)) return false
    if (node.isRepairing) this.world.mark('corruption-during-repair')
    return true
  }

  /**
   * Whether every intact voter except `node` has persisted the commit of this voter change. One
   * that has not still uses the previous voters, of which too few may remain.
   */
  #isKnownBeside(node: SimulatedNode, voters: ReadonlySet<bigint>, index: number): boolean {
    for (const other of this.nodes) {
      const { memberId, isDamaged, disk } = other
      if (other === node || isDamaged || memberId === undefined || !voters.has(memberId)) continue
      const log = new DurableLog(disk)
      log.look()
      if ((log.hardState?.commit ?? 0) < index) return false
    }
    return true
  }

  /** Adds another machine, initially as a learner. */
  grow(): boolean {
    if (this.#replacement !== undefined || this.nodes.length > this.options.memberCount + 1) {
      return false
    }
    const node = this.addNode()
    this.#replacement = { node, oldId: undefined, isLearner: true, stage: 'adding' }
    return true
  }

  /** Creates another machine, which is not yet a member. */
  addNode(): SimulatedNode {
    const node = new SimulatedNode(this.nodes.length, this.#context)
    this.nodes.push(node)
    this.network.add(node)
    return node
  }

  /**
   * Its log never became durable, so no other member has heard from it, and it may bootstrap again.
   */
  #beginAgain(node: SimulatedNode): void {
    const members = this.foremost?.membership
    const id = node.memberId
    if (id === undefined) return
    if (node.beginning !== undefined) node.boot(node.beginning)
    else if (members !== undefined)
      node.boot({ kind: 'join', id, clusterId: members.clusterId, remotes: members.members() })
    else this.restartLater(node)
  }

  #onEnded(node: SimulatedNode, reason: EndReason, message: string): void {
    this.world.trace.event(node.place, `ended-${reason}`)
    if (reason === 'panicked' || reason === 'repairs') {
      this.restartLater(node)
      return
    }
    if (reason === 'refused') {
      this.world.mark('refused-damaged')
      // Only a WAL that may be incomplete needs an operator, who is then told to use --join.
      if (this.options.autoRepair && !node.isDamaged && !message.includes('--join='))
        this.world.fail('self-repair', `member ${node.place} needs an operator: ${message}`)
      if (!node.isRuined) this.restartLater(node)
      return
    }
    if (reason === 'removed') {
      if (!node.mayBeRemoved) this.world.fail('removed', `member ${node.place}: ${message}`)
      return
    }
    if (!node.mayFail) {
      this.world.fail('no-crash', `member ${node.place} ended: ${message}`)
      return
    }
    this.world.mark('stopped-by-disk')
    this.world.queue.after(10_000, () => this.restartLater(node))
  }

  #supervise(): void {
    this.world.queue.after(SUPERVISE_US, () => {
      const replacement = this.#replacement
      const view = this.outside.size === 0 ? this.foremost : undefined
      if (replacement === undefined && view !== undefined) this.#replaceRuined(view)
      if (replacement !== undefined && view !== undefined) this.#advance(replacement, view)
      this.#supervise()
    })
  }

  /**
   * A member that refused to start is replaced by a new one, once its status in the cluster is
   * known.
   */
  #replaceRuined(view: Member): void {
    const node = this.nodes.find(({ isRuined }) => isRuined)
    if (node === undefined) return
    const { memberId } = node
    const known = memberId === undefined ? undefined : view.membership.member(memberId)
    if (known === undefined && this.#prng.perMille(500)) return
    node.mayBeRemoved = true
    this.world.mark('ruined-replaced')
    this.#replacement = {
      node,
      oldId: memberId,
      isLearner: this.#prng.perMille(700),
      stage: 'removing',
    }
  }

  /** Another member that will never return. It must be removed before one can be added. */
  #ruinedIn(view: Member): MemberId | undefined {
    return this.nodes.find(
      ({ isRuined, memberId }) =>
        isRuined && memberId !== undefined && view.membership.member(memberId) !== undefined,
    )?.memberId
  }

  #advance(replacement: Replacement, view: Member): void {
    const { node, oldId, isLearner } = replacement
    const leader = this.leader
    const asked = leader?.member
    const isActing = this.#prng.perMille(300)
    // After all members lose power, they may not yet know what they had committed.
    const here = view.membership
      .members()
      .find(({ id, peerUrls }) => id !== oldId && peerUrls[0] === node.peerUrls[0])
    switch (replacement.stage) {
      case 'removing': {
        const goes = knows(view, oldId) ? oldId : this.#ruinedIn(view)
        if (goes !== undefined) {
          if (asked === undefined || !isActing) return
          leader?.run(leader.incarnation, () => asked.members.remove(goes, () => undefined))
          return
        }
        node.wipe()
        node.beginning = undefined
        replacement.stage = 'adding'
        return
      }
      case 'adding':
        if (here === undefined) {
          if (asked === undefined || !isActing) return
          // The member that was asked earlier may not have known yet that the old one had been
          // added.
          const goes = knows(view, oldId) ? oldId : this.#ruinedIn(view)
          if (goes !== undefined) {
            leader?.run(leader.incarnation, () => asked.members.remove(goes, () => undefined))
            return
          }
          const member = asked.members.newMember(node.peerUrls, isLearner)
          leader?.run(leader.incarnation, () => asked.members.add(member, () => undefined))
          return
        }
        this.world.mark('member-added')
        node.mayBeRemoved = false
        node.memberId = here.id
        node.beginning = {
          kind: 'join',
          id: here.id,
          clusterId: view.clusterId,
          remotes: view.membership.members().filter(({ id }) => id !== here.id),
        }
        node.boot(node.beginning)
        replacement.stage = 'promoting'
        return
      case 'promoting':
        if (here === undefined) return
        if (!here.isLearner) {
          // Until it has applied its own promotion, it cannot substitute for another voter.
          const own = node.member?.membership.member(here.id)
          if (own?.isLearner === false) this.#replacement = undefined
          return
        }
        if (asked === undefined || !isActing) return
        leader?.run(leader.incarnation, () => asked.members.promote(here.id, () => undefined))
    }
  }
}

const knows = (view: Member, id: MemberId | undefined): boolean =>
  id !== undefined && view.membership.member(id) !== undefined
