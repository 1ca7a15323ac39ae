import { ProposalAdmission } from '../../../../src/member/admission/proposal-admission.js'
import { LinearizableReads } from '../../../../src/member/linearizable-reads.js'
import { MemberLifecycle } from '../../../../src/member/member-lifecycle.js'
import type { KnownBug } from './known-bug.js'
import { replaced, shaped } from './tools.js'

/** Bugs that make leases expire early. */
export const LEASE_BUGS: readonly KnownBug[] = [
  {
    name: 'leases expire after half their TTL',
    foundBy: ['lease-time'],
    shape: shaped({}, { grant: 20, renew: 20, revoke: 0, put: 20 }),
    create: () => ({
      member: (_place, member) => {
        const { lessor } = member.state
        const expired = lessor.expired.bind(lessor)
        lessor.expired = (nowMs, max) => expired(nowMs + 1500, max)
      },
    }),
  },
  {
    name: 'a new leader does not extend leases',
    foundBy: ['lease-time'],
    shape: shaped(
      { 'move-leader': 10, 'isolate-leader': 5 },
      { grant: 20, renew: 20, revoke: 0, put: 20 },
      { leaseCheckpoints: false },
    ),
    create: () => ({
      member: (_place, member) => {
        const { lessor } = member.state
        const promote = lessor.promote.bind(lessor)
        lessor.promote = (_extendMs, nowMs) => promote(-3000, nowMs)
      },
    }),
  },
  {
    name: 'a paused leader revokes leases that its successor renewed',
    foundBy: ['lease-time'],
    shape: shaped({ pause: 10, 'isolate-leader': 4 }, { grant: 20, renew: 40, revoke: 0, put: 5 }),
    install: () => {
      let isTicking = false
      const undoTick = replaced(MemberLifecycle.prototype, 'tick', (tick) => {
        return function (this: MemberLifecycle): void {
          isTicking = true
          tick.call(this)
          isTicking = false
        }
      })
      // Within a tick, only lease expiry checks whether this member is still the leader.
      const undoLinearize = replaced(LinearizableReads.prototype, 'linearize', (linearize) => {
        return function (this: LinearizableReads, done): void {
          if (isTicking) done(undefined)
          else linearize.call(this, done)
        }
      })
      // Its proposals as leader would be dropped when it loses leadership.
      const undoPropose = replaced(ProposalAdmission.prototype, 'proposeAsLeader', () => {
        return function (this: ProposalAdmission, operation, encoded, done, caller): void {
          this.propose(operation, encoded, done, caller)
        }
      })
      return () => {
        undoTick()
        undoLinearize()
        undoPropose()
      }
    },
  },
]
