import type { CallContext } from '../../ports/rpc.js'
import type { ServedMember } from './served-member.js'

/** Consecutive checks without a leader after which guarded streams are ended. */
const MISSED_CHECKS_MAX = 3

/**
 * Ends streams that were opened with `hasleader: true` when there has been no leader for too long.
 */
export class LeaderGuard {
  readonly #member: Pick<ServedMember, 'leaderId'>
  readonly #guarded = new Set<() => void>()
  #missed = 0

  constructor(member: Pick<ServedMember, 'leaderId'>) {
    this.#member = member
  }

  /** Guards a call if it requires a leader. Returns a function that removes the guard. */
  watch(call: CallContext, onNoLeader: () => void): () => void {
    if (call.metadata('hasleader') !== 'true') return () => undefined
    this.#guarded.add(onNoLeader)
    return () => this.#guarded.delete(onNoLeader)
  }

  /** Called once per election timeout. */
  check(): void {
    this.#missed = this.#member.leaderId === 0n ? this.#missed + 1 : 0
    if (this.#missed < MISSED_CHECKS_MAX) return
    const ended = [...this.#guarded]
    this.#guarded.clear()
    for (const end of ended) end()
  }
}
