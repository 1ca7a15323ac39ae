import type { Member } from '../../../../src/member/member.js'
import { Observer } from '../checkers/checker.js'
import { CommitHistory } from '../checkers/commit-history.js'
import { MembershipChanges } from '../checkers/membership-changes.js'
import { Cluster } from '../cluster.js'
import { areLevel, describeMembers, reunite } from '../core.js'
import { Nemesis } from '../nemesis.js'
import type { SimulatedNode } from '../node.js'
import type { LockOptions, SimulationOptions } from '../options.js'
import type { RunResult } from '../simulation.js'
import type { World } from '../world/world.js'
import { LockClient } from './lock-client.js'
import { LockServer } from './lock-server.js'
import { MutualExclusion } from './mutual-exclusion.js'

/** The services chain promises through async generators, which take many microtasks. */
const MICROTASK_HOPS = 40
const SECOND_US = 1_000_000
/** The time within which all calls must end once the faults are healed, virtual microseconds. */
const LIVENESS_US = 90_000_000

/** A cluster that serves only locks and elections, under faults. */
export class LockRun {
  readonly #world: World
  readonly #locks: LockOptions
  readonly #commits: CommitHistory
  readonly #cluster: Cluster
  readonly #checker: MutualExclusion
  readonly #servers = new WeakMap<Member, LockServer>()

  constructor(world: World, options: SimulationOptions, locks: LockOptions) {
    this.#world = world
    this.#locks = locks
    this.#commits = new CommitHistory(world, () => undefined)
    this.#checker = new MutualExclusion(world, this.#commits)
    const membership = new MembershipChanges(world)
    const { inner } = new Observer([this.#commits])
    const afterEvent = (): void => undefined
    this.#cluster = new Cluster(world, options, [inner], () => membership.last, afterEvent)
  }

  /** Call this within `withoutRealWorld`. `operations` counts the lock cycles. */
  async run(seed: number): Promise<RunResult> {
    const world = this.#world
    // The channels of the services read this clock. `withoutRealWorld` restores it.
    performance.now = () => world.nowUs / 1000
    this.#cluster.seam.enter()
    try {
      await this.#run()
    } finally {
      this.#cluster.seam.leave()
    }
    this.#checker.checkDeletions()
    return {
      seed,
      hash: world.trace.hash,
      violation: world.violation,
      virtualSeconds: world.nowUs / SECOND_US,
      events: world.queue.eventCount,
      operations: this.#checker.cycleCount,
      revisions: this.#commits.lastIndex,
      marks: world.marks,
      history: () => [],
    }
  }

  async #run(): Promise<void> {
    const cluster = this.#cluster
    const { clientCount, safetySeconds, thinkMeanMs } = cluster.options
    const context = {
      world: this.#world,
      options: this.#locks,
      thinkMeanMs,
      nodes: cluster.nodes,
      serverOf: (node: SimulatedNode) => this.#serverOf(node),
      checker: this.#checker,
      leases: new Map(),
    }
    const nemesis = new Nemesis(cluster, this.#commits)
    cluster.start()
    await this.#until(() => cluster.leader !== undefined, LIVENESS_US)
    const untilUs = this.#world.nowUs + safetySeconds * SECOND_US
    nemesis.start()
    this.#planStops(safetySeconds * SECOND_US)
    let busyCount = clientCount
    for (let id = 1; id <= clientCount; id++)
      void new LockClient(id, context).runUntil(untilUs).then(() => busyCount--)
    await this.#until(() => false, safetySeconds * SECOND_US)
    nemesis.stop()
    reunite(cluster)
    const isIdle = (node: SimulatedNode): boolean =>
      this.#serverOf(node)?.queuedCalls.isEmpty === true
    const isDone = (): boolean =>
      busyCount === 0 && areLevel(cluster.nodes) && cluster.nodes.every(isIdle)
    if (!(await this.#until(isDone, LIVENESS_US)))
      this.#world.fail('liveness', `calls remain: ${describeMembers(cluster)}`)
  }

  #serverOf(node: SimulatedNode): LockServer | undefined {
    const { member } = node
    if (member === undefined || !node.isUp) return undefined
    const server = this.#servers.get(member) ?? new LockServer(this.#world, node, member)
    this.#servers.set(member, server)
    return server.queuedCalls.isStopped ? undefined : server
  }

  #planStops(forUs: number): void {
    const { queue } = this.#world
    const prng = this.#world.prng.fork('stops')
    const meanUs = this.#locks.stopMeanMs * 1000
    if (meanUs === 0) return
    for (let atUs = prng.skewed(meanUs); atUs < forUs; atUs += prng.skewed(meanUs))
      queue.after(atUs, () => this.#stop(prng.pick(this.#cluster.nodes)))
  }

  #stop(node: SimulatedNode): void {
    const exit = (): void => void node.defer(1000, () => this.#cluster.crash(node, 'crash'))
    node.run(node.incarnation, () => {
      const server = this.#serverOf(node)
      if (server === undefined) return
      this.#world.mark('stop')
      this.#world.trace.event(node.place, 'stop')
      server.stop(exit)
    })
  }

  /** Runs events until `isDone` or the timeout. Returns false on a timeout. */
  async #until(isDone: () => boolean, forUs: number): Promise<boolean> {
    const { queue } = this.#world
    const untilUs = queue.nowUs + forUs
    while (this.#world.violation === undefined && !isDone()) {
      if (!queue.step(untilUs)) return false
      for (let hop = 0; hop < MICROTASK_HOPS; hop++) await undefined
    }
    return true
  }
}
