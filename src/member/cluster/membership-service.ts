import { isCallerGone, type WaitingCaller } from '../../base/caller-gone.js'
import { type ErrorCode, errors } from '../../base/errors.js'
import { idToHex, type MemberId } from '../../base/ids.js'
import {
  type ClusterMember,
  computeMemberId,
  encodeAddContext,
  encodeMember,
  encodePromoteContext,
} from '../../core/membership/cluster-member.js'
import { membershipErrors } from '../../core/membership/membership.js'
import {
  type Connections,
  checkAdd,
  checkAddSuccessor,
  checkPromote,
  checkRemove,
} from '../../core/membership/reconfiguration.js'
import type { LogFields } from '../../ports/log.js'
import type { ConfChange } from '../../wire/raftpb.js'
import type { ProposalAdmission } from '../admission/proposal-admission.js'
import type { CurrentState } from '../current-state.js'
import type { LeaseKeeper } from '../lease/lease-keeper.js'
import type { MemberOptions } from '../member-options.js'
import type { Leadership } from '../raft/leadership.js'
import type { MembershipDone, ProposedChange } from '../raft/membership-changes.js'
import type { RaftLoop } from '../raft/raft-loop.js'
import type { DeadMembers } from './dead-member-removal.js'
import { checkLost } from './lost-member-check.js'

export type { MembershipDone, MembershipOutcome } from '../raft/membership-changes.js'

const TOO_FEW_HEALTHY = 'not enough healthy members'
const NOT_CONNECTED_TO_MAJORITY =
  'local member has not been connected to majority peers, reconfigure breaks active quorum'
const NOT_CONNECTED_TO_ALL =
  'local member has not been connected to all peers, reconfigure breaks active quorum'

const additionOf = ({ isLearner }: ClusterMember): ConfChange['type'] =>
  isLearner ? 'ConfChangeAddLearnerNode' : 'ConfChangeAddNode'

/** Formats a member as etcd prints it in its log. */
const goText = ({ id, peerUrls, isLearner, name, clientUrls }: ClusterMember): string =>
  `{ID:${idToHex(id)} RaftAttributes:{PeerURLs:[${peerUrls.join(' ')}] IsLearner:${isLearner}}` +
  ` Attributes:{Name:${name} ClientURLs:[${clientUrls.join(' ')}]}}`

export interface MembershipServiceOptions
  extends Pick<
    MemberOptions,
    'clock' | 'id' | 'leaderCalls' | 'log' | 'network' | 'node' | 'scheduler' | 'settings'
  > {
  readonly current: Pick<CurrentState, 'state'>
  readonly leadership: Pick<Leadership, 'isLeader' | 'leaderId'>
  readonly loop: Pick<RaftLoop, 'appliedIndex'>
  readonly admission: Pick<ProposalAdmission, 'proposeChange'>
  readonly leases: Pick<LeaseKeeper, 'confirmLeadership' | 'isUnconfirmed'>
  readonly deadMembers: Pick<DeadMembers, 'onJoinRejected'> | undefined
}

/**
 * Serves the membership API. Changes are checked here, and validated again when they are applied.
 */
export class MembershipService {
  readonly #options: MembershipServiceOptions
  /** Results of the promotions that this member handled as the leader, for metrics. */
  readonly promotions = { successes: 0, failures: new Map<ErrorCode, number>() }

  constructor(options: MembershipServiceOptions) {
    this.#options = options
  }

  /** Describes a new member. Its id depends on its URLs and on the current time. */
  newMember(peerUrls: readonly string[], isLearner: boolean): ClusterMember {
    const urls = [...peerUrls].sort()
    const unixSeconds = Math.floor(this.#options.clock.wallMs() / 1000)
    const id = computeMemberId({ peerUrls: urls, token: '', unixSeconds })
    return { id, peerUrls: urls, isLearner, name: '', clientUrls: [] }
  }

  /** Why `add` would fail now. Proposes nothing and logs nothing. */
  refusalToAdd(member: ClusterMember): ErrorCode | undefined {
    const context = new TextEncoder().encode(encodeAddContext(member))
    const verdict = this.#options.current.state.membership.validate({
      id: 0n,
      type: additionOf(member),
      nodeId: member.id,
      context,
    })
    const error = verdict.kind === 'refused' ? membershipErrors[verdict.error].code : undefined
    if (error === 'TOO_MANY_LEARNERS') this.#options.deadMembers?.onJoinRejected()
    return error ?? this.#strictRefusal(member)
  }

  #strictRefusal(member: ClusterMember): ErrorCode | undefined {
    const { deadMembers, settings } = this.#options
    const { state } = this.#options.current
    if (!settings.strictReconfigCheck) return undefined
    // A dead member's replacement must join before the removal; as a learner it does not affect the
    // quorum.
    const check = member.isLearner && deadMembers !== undefined ? checkAddSuccessor : checkAdd
    return check(state.membership.members(), member, this.#connections())
  }

  add(member: ClusterMember, done: MembershipDone, client?: WaitingCaller): void {
    const refusal = this.#strictRefusal(member)
    if (refusal !== undefined) {
      const isUnhealthy = refusal === 'UNHEALTHY_CLUSTER'
      this.#logRejection(
        'add',
        isUnhealthy ? NOT_CONNECTED_TO_MAJORITY : TOO_FEW_HEALTHY,
        refusal,
        {
          'requested-member-add': goText(member),
        },
      )
      done({ kind: 'failed', code: refusal })
      return
    }
    const context = encodeAddContext(member, this.#options.current.state.membership.learnersMax)
    const refusalNow = (): ErrorCode | undefined => this.#strictRefusal(member)
    const change = { type: additionOf(member), nodeId: member.id, context, refusal: refusalNow }
    this.#propose({ ...change, client }, done)
  }

  #refusalToRemove(id: MemberId): ErrorCode | undefined {
    const membership = this.#options.current.state.membership
    // Never propose to remove the last voter. Members that run etcd or an earlier release would
    // crash on that entry, and again on every restart.
    const voters = membership.votingMemberIds()
    if (voters.length === 1 && voters[0] === id) return 'NOT_ENOUGH_STARTED_MEMBERS'
    const isChecked =
      this.#options.settings.strictReconfigCheck && membership.member(id) !== undefined
    return isChecked ? checkRemove(membership.members(), id, this.#connections()) : undefined
  }

  remove(id: MemberId, done: MembershipDone, client?: WaitingCaller): void {
    this.removeUnless(() => false, id, done, client)
  }

  /** Calls `done` without an error if no member is connected to the member `id`. */
  checkLost(id: MemberId, done: (failure: ErrorCode | undefined) => void): void {
    checkLost(this.#options, id, done)
  }

  /** Removes a member, unless `isBack` returns true when the change is proposed. */
  removeUnless(
    isBack: () => boolean,
    id: MemberId,
    done: MembershipDone,
    client?: WaitingCaller,
  ): void {
    const check = (): ErrorCode | undefined =>
      isBack() ? 'UNHEALTHY_CLUSTER' : this.#refusalToRemove(id)
    const refusal = check()
    if (refusal === undefined) {
      const change = { type: 'ConfChangeRemoveNode', nodeId: id, context: '' } as const
      this.#propose({ ...change, refusal: check, client }, done)
      return
    }
    if (refusal === 'UNHEALTHY_CLUSTER') {
      this.#logRejection('remove', NOT_CONNECTED_TO_ALL, refusal, {
        'requested-member-remove': idToHex(id),
      })
    } else {
      this.#logRejection('remove', TOO_FEW_HEALTHY, refusal, {
        'requested-member-remove-id': idToHex(id),
      })
    }
    done({ kind: 'failed', code: refusal })
  }

  /**
   * Changes a member's peer URLs. The context carries `isLearner`, because etcd before 3.5.31 reads
   * it from there.
   */
  update(
    id: MemberId,
    peerUrls: readonly string[],
    done: MembershipDone,
    client?: WaitingCaller,
  ): void {
    const isLearner = this.#options.current.state.membership.member(id)?.isLearner ?? false
    const context = encodeMember({ id, peerUrls, isLearner, name: '', clientUrls: [] })
    this.#propose({ type: 'ConfChangeUpdateNode', nodeId: id, context, client }, done)
  }

  /**
   * Promotes a learner for an authorized caller. Only the leader knows its progress, so a follower
   * forwards the request with the caller's token.
   */
  promote(id: MemberId, done: MembershipDone, token?: string, client?: WaitingCaller): void {
    this.#whenLeaderHasApplied(this.#counting(done), () => {
      if (!this.#options.leadership.isLeader) {
        this.#forwardPromotion(id, done, token, client)
        return
      }
      const end = this.#counting(done)
      const refusal = this.#promotionRefusal(id)
      if (refusal === undefined) this.#proposePromotion(id, end, client)
      else end({ kind: 'failed', code: refusal })
    })
  }

  /**
   * Fails a promotion for a caller without permission. The code is PERMISSION_DENIED only if this
   * member is the leader and `promote` would propose the change.
   */
  denyPromotion(id: MemberId, done: MembershipDone): void {
    this.#whenLeaderHasApplied(done, () => {
      const refusal = this.#options.leadership.isLeader ? this.#promotionRefusal(id) : 'NOT_LEADER'
      done({ kind: 'failed', code: refusal ?? 'PERMISSION_DENIED' })
    })
  }

  /**
   * A leader first applies the committed entries, because another member may already have
   * acknowledged the learner's addition. A follower proceeds at once.
   */
  #whenLeaderHasApplied(fail: MembershipDone, proceed: () => void): void {
    const { leadership, leases, loop, node, scheduler } = this.#options
    const mustWait =
      leadership.isLeader && (leases.isUnconfirmed || loop.appliedIndex < node.committed)
    if (!mustWait) {
      proceed()
      return
    }
    leases.confirmLeadership((failure) => {
      if (failure !== undefined && failure !== 'NOT_LEADER') fail({ kind: 'failed', code: failure })
      // Raft learns the applied index only after the reads have run, and rejects a change until
      // then.
      else scheduler.soon(proceed)
    })
  }

  /**
   * A caller that is identified by its certificate has no token, and a token may have expired on
   * the leader. The leader then only checks the learner, and this member proposes the change.
   */
  #forwardPromotion(
    id: MemberId,
    done: MembershipDone,
    token: string | undefined,
    client: WaitingCaller | undefined,
  ): void {
    const { current, leaderCalls, leadership } = this.#options
    const urls = current.state.membership.member(leadership.leaderId)?.peerUrls
    const onResponse: MembershipDone = (outcome) => {
      if (outcome.kind === 'failed' && outcome.code === 'PERMISSION_DENIED')
        this.#proposePromotion(id, done, client)
      else done(outcome)
    }
    if (urls === undefined) done({ kind: 'failed', code: 'NO_LEADER' })
    else if (isCallerGone(client)) done({ kind: 'failed', code: 'CANCELED' })
    else leaderCalls.promote(urls, id, onResponse, token)
  }

  #proposePromotion(id: MemberId, done: MembershipDone, client?: WaitingCaller): void {
    const context = encodePromoteContext(id)
    this.#propose({ type: 'ConfChangeAddNode', nodeId: id, context, client }, done)
  }

  /** Wraps `done` to count the outcome in `promotions`. */
  #counting(done: MembershipDone): MembershipDone {
    return (outcome) => {
      const { failures } = this.promotions
      if (outcome.kind === 'changed') this.promotions.successes++
      else failures.set(outcome.code, (failures.get(outcome.code) ?? 0) + 1)
      done(outcome)
    }
  }

  /**
   * Promotes this learner by proposing the change itself. This is for a leader that rejects a
   * forwarded `promote`: with authentication enabled, an etcd leader requires a user. The caller
   * must ensure that this member has caught up.
   */
  promoteSelf(done: MembershipDone): void {
    this.#proposePromotion(this.#options.id, done)
  }

  #promotionRefusal(id: MemberId): ErrorCode | undefined {
    const member = this.#options.current.state.membership.member(id)
    if (member === undefined) return 'MEMBER_NOT_FOUND'
    if (!member.isLearner) return 'MEMBER_NOT_LEARNER'
    const { progress } = this.#options.node.status()
    const learnerMatch = progress.get(member.id)?.match
    const leaderMatch = progress.get(this.#options.id)?.match
    // If deposed in this event-loop iteration, Raft has no progress and would forward the change.
    if (learnerMatch === undefined || leaderMatch === undefined) return 'LEARNER_NOT_READY'
    const members = this.#options.current.state.membership.members()
    const refusal = checkPromote(members, { learnerMatch, leaderMatch })
    if (refusal === 'LEARNER_NOT_READY') return refusal
    if (refusal === undefined || !this.#options.settings.strictReconfigCheck) return undefined
    // etcd uses this field name for promotions too.
    this.#logRejection('promote', TOO_FEW_HEALTHY, refusal, {
      'requested-member-remove-id': idToHex(member.id),
    })
    return refusal
  }

  #propose(change: ProposedChange, done: MembershipDone): void {
    const { id, admission, log } = this.#options
    admission.proposeChange(change, (outcome) => {
      if (outcome.kind === 'changed') {
        log.info('applied a configuration change through raft', {
          'local-member-id': idToHex(id),
          'raft-conf-change': change.type,
          'raft-conf-change-node-id': idToHex(change.nodeId),
        })
      }
      done(outcome)
    })
  }

  #logRejection(
    what: 'add' | 'promote' | 'remove',
    why: string,
    code: ErrorCode,
    fields: LogFields,
  ): void {
    const { id, log } = this.#options
    log.warn(`rejecting member ${what} request; ${why}`, {
      'local-member-id': idToHex(id),
      ...fields,
      error: errors[code].message,
    })
  }

  #connections(): Connections {
    return {
      localId: this.#options.id,
      nowMs: this.#options.clock.monotonicMs(),
      activeSinceMs: (id) => this.#options.network.activeSinceMs(id),
    }
  }
}
