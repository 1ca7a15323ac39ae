import { AVAILABLE_WITHIN_US, Availability, SLOW_LINK_US_MAX } from './checkers/availability.js'
import { Observer } from './checkers/checker.js'
import { CommitHistory } from './checkers/commit-history.js'
import { compareWithModel } from './checkers/final-state.js'
import { findLeak } from './checkers/leaks.js'
import { checkLeases } from './checkers/lease-time.js'
import { MembershipChanges } from './checkers/membership-changes.js'
import { onlineCheckers } from './checkers/online-checkers.js'
import { PermissionChecker } from './checkers/permissions.js'
import { checkWatch } from './checkers/watch-guarantees.js'
import { Cluster } from './cluster.js'
import {
  areLevel,
  type Core,
  describeMembers,
  describeShortly,
  drawCore,
  haveApplied,
  isCoreSettled,
  lastIndexOf,
  reunite,
  separate,
} from './core.js'
import { withoutRealWorld, withRealTicks, withRejections } from './guard.js'
import { History } from './history.js'
import { LifecycleRun } from './lifecycle/lifecycle-run.js'
import { asLines } from './linearizability/as-lines.js'
import type { HistoryLine } from './linearizability/history-file.js'
import { replayCheck } from './linearizability/replay-check.js'
import { checkV2, compareV2 } from './linearizability/v2-check.js'
import { checkV2Watches } from './linearizability/v2-watch-check.js'
import { searchCheck } from './linearizability/windows.js'
import { LockRun } from './locks/lock-run.js'
import { compareHashes, Nemesis } from './nemesis.js'
import type { NodeAdapter, SimulatedNode } from './node.js'
import { COMPACTION_WORK, type SimulationOptions, swarm } from './options.js'
import { Administrator } from './workload/administrator.js'
import { CancellingClient } from './workload/cancelling-client.js'
import { Client } from './workload/client.js'
import { ListClient } from './workload/list-client.js'
import { Rests } from './workload/rests.js'
import { V2Client } from './workload/v2-client.js'
import { V2WatchClient } from './workload/v2-watch-client.js'
import { WatchClient } from './workload/watch-client.js'
import { CREEP_US_MAX } from './world/clock.js'
import type { Mark } from './world/marks.js'
import type { TraceSink } from './world/trace.js'
import { type Violation, World } from './world/world.js'

/** The maximum number of microtasks that a promise chain needs to make progress. */
const MICROTASK_HOPS = 16
/**
 * The time within which all requests must complete and all members converge in the liveness phase,
 * in virtual microseconds.
 */
const LIVENESS_US = 90_000_000
/**
 * One second apart, and together longer than a proposal's timeout. An alarm that was proposed and
 * lost before the faults ended keeps its member from proposing it again until then.
 */
const PROBES_MAX = 10
const SECOND_US = 1_000_000
/** How long clients run against the core alone, in virtual microseconds. */
const CORE_WORK_US = 3_000_000
/** How long a core has to converge, in virtual microseconds. After that it only has to keep up. */
const LEVEL_US = 30_000_000
/**
 * The time within which all resources must be released after the last response, in virtual
 * microseconds.
 */
const QUIET_US = 10_000_000

export interface RunResult {
  readonly seed: number
  readonly hash: string
  readonly violation: Violation | undefined
  readonly virtualSeconds: number
  readonly events: number
  readonly operations: number
  readonly revisions: number
  readonly marks: ReadonlyMap<Mark, number>
  /** What clients did and saw, for `npm run checker`. */
  readonly history: () => readonly HistoryLine[]
}

export interface RunOptions {
  /** Ends after the lifecycle run, if the options have one. */
  readonly isLifecycleOnly?: boolean
  readonly seed: number
  readonly options?: SimulationOptions
  readonly sink?: TraceSink
  /** The bugs to inject. */
  readonly adapters?: readonly NodeAdapter[]
}

/**
 * One run: faults, a fault-free phase, a restart of all members, and then the checkers that need
 * the whole history.
 */
export class Simulation {
  readonly #seed: number
  readonly #world: World
  readonly #options: SimulationOptions
  readonly #cluster: Cluster
  readonly #commits: CommitHistory
  readonly #history = new History()
  readonly #clients: Client[] = []
  readonly #administrators: Administrator[] = []
  readonly #v2Clients: V2Client[] = []
  readonly #watchers: WatchClient[] = []
  readonly #v2Watchers: V2WatchClient[] = []
  readonly #cancellers: CancellingClient[] = []
  readonly #lister: ListClient | undefined
  readonly #nemesis: Nemesis
  readonly #observer: Observer

  constructor({ seed, options, sink, adapters }: RunOptions) {
    this.#seed = seed
    this.#world = new World(seed, sink)
    this.#options = options ?? swarm(seed)
    this.#commits = new CommitHistory(this.#world, (commit, by) =>
      this.#observer.onCommitted(commit, by),
    )
    const membership = new MembershipChanges(this.#world)
    const observer = new Observer(
      onlineCheckers(this.#world, this.#commits, membership, () => this.#cluster.nodes),
    )
    this.#observer = observer
    this.#cluster = new Cluster(
      this.#world,
      this.#options,
      [observer.inner, ...(adapters ?? []), observer.outer],
      () => membership.last,
      (node) => observer.afterEvent(node),
    )
    this.#cluster.network.onSent = ({ place }, message) => {
      const from = this.#cluster.nodes[place]
      if (from !== undefined) observer.onSent(from, message)
    }
    this.#cluster.network.onSnapshotSent = ({ place }, message) => {
      const from = this.#cluster.nodes[place]
      if (from !== undefined) observer.onSnapshotSent(from, message)
    }
    this.#cluster.network.onSnapshotChunk = ({ place }, message, chunk) => {
      const from = this.#cluster.nodes[place]
      if (from !== undefined) observer.onSnapshotChunk(from, message, chunk)
    }
    this.#history.onCalled = (operation) => observer.onCalled(operation)
    this.#history.onAnswered = (operation) => observer.onAnswered(operation)
    this.#world.trace.describe = (place) => {
      const node = this.#cluster.nodes[place]
      return node === undefined ? ''.padEnd(36) : describeShortly(node)
    }
    this.#nemesis = new Nemesis(this.#cluster, this.#commits)
    const context = {
      world: this.#world,
      options: this.#options,
      history: this.#history,
      nodes: this.#cluster.nodes,
      rests: new Rests(this.#world.prng.fork('rests'), this.#options.restMeanMs ?? 0),
      permissions:
        this.#options.hasUsers === true
          ? new PermissionChecker(this.#world, this.#commits.model.auth)
          : undefined,
    }
    const { lists } = this.#options
    this.#lister =
      lists && new ListClient({ ...context, model: this.#commits.model, options: lists })
    if (this.#options.hasUsers === true) this.#administrators.push(new Administrator(context))
    for (let id = 1; id <= this.#options.clientCount; id++)
      this.#clients.push(new Client(id, context))
    const { cancelMeanMs: meanMs = 0 } = this.#options
    // Its writes are anonymous.
    if (meanMs > 0 && this.#options.hasUsers !== true)
      this.#cancellers.push(new CancellingClient({ ...context, meanMs }))
    const { compactionMeanMs } = this.#options.world
    if (compactionMeanMs > 0) {
      const work = { thinkMeanMs: compactionMeanMs, workload: COMPACTION_WORK }
      const id = this.#options.clientCount + 1
      this.#clients.push(new Client(id, { ...context, options: { ...this.#options, ...work } }))
    }
    for (let id = 1; id <= this.#options.v2ClientCount; id++)
      this.#v2Clients.push(new V2Client(id, context))
    for (let id = 1; id <= (this.#options.v2WatcherCount ?? 0); id++)
      this.#v2Watchers.push(new V2WatchClient(id, context))
    for (let id = 1; id <= this.#options.watcherCount; id++)
      this.#watchers.push(new WatchClient(id, context))
  }

  async run(): Promise<RunResult> {
    this.#cluster.seam.enter()
    try {
      return await this.#run()
    } finally {
      this.#cluster.sockets?.close()
      this.#cluster.seam.leave()
    }
  }

  async #run(): Promise<RunResult> {
    this.#cluster.start()
    for (const client of this.#workers) client.start()
    for (const watcher of [...this.#watchers, ...this.#v2Watchers]) watcher.start()
    this.#lister?.start()
    this.#nemesis.start()
    await this.#until(() => false, this.#options.safetySeconds * SECOND_US)
    this.#nemesis.stop()
    for (const client of this.#workers) client.stop()
    if (this.#world.violation === undefined) await this.#core()
    reunite(this.#cluster)
    this.#lister?.stop()
    if (this.#world.violation === undefined) await this.#peace()
    if (this.#world.violation === undefined) await this.#breakMinority()
    if (this.#world.violation === undefined) await this.#restartAll()
    if (this.#world.violation === undefined) this.#judge()
    return this.#result()
  }

  /** Runs events until `isDone` or the timeout. Returns false on a timeout. */
  async #until(isDone: () => boolean, forUs: number): Promise<boolean> {
    const { queue } = this.#world
    const untilUs = queue.nowUs + forUs
    while (this.#world.violation === undefined) {
      if (isDone()) return true
      if (!queue.step(untilUs)) return false
      for (let hop = 0; hop < MICROTASK_HOPS; hop++) await undefined
    }
    return false
  }

  get #workers(): readonly (Client | V2Client | Administrator | CancellingClient)[] {
    return [...this.#clients, ...this.#v2Clients, ...this.#administrators, ...this.#cancellers]
  }

  /**
   * A quorum is healed while the others are down or slow. It must elect a leader, accept writes and
   * converge.
   */
  async #core(): Promise<void> {
    const prng = this.#world.prng.fork('core')
    const core = drawCore(this.#cluster, prng)
    if (core === undefined) return
    this.#world.mark('core')
    this.#world.trace.event(98, 'core', core.nodes.length)
    separate(this.#cluster, core, prng)
    await this.#expectCore(core, 'does not settle')
    await this.#probe(core.nodes)
    await this.#expectCore(core, 'is not equal')
    compareHashes(this.#cluster)
    for (const client of this.#workers) client.resume()
    await this.#until(() => false, CORE_WORK_US)
    for (const client of this.#workers) client.stop()
  }

  async #expectCore(core: Core, problem: string): Promise<void> {
    const isDone = (): boolean => this.#areIdle && isCoreSettled(core)
    const isIn = (await this.#until(isDone, LEVEL_US)) || (await this.#keepsUp(core))
    if (!isIn && this.#world.violation === undefined)
      this.#world.fail('liveness', `the core ${problem}: ${describeMembers(this.#cluster, core)}`)
  }

  /**
   * A slow leader sends its next SYNC before the last one is applied everywhere. Such a core never
   * converges, but all members must apply what is in its log now.
   */
  #keepsUp(core: Core): Promise<boolean> {
    const wanted = lastIndexOf(this.#cluster.nodes)
    return this.#until(() => this.#areIdle && haveApplied(core.nodes, wanted), LIVENESS_US)
  }

  get #areIdle(): boolean {
    return this.#workers.every((client) => client.isIdle)
  }

  /** All faults are healed. The cluster must converge and respond. */
  async #peace(): Promise<void> {
    this.#world.trace.event(98, 'peace')
    const settled = await this.#until(() => this.#isSettled(), LIVENESS_US)
    if (this.#world.violation !== undefined) return
    if (!settled) {
      this.#world.fail('liveness', `members did not settle: ${describeMembers(this.#cluster)}`)
      return
    }
    await this.#probe(this.#cluster.currentNodes)
    if (this.#world.violation !== undefined) return
    const isEqual = await this.#until(() => this.#isSettled(), LIVENESS_US)
    if (!isEqual && this.#world.violation === undefined)
      this.#world.fail('liveness', `members did not converge: ${describeMembers(this.#cluster)}`)
    compareHashes(this.#cluster)
    await this.#until(() => false, SECOND_US)
    await this.#until(() => this.#lister?.findLeak() === undefined, QUIET_US)
    this.#expect('leak', this.#lister?.findLeak())
  }

  /** A minority of a healthy cluster breaks, mostly with the leader. The others must stay available. */
  async #breakMinority(): Promise<void> {
    const cluster = this.#cluster
    const prng = this.#world.prng.fork('minority')
    // The bound holds only if healthy members lose no messages and have no slow writes.
    cluster.network.linkMessagesMax = Number.POSITIVE_INFINITY
    for (const { diskDelays } of cluster.nodes) diskDelays.hasOutliers = false
    const core = drawCore(cluster, prng, prng.pick([cluster.leader, undefined]))
    if (core === undefined) return
    const availability = new Availability(this.#world, core.nodes)
    for (let attempt = 0; attempt < PROBES_MAX && !availability.hasLeases; attempt++) {
      availability.grantLeases()
      await this.#until(() => availability.hasLeases, SECOND_US)
    }
    const hasLeader = core.nodes.some((node) => node === cluster.leader)
    this.#world.mark(hasLeader ? 'available-without-follower' : 'available-without-leader')
    this.#world.trace.event(98, 'break-minority', core.outside.size)
    separate(cluster, core, prng, SLOW_LINK_US_MAX)
    availability.start()
    await this.#until(() => availability.problem === undefined, AVAILABLE_WITHIN_US)
    availability.stop()
    const { problem } = availability
    this.#expect('availability', problem && `${problem}: ${describeMembers(cluster, core)}`)
    reunite(cluster)
    if (!(await this.#until(() => this.#isSettled(), LIVENESS_US)))
      this.#world.fail('liveness', `the minority does not recover: ${describeMembers(cluster)}`)
  }

  /** Each member must accept a write. */
  async #probe(nodes: readonly SimulatedNode[]): Promise<void> {
    for (const node of nodes) {
      if (this.#world.violation !== undefined) return
      if (node.member?.isLearner !== false) continue
      const [client] = this.#clients
      if (client === undefined) return
      let isAnswered = false
      for (let attempt = 0; attempt < PROBES_MAX && !isAnswered; attempt++) {
        let isOver = false
        client.probe(node, (answered) => {
          isOver = true
          isAnswered = answered
        })
        await this.#until(() => isOver, 10 * SECOND_US)
        // A client that got an alarm error gives the operator time to disarm it.
        if (!isAnswered) await this.#until(() => false, SECOND_US)
      }
      if (!isAnswered && this.#world.violation === undefined)
        this.#world.fail(
          'liveness',
          `member ${node.place} accepts no write although all faults are healed: ${describeMembers(this.#cluster)}`,
        )
    }
  }

  /** All machines lose power and restart. Acknowledged writes must survive. */
  async #restartAll(): Promise<void> {
    this.#world.trace.event(98, 'restart-all')
    const revisionBefore = this.#cluster.foremost?.currentRevision ?? 0
    for (const node of this.#cluster.nodes) this.#cluster.crash(node, 'power-loss')
    const settled = await this.#until(() => this.#isSettled(), LIVENESS_US)
    if (this.#world.violation !== undefined) return
    if (!settled)
      this.#world.fail(
        'liveness',
        `no recovery from the power failure: ${describeMembers(this.#cluster)}`,
      )
    const revisionAfter = this.#cluster.foremost?.currentRevision ?? 0
    if (revisionAfter < revisionBefore)
      this.#world.fail('durability', `revision ${revisionBefore} became ${revisionAfter}`)
    await this.#until(() => false, 3 * SECOND_US)
    // Leases keep expiring, so members are compared once they have applied everything.
    await this.#until(() => this.#isSettled(), LIVENESS_US)
    if (this.#world.violation === undefined) await this.#quiet()
  }

  /** All clients have finished, so the members must hold no resources for them. */
  async #quiet(): Promise<void> {
    for (const watcher of [...this.#watchers, ...this.#v2Watchers]) watcher.close()
    await this.#until(() => false, SECOND_US)
    await this.#until(() => this.#isSettled(), LIVENESS_US)
    await this.#until(() => this.#leak() === undefined && this.#isSettled(), QUIET_US)
    const leak = this.#leak()
    if (leak !== undefined) this.#world.fail('leak', leak)
    // A lease may have ended a moment ago.
    await this.#until(() => this.#isSettled(), LIVENESS_US)
  }

  #leak(): string | undefined {
    for (const node of this.#cluster.currentNodes) {
      const leak = findLeak(node)
      if (leak !== undefined) return leak
    }
    return undefined
  }

  #isSettled(): boolean {
    if (this.#cluster.isReplacing || this.#cluster.leader === undefined) return false
    if (!this.#areIdle) return false
    const nodes = this.#cluster.currentNodes
    return nodes.length > 0 && areLevel(nodes)
  }

  #judge(): void {
    const { model, playedIndex, lastIndex } = this.#commits
    if (playedIndex !== lastIndex) {
      this.#world.fail('commit-history', `no member applied entry ${playedIndex + 1}`)
      return
    }
    const { operations } = this.#history
    for (const client of this.#cancellers)
      this.#expect('cancelled-write', client.check(this.#commits.committed))
    this.#expect('replay-check', replayCheck(this.#commits, operations))
    this.#expect('search-check', searchCheck(operations, this.#keys()))
    const early = checkLeases(
      model,
      operations,
      (index) => this.#commits.committed[index]?.atUs ?? 0,
      this.#options.clocks.creepUs === 0 ? 0 : CREEP_US_MAX,
    )
    this.#expect('lease-time', early)
    for (const watcher of this.#watchers) {
      for (const record of watcher.records) this.#expect('watch', checkWatch(record, model))
    }
    this.#expect('v2', checkV2(this.#commits, this.#history.v2))
    const told = this.#v2Watchers.flatMap(({ records }) => records)
    this.#expect('v2-watch', checkV2Watches(this.#commits.v2.changes, told))
    const paths = [...new Set(this.#history.v2.map(({ path }) => path))]
    for (const node of this.#cluster.currentNodes) {
      this.#expect('model', compareWithModel(node, model))
      this.#expect('v2', compareV2(node, this.#commits, paths))
    }
  }

  #expect(checker: string, problem: string | undefined): void {
    if (problem !== undefined) this.#world.fail(checker, problem)
  }

  #keys(): readonly string[] {
    const count = this.#options.keyCount + 1
    return Array.from({ length: count }, (_, at) => `k${String(at).padStart(2, '0')}`)
  }

  #result(): RunResult {
    const { world } = { world: this.#world }
    const marks = new Map<Mark, number>(world.marks)
    for (const source of [
      this.#cluster.network.marks,
      ...this.#cluster.nodes.map((n) => n.disk.marks),
    ]) {
      for (const [name, count] of source) marks.set(name, (marks.get(name) ?? 0) + count)
    }
    return {
      seed: this.#seed,
      hash: world.trace.hash,
      violation: world.violation,
      virtualSeconds: world.nowUs / SECOND_US,
      events: world.queue.eventCount,
      operations: this.#history.operations.length,
      revisions: this.#commits.lastIndex,
      marks,
      history: () =>
        asLines(
          this.#history.operations,
          this.#watchers.flatMap(({ records }) => records),
        ),
    }
  }
}

/** The lifecycle run, if the seed has one, and then the main run. Each has its own world. */
async function runBoth(given: RunOptions): Promise<RunResult> {
  const { seed, sink, adapters = [], options = swarm(seed) } = given
  if (options.locks !== undefined)
    return new LockRun(new World(seed, sink), options, options.locks).run(seed)
  if (options.lifecycle === undefined) return new Simulation({ ...given, options }).run()
  const world = new World(seed, sink)
  await new LifecycleRun(world, options, options.lifecycle, adapters).run()
  const { violation, marks } = world
  const isOver = violation !== undefined || given.isLifecycleOnly
  const main = isOver ? undefined : await new Simulation({ ...given, options }).run()
  for (const [name, count] of main?.marks ?? []) marks.set(name, (marks.get(name) ?? 0) + count)
  return {
    operations: 0,
    revisions: 0,
    history: () => [],
    ...main,
    seed,
    hash: world.trace.hash + (main?.hash ?? ''),
    violation: violation ?? main?.violation,
    virtualSeconds: world.nowUs / SECOND_US + (main?.virtualSeconds ?? 0),
    events: world.queue.eventCount + (main?.events ?? 0),
    marks,
  }
}

/** Runs one seed, with real clocks, timers and random sources disabled. */
export async function runSimulation(options: RunOptions): Promise<RunResult> {
  const sink = options.sink && { sink: withRealTicks(options.sink) }
  const { result, rejections } = await withRejections(() =>
    withoutRealWorld(() => runBoth({ ...options, ...sink })),
  )
  const [first] = rejections
  if (rejections.length === 0 || result.violation !== undefined) return result
  const text = first instanceof Error ? (first.stack ?? first.message) : String(first)
  const message = `a promise was rejected and nobody looked: ${text}`
  const atUs = result.virtualSeconds * SECOND_US
  return { ...result, violation: { checker: 'no-crash', message, atUs } }
}
