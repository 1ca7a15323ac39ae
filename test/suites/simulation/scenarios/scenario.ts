import type { ProposalOutcome } from '../../../../src/member/raft/pending-proposals.js'
import { NOBODY } from '../checkers/membership-changes.js'
import { Cluster } from '../cluster.js'
import type { SimulatedNode } from '../node.js'
import { drawFirst, type SimulationOptions } from '../options.js'
import { World } from '../world/world.js'

/** The maximum number of microtasks that a promise chain needs to make progress. */
const MICROTASK_HOPS = 16
/** The timeout for a condition, in virtual microseconds. */
const TIMEOUT_US = 60_000_000

/** A cluster whose only faults are those that a script injects. */
export class Scenario {
  readonly world: World
  readonly cluster: Cluster

  constructor(seed: number, change: Partial<SimulationOptions> = {}) {
    const drawn = drawFirst(seed)
    const network = { ...drawn.network, lossPerMille: 0, duplicatePerMille: 0 }
    const options = { ...drawn, memberCount: 3, network, ...change }
    this.world = new World(seed, undefined)
    this.cluster = new Cluster(
      this.world,
      options,
      [],
      () => NOBODY,
      () => undefined,
    )
    this.cluster.start()
  }

  /** Runs events until `isDone`. Throws on a timeout or a violation. */
  async until(what: string, isDone: () => boolean): Promise<void> {
    const { queue } = this.world
    const untilUs = queue.nowUs + TIMEOUT_US
    while (!isDone()) {
      if (!queue.step(untilUs)) throw new Error(`timed out waiting for: ${what}`)
      for (let hop = 0; hop < MICROTASK_HOPS; hop++) await undefined
      if (this.world.violation !== undefined) throw new Error(this.world.violation.message)
    }
  }

  /** Lets at least this much virtual time pass. */
  wait(us: number): Promise<void> {
    const endUs = this.world.nowUs + us
    return this.until('time passes', () => this.world.nowUs >= endUs)
  }

  /** Waits until all members follow one leader and have applied all entries. */
  async settled(): Promise<SimulatedNode> {
    await this.until('all members equal', () => {
      const applied = this.cluster.leader?.member?.appliedIndex ?? -1
      return this.cluster.nodes.every(
        ({ isUp, member }) =>
          isUp && member?.appliedIndex === applied && member.lastIndex === applied,
      )
    })
    const { leader } = this.cluster
    if (leader === undefined) throw new Error('somebody leads')
    return leader
  }

  /** Runs events until a promise settles, and returns its result. */
  async settle<T>(what: string, promise: Promise<T>): Promise<T> {
    let isSettled = false
    const settle = (): void => {
      isSettled = true
    }
    promise.then(settle, settle)
    await this.until(what, () => isSettled)
    return promise
  }

  /** Proposes on a member and waits for the outcome. */
  async propose(
    { member }: SimulatedNode,
    operation: 'put' | 'compaction' | 'alarm' | 'leaseGrant',
    encoded: Uint8Array,
  ): Promise<ProposalOutcome> {
    let outcome: ProposalOutcome | undefined
    member?.propose(operation, encoded, (came) => {
      outcome = came
    })
    await this.until(`a response to a ${operation}`, () => outcome !== undefined)
    if (outcome === undefined) throw new Error('the response is missing')
    return outcome
  }
}
