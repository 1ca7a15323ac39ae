import type { CallContext } from '../../ports/rpc.js'
import type { ServedMember } from './served-member.js'

/** Election timeouts without a leader after which guarded streams are ended; 2 to 3 in etcd. */
const LEADERLESS_TIMEOUTS_MAX = 2

/**
 * Ends streams that were opened with `hasleader: true` when there has been no leader for too long.
 */
export class LeaderGuard {
  readonly #member: Pick<ServedMember, 'leaderId'>
  readonly #guarded = new Set<() => void>()
  readonly #missedMax: number
  #missed = 0

  constructor(member: Pick<ServedMember, 'leaderId'>, checksPerElectionTimeout = 1) {
    this.#missedMax = LEADERLESS_TIMEOUTS_MAX * checksPerElectionTimeout
    this.#member = member
  }

  /** Guards a call if it requires a leader. Returns a function that removes the guard. */
  watch(call: CallContext, onNoLeader: () => void): () => void {
    if (call.metadata('hasleader') !== 'true') return () => undefined
    this.#guarded.add(onNoLeader)
    return () => this.#guarded.delete(onNoLeader)
  }

  /** Called at the rate that the constructor was given. */
  check(): void {
    this.#missed = this.#member.leaderId === 0n ? this.#missed + 1 : 0
    if (this.#missed < this.#missedMax) return
    const ended = [...this.#guarded]
    this.#guarded.clear()
    for (const end of ended) end()
  }
}
