import type { LeaseId } from '../../../../src/base/ids.js'
import { METHODS } from '../../../../src/client/methods.js'
import type { MemberProcess } from '../../interop/support/member-process.js'
import type { Arena } from '../arena.js'
import type { History } from '../checks/history.js'
import { SLOWDOWN } from '../slowdown.js'
import { rangeOf } from './recording-client.js'

const TTL_SECONDS = 2 * SLOWDOWN
const CALL = { timeoutMs: 1000 * SLOWDOWN }
/** After a partition, etcd and early releases can expire a lease two election timeouts early. */
const MIXED_TOLERANCE_MS = 2000 * SLOWDOWN

/**
 * Holds one lease at a time, and reports a violation if it expires less than its TTL after the last
 * successful grant or renewal was sent. A slow machine only makes the lease seem to last longer.
 * The methods reject with a `CallError`.
 */
export class LeaseHolder {
  readonly #arena: Arena
  readonly #history: History
  readonly #toleranceMs: number
  #id: LeaseId | undefined
  #validUntilMs = 0

  constructor(arena: Arena, history: History) {
    this.#arena = arena
    this.#history = history
    const isMixed = arena.members.some(({ options }) => options.kind !== 'ours')
    this.#toleranceMs = isMixed ? MIXED_TOLERANCE_MS : 0
  }

  /** Renews the lease, after a grant if there is none. Returns whether it was renewed. */
  async renew(member: MemberProcess): Promise<boolean> {
    const connection = this.#arena.admin(member)
    const sentMs = performance.now()
    if (this.#id === undefined) {
      this.#id = (await connection.call(METHODS.leaseGrant, { TTL: TTL_SECONDS }, CALL)).ID
      this.#validUntilMs = sentMs + TTL_SECONDS * 1000
    }
    const [response] = await connection.collect(METHODS.leaseKeepAlive, { ID: this.#id }, CALL)
    const ttlSeconds = response?.TTL ?? 0
    if (ttlSeconds > 0) this.#validUntilMs = sentMs + ttlSeconds * 1000
    else await this.hasExpired(member)
    return ttlSeconds > 0
  }

  async hasExpired(member: MemberProcess): Promise<boolean> {
    if (this.#id === undefined) return true
    const connection = this.#arena.admin(member)
    // The list is local state. After a linearizable read, it includes the grant.
    await connection.call(METHODS.range, rangeOf('none'), CALL)
    const { leases } = await connection.call(METHODS.leaseLeases, {}, CALL)
    if (leases.some(({ ID }) => ID === this.#id)) return false
    const earlyMs = Math.round(this.#validUntilMs - performance.now())
    if (earlyMs > this.#toleranceMs) {
      this.#history.report(`lease ${this.#id} expired on ${member.name} ${earlyMs} ms early`)
    }
    this.#id = undefined
    return true
  }
}
