import { isCallerGone, type WaitingCaller } from '../base/caller-gone.js'
import { type ErrorCode, errors } from '../base/errors.js'
import { idToHex, type MemberId } from '../base/ids.js'
import {
  type ClusterMember,
  computeMemberId,
  encodeAddContext,
  encodeMember,
  encodePromoteContext,
} from '../core/membership/cluster-member.js'
import { membershipErrors } from '../core/membership/membership.js'
import {
  type Connections,
  checkAdd,
  checkAddSuccessor,
  checkPromote,
  checkRemove,
} from '../core/membership/reconfiguration.js'
import type { LogFields } from '../ports/log.js'
import type { ConfChange } from '../wire/raftpb.js'
import type { CurrentState } from './current-state.js'
import type { DeadMembers } from './dead-member-removal.js'
import type { Intake } from './intake.js'
import type { Leadership } from './leadership.js'
import type { LeaseKeeper } from './lease-keeper.js'
import type { MemberOptions } from './member-options.js'
import type { MembershipDone, ProposedChange } from './membership-changes.js'
import type { RaftLoop } from './raft-loop.js'

export type { MembershipDone, MembershipOutcome } from './membership-changes.js'

const TOO_FEW_HEALTHY = 'not enough healthy members'
const NOT_CONNECTED_TO_MAJORITY =
  'local member has not been connected to majority peers, reconfigure breaks active quorum'
const NOT_CONNECTED_TO_ALL =
  'local member has not been connected to all peers, reconfigure breaks active quorum'

const additionOf = ({ isLearner }: ClusterMember): ConfChange['type'] =>
  isLearner ? 'ConfChangeAddLearnerNode' : 'ConfChangeAddNode'

/** A member as Go prints it in etcd's log. */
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
  readonly intake: Pick<Intake, 'proposeChange'>
  readonly leases: Pick<LeaseKeeper, 'confirmLeadership' | 'isUnconfirmed'>
  readonly deadMembers: Pick<DeadMembers, 'joinTurnedAway'> | undefined
}

/**
 * Changes of membership as clients ask for them: checked here, decided again when they are applied.
 */
export class MembershipService {
  readonly #options: MembershipServiceOptions
  /** Promotions that this member decided as the leader: successes, and why others failed. */
  readonly promotions = { successes: 0, failures: new Map<ErrorCode, number>() }

  constructor(options: MembershipServiceOptions) {
    this.#options = options
  }

  /** A member to be added, with the id that it gets if it is added now. */
  newMember(peerUrls: readonly string[], isLearner: boolean): ClusterMember {
    const urls = [...peerUrls].sort()
    const unixSeconds = Math.floor(this.#options.clock.wallMs() / 1000)
    const id = computeMemberId({ peerUrls: urls, token: '', unixSeconds })
    return { id, peerUrls: urls, isLearner, name: '', clientUrls: [] }
  }

  /** Why `add` would fail as things are now. Nothing is proposed, and nothing logged. */
  refusalToAdd(member: ClusterMember): ErrorCode | undefined {
    const context = new TextEncoder().encode(encodeAddContext(member))
    const verdict = this.#options.current.state.membership.validate({
      id: 0n,
      type: additionOf(member),
      nodeId: member.id,
      context,
    })
    const error = verdict.kind === 'refused' ? membershipErrors[verdict.error].code : undefined
    if (error === 'TOO_MANY_LEARNERS') this.#options.deadMembers?.joinTurnedAway()
    return error ?? this.#strictRefusal(member)
  }

  #strictRefusal(member: ClusterMember): ErrorCode | undefined {
    const { deadMembers, settings } = this.#options
    const { state } = this.#options.current
    if (!settings.strictReconfigCheck) return undefined
    // The successor of a dead member has to come in first; as a learner it costs no vote.
    const check = member.isLearner && deadMembers !== undefined ? checkAddSuccessor : checkAdd
    return check(state.membership.members(), member, this.#connections())
  }

  add(member: ClusterMember, done: MembershipDone, client?: WaitingCaller): void {
    const refusal = this.#strictRefusal(member)
    if (refusal !== undefined) {
      const isUnhealthy = refusal === 'UNHEALTHY_CLUSTER'
      this.#refused('add', isUnhealthy ? NOT_CONNECTED_TO_MAJORITY : TOO_FEW_HEALTHY, refusal, {
        'requested-member-add': goText(member),
      })
      done({ kind: 'failed', code: refusal })
      return
    }
    const context = encodeAddContext(member)
    const refusalNow = (): ErrorCode | undefined => this.#strictRefusal(member)
    const change = { type: additionOf(member), nodeId: member.id, context, refusal: refusalNow }
    this.#propose({ ...change, client }, done)
  }

  #refusalToRemove(id: MemberId): ErrorCode | undefined {
    const membership = this.#options.current.state.membership
    // Raft cannot apply that: each member would end at the entry, and again at every start.
    const voters = membership.votingMemberIds()
    if (voters.length === 1 && voters[0] === id) return 'NOT_ENOUGH_STARTED_MEMBERS'
    const isChecked =
      this.#options.settings.strictReconfigCheck && membership.member(id) !== undefined
    return isChecked ? checkRemove(membership.members(), id, this.#connections()) : undefined
  }

  remove(id: MemberId, done: MembershipDone, client?: WaitingCaller): void {
    this.removeUnless(() => false, id, done, client)
  }

  /** Removes a member, except when it is back at the moment of the proposal. */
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
      this.#refused('remove', NOT_CONNECTED_TO_ALL, refusal, {
        'requested-member-remove': idToHex(id),
      })
    } else {
      this.#refused('remove', TOO_FEW_HEALTHY, refusal, {
        'requested-member-remove-id': idToHex(id),
      })
    }
    done({ kind: 'failed', code: refusal })
  }

  /** A learner stays a learner. Members of etcd before 3.5.31 take that from the context. */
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
   * Only the leader knows how far a learner has come; others ask it, with the caller's token. A
   * leader applies what is committed first: another member may have reported the learner as added.
   */
  promote(id: MemberId, done: MembershipDone, token?: string, client?: WaitingCaller): void {
    const { leadership, leases, loop, node, scheduler } = this.#options
    const mustWait =
      leadership.isLeader && (leases.isUnconfirmed || loop.appliedIndex < node.committed)
    if (!mustWait) {
      this.#promoteNow(id, done, token, client)
      return
    }
    leases.confirmLeadership((failure) => {
      if (failure !== undefined && failure !== 'NOT_LEADER') {
        this.#counting(done)({ kind: 'failed', code: failure })
        return
      }
      // Raft learns what was applied after the reads, and takes no change before that.
      scheduler.soon(() => this.#promoteNow(id, done, token, client))
    })
  }

  #promoteNow(
    id: MemberId,
    done: MembershipDone,
    token: string | undefined,
    client: WaitingCaller | undefined,
  ): void {
    const { leaderCalls, leadership } = this.#options
    const { state } = this.#options.current
    if (!leadership.isLeader) {
      const urls = state.membership.member(leadership.leaderId)?.peerUrls
      if (urls === undefined) done({ kind: 'failed', code: 'NO_LEADER' })
      else if (isCallerGone(client)) done({ kind: 'failed', code: 'CANCELED' })
      else leaderCalls.promote(urls, id, done, token)
      return
    }
    const end = this.#counting(done)
    const member = state.membership.member(id)
    const refusal = member === undefined ? 'MEMBER_NOT_FOUND' : this.#promotionRefusal(member)
    if (refusal !== undefined) end({ kind: 'failed', code: refusal })
    else {
      const context = encodePromoteContext(id)
      this.#propose({ type: 'ConfChangeAddNode', nodeId: id, context, client }, end)
    }
  }

  /** `done`, with the outcome counted among the promotions. */
  #counting(done: MembershipDone): MembershipDone {
    return (outcome) => {
      const { failures } = this.promotions
      if (outcome.kind === 'changed') this.promotions.successes++
      else failures.set(outcome.code, (failures.get(outcome.code) ?? 0) + 1)
      done(outcome)
    }
  }

  /**
   * Makes a voter of this learner by a proposal of its own. For leaders that do not take `promote`
   * from another member: with authentication on, those of etcd ask it for a user. Only the caller
   * knows that this member is in step.
   */
  promoteSelf(done: MembershipDone): void {
    const { id } = this.#options
    const context = encodePromoteContext(id)
    this.#propose({ type: 'ConfChangeAddNode', nodeId: id, context }, done)
  }

  #promotionRefusal(member: ClusterMember): ErrorCode | undefined {
    if (!member.isLearner) return 'MEMBER_NOT_LEARNER'
    const { progress } = this.#options.node.status()
    const learnerMatch = progress.get(member.id)?.match
    const leaderMatch = progress.get(this.#options.id)?.match
    // Deposed in this very turn, raft knows of no progress and would pass the change on.
    if (learnerMatch === undefined || leaderMatch === undefined) return 'LEARNER_NOT_READY'
    const members = this.#options.current.state.membership.members()
    const refusal = checkPromote(members, { learnerMatch, leaderMatch })
    if (refusal === 'LEARNER_NOT_READY') return refusal
    if (refusal === undefined || !this.#options.settings.strictReconfigCheck) return undefined
    // The name of the field is etcd's.
    this.#refused('promote', TOO_FEW_HEALTHY, refusal, {
      'requested-member-remove-id': idToHex(member.id),
    })
    return refusal
  }

  #propose(change: ProposedChange, done: MembershipDone): void {
    const { id, intake, log } = this.#options
    intake.proposeChange(change, (outcome) => {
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

  #refused(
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
