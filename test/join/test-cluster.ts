import { clusterId, type MemberId, memberId } from '../../src/base/ids.js'
import type { ClusterMember } from '../../src/core/membership/cluster-member.js'
import type { ClusterCalls, MemberSlot, RunningCluster } from '../../src/join/join-cluster.js'
import { JoinFailure, LEARNER_LIMIT } from '../../src/join/join-failure.js'
import type { Log, LogFields } from '../../src/ports/log.js'

/** A running member, with `changes` as overrides. */
export const memberOf = (
  number: number,
  changes: Partial<Omit<ClusterMember, 'id'>> = {},
): ClusterMember => ({
  id: memberId(BigInt(number)),
  name: `m${number}`,
  peerUrls: [`http://m${number}:2380`],
  clientUrls: [`http://m${number}:2379`],
  isLearner: false,
  ...changes,
})

/** How the list shows a member that was added and never ran. */
export const UNSTARTED = { name: '', clientUrls: [], isLearner: true }

/** An in-memory cluster that enforces etcd's membership rules, and records the changes. */
export class TestCluster implements ClusterCalls {
  members: ClusterMember[]
  hasQuorum = true
  readonly alive = new Set<MemberId>()
  /** Errors to inject into the next calls of each kind; each is used once. */
  readonly failures = new Map<'view' | 'add' | 'remove', Error[]>()
  readonly changes: string[] = []
  /** Whether responses to changes are lost, although the changes are applied. */
  losesAnswers = false
  #nextId = 100

  constructor(members: readonly ClusterMember[]) {
    this.members = [...members]
  }

  async view(): Promise<RunningCluster> {
    this.#maybeFail('view')
    return { clusterId: clusterId(7n), members: this.members, hasQuorum: this.hasQuorum }
  }

  async viewOfPeers(): Promise<RunningCluster | undefined> {
    return { clusterId: clusterId(7n), members: this.members, hasQuorum: true }
  }

  async isAlive({ id }: ClusterMember): Promise<boolean> {
    return this.alive.has(id)
  }

  async incompatibility(): Promise<string | undefined> {
    return undefined
  }

  async add(peerUrls: readonly string[], isLearner: boolean): Promise<MemberSlot> {
    this.#maybeFail('add')
    const isTaken = this.members.some((one) => one.peerUrls.some((url) => peerUrls.includes(url)))
    if (isTaken) throw new JoinFailure('wait', 'the member list changed meanwhile')
    if (isLearner && this.members.some((one) => one.isLearner))
      throw new JoinFailure('wait', LEARNER_LIMIT)
    const id = memberId(BigInt(this.#nextId++))
    const remotes = [...this.members]
    this.members.push({ id, peerUrls, ...UNSTARTED, isLearner })
    this.changes.push(`add ${isLearner ? '' : 'voter '}${peerUrls.join(',')}`)
    if (this.losesAnswers) throw new JoinFailure('wait', 'request timed out')
    return { id, clusterId: clusterId(7n), remotes }
  }

  async remove({ id }: ClusterMember): Promise<void> {
    this.#maybeFail('remove')
    this.members = this.members.filter((member) => member.id !== id)
    this.changes.push(`remove ${id}`)
  }

  #maybeFail(call: 'view' | 'add' | 'remove'): void {
    const failure = this.failures.get(call)?.shift()
    if (failure !== undefined) throw failure
  }
}

/** Keeps its lines, as `message: reason`. */
export class KeptLog implements Log {
  readonly isDebugEnabled = false
  readonly lines: string[] = []

  #keep(message: string, fields: LogFields = {}): void {
    const { reason } = fields
    this.lines.push(typeof reason === 'string' ? `${message}: ${reason}` : message)
  }

  debug(): void {}
  info(message: string, fields?: LogFields): void {
    this.#keep(message, fields)
  }
  warn(message: string, fields?: LogFields): void {
    this.#keep(message, fields)
  }
  error(message: string, fields?: LogFields): void {
    this.#keep(message, fields)
  }
}
