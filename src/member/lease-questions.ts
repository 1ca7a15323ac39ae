import type { ErrorCode } from '../base/errors.js'
import type { LeaseId } from '../base/ids.js'
import type { MemberAssembly } from './member-assembly.js'
import type { LeaseAnswer, TimeToLiveAnswer } from './member-parts.js'

export type TimeToLiveDone = (
  outcome: TimeToLiveAnswer | { readonly kind: 'failed'; readonly code: ErrorCode },
) => void

/** Only the leader knows how long leases live: it is asked when this member does not lead. */
export class LeaseQuestions {
  readonly #member: MemberAssembly

  constructor(member: MemberAssembly) {
    this.#member = member
  }

  /** A leader applies what is committed first: another member may have reported it as done. */
  timeToLive(id: LeaseId, withKeys: boolean, done: TimeToLiveDone): void {
    const { leadership, leases, loop, node } = this.#member
    const mustWait =
      leadership.isLeader && (leases.isUnconfirmed || loop.appliedIndex < node.committed)
    if (!mustWait) {
      this.#timeToLiveNow(id, withKeys, done)
      return
    }
    leases.confirmLeadership((failure) => {
      if (failure === undefined || failure === 'NOT_LEADER') this.#timeToLiveNow(id, withKeys, done)
      else done({ kind: 'failed', code: failure })
    })
  }

  #timeToLiveNow(id: LeaseId, withKeys: boolean, done: TimeToLiveDone): void {
    const { clock, leaderCalls, state } = this.#member
    const { lessor } = state
    if (!lessor.isPrimary) {
      const urls = this.#leaderUrls()
      if (urls === undefined) done({ kind: 'failed', code: 'NO_LEADER' })
      else leaderCalls.timeToLive(urls, { id, keys: withKeys }, done)
      return
    }
    const live = lessor.timeToLive(id, clock.monotonicMs())
    if (live === undefined) {
      done({ kind: 'failed', code: 'LEASE_NOT_FOUND' })
      return
    }
    const keys = withKeys ? lessor.keysOf(id) : []
    done({ kind: 'found', ttlSeconds: live.remaining, grantedTtlSeconds: live.grantedTtl, keys })
  }

  forwardKeepAlive(id: LeaseId, done: (answer: LeaseAnswer) => void): void {
    const urls = this.#leaderUrls()
    if (urls === undefined) done({ kind: 'failed', code: 'NO_LEADER' })
    else this.#member.leaderCalls.keepAlive(urls, id, done)
  }

  /** Where the leader is; undefined = there is none. */
  #leaderUrls(): readonly string[] | undefined {
    const { leadership, state } = this.#member
    return state.membership.member(leadership.leaderId)?.peerUrls
  }
}
