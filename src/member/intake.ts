import { buggify, mark } from '../base/buggify.js'
import { isCallerGone, type WaitingCaller } from '../base/caller-gone.js'
import type { ErrorCode } from '../base/errors.js'
import { NO_MEMBER, type RequestId } from '../base/ids.js'
import { KEYS_NAMESPACE } from '../base/v2-paths.js'
import { type Caller, NOBODY } from '../core/auth/authorise.js'
import type { CallerPlace } from '../ports/rpc.js'
import { type Operation, sealEncoded, sealedPut } from '../wire/raft-envelope.js'
import type { PutRequest } from '../wire/rpc.js'
import { encodeV2Operation, type V2Operation } from '../wire/v2-request.js'
import type { CurrentState } from './current-state.js'
import type { Floods } from './floods.js'
import { LeaderDoubts } from './leader-doubts.js'
import type { Leadership } from './leadership.js'
import type { MemberOptions } from './member-options.js'
import {
  APPLY_LAG_ENTRIES_MAX,
  PROPOSALS_MAX,
  requestTimeoutMs,
  URGENT_SHARE,
} from './member-settings.js'
import type { MembershipDone, ProposedChange } from './membership-changes.js'
import { MembershipChanges } from './membership-changes.js'
import type { Proposals } from './proposals.js'
import {
  CANCELLED,
  type Proposal,
  type ProposalOutcome,
  SMALL_PROPOSAL_BYTES_MAX,
} from './proposals.js'
import type { RaftLoop } from './raft-loop.js'
import type { RunState } from './run-state.js'
import { clientOf, WaitingProposals } from './waiting-proposals.js'
import { WriteFences } from './write-fences.js'

/** Whether the operation's texts come out of their bytes as they went in. */
const isWellFormed = ({ Path, Val, PrevValue }: V2Operation): boolean =>
  Path.isWellFormed() && Val.isWellFormed() && PrevValue.isWellFormed()

/** The v2 API takes turns with the clients of v3 as one client. */
const V2_CLIENTS: CallerPlace = { remoteAddress: 'v2' }

/** Rare requests that are scheduled like the member's own work, whichever connection sent them. */
const ADMINISTRATIVE: ReadonlySet<Operation> = new Set([
  ...(['alarm', 'compaction', 'downgradeInfoSet'] as const),
  ...(['authenticate', 'authUserAdd', 'authUserChangePassword'] as const),
])

/** Requests that may make the state larger. */
const ADDING: ReadonlySet<Operation> = new Set(['put', 'txn', 'leaseGrant'])
const ADDING_V2: ReadonlySet<string> = new Set(['PUT', 'POST'])

type ProposalOptions = Pick<
  Proposal,
  'done' | 'operation' | 'v2' | 'v3' | 'isOfLeadership' | 'place' | 'client' | 'username'
>

export type ProposalDone = (outcome: ProposalOutcome) => void

export interface IntakeOptions
  extends Pick<
    MemberOptions,
    'clock' | 'id' | 'isShortOfMemory' | 'network' | 'node' | 'requestIds' | 'settings' | 'tracer'
  > {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isDraining' | 'isStopped'>
  readonly leadership: Pick<Leadership, 'electedMs' | 'isLeader' | 'leaderId'>
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'noteInput' | 'poke'>
  readonly proposals: Proposals
  readonly floods: Pick<Floods, 'add' | 'dropCancelled' | 'heldBytes' | 'onSmallWrite'>
}

/**
 * Takes proposals in: each becomes one log entry. What comes in one turn is given to raft together;
 * what raft does not take now (no leader, a leader that hands over), what a leader that may be gone
 * would lose, and what would be too many bytes under way, waits until it is taken or its time is
 * over. A proposal whose caller has left is never given to raft.
 */
export class Intake {
  readonly #options: IntakeOptions
  readonly #timeoutMs: number
  readonly #waiting: WaitingProposals
  /** Proposals that ended without being known to be applied. */
  failedCount = 0
  /** Bytes that were under way when the leader changed: which of them are lost is unknown. */
  #formerBytes = 0
  /** When the last of those has come to its end, monotonic ms. */
  #formerUntilMs = 0
  readonly #doubts: LeaderDoubts
  readonly #changes: MembershipChanges
  readonly #fences: WriteFences
  /** Something may wait that this member decided as the leader. */
  #hasDecisions = false

  constructor(options: IntakeOptions) {
    this.#options = options
    const { clock, current, id, leadership, loop, network, node, proposals, settings } = options
    this.#timeoutMs = requestTimeoutMs(settings)
    this.#waiting = new WaitingProposals(settings.logBytesMax)
    this.#doubts = new LeaderDoubts({ id, network, settings, current, leadership })
    this.#changes = new MembershipChanges({ node, settings, leadership, loop, proposals })
    this.#fences = new WriteFences({ clock, node, settings, proposals })
  }

  /**
   * One v3 operation, already encoded; `caller` is who may have to be allowed it. `put` is what the
   * bytes of a put were decoded to: this member then need not do it again. `place` is where a
   * client asks from, who may have to wait a turn, and may cancel.
   */
  propose(
    operation: Operation,
    encoded: Uint8Array,
    done: ProposalDone,
    caller = NOBODY,
    place?: CallerPlace,
    put?: PutRequest,
  ): void {
    const scheduled = operation !== 'put' && ADMINISTRATIVE.has(operation) ? undefined : place
    this.#propose(operation, encoded, caller, {
      done,
      operation,
      put,
      place: scheduled,
      client: place,
    })
  }

  /**
   * The same for what a leader decided by itself: what raft has not taken when it leads no more
   * fails with NOT_LEADER. The next leader, even this one, knows better by then.
   */
  proposeAsLeader(
    operation: Operation,
    encoded: Uint8Array,
    done: ProposalDone,
    caller = NOBODY,
  ): void {
    this.#propose(operation, encoded, caller, { done, operation, isOfLeadership: true })
  }

  #propose(
    operation: Operation,
    encoded: Uint8Array,
    { username, authRevision }: Caller,
    options: ProposalOptions & { readonly put?: PutRequest | undefined },
  ): void {
    const { done, place, client, put, isOfLeadership = false } = options
    const isAdding = ADDING.has(operation)
    const isTooMuch = isAdding && this.#options.isShortOfMemory?.(encoded.length) === true
    const refusal = isTooMuch ? 'TOO_MANY_REQUESTS' : this.#refusal(operation)
    if (refusal !== undefined) {
      done({ kind: 'failed', code: refusal })
      return
    }
    const id = this.#options.requestIds.next()
    const header = { ID: id, username, authRevision }
    const data = sealEncoded(operation, encoded, header)
    if (data.length > this.#options.settings.requestBytesMax) {
      done({ kind: 'failed', code: 'REQUEST_TOO_LARGE' })
      return
    }
    const v3 = put === undefined ? undefined : sealedPut(data, encoded, put, header)
    const proposal = { done, operation, v3, isOfLeadership, place, client, username }
    if (data.length <= SMALL_PROPOSAL_BYTES_MAX || place === undefined) {
      this.#enqueue(id, data, proposal)
    } else this.#enqueueLarge(id, data, proposal, place)
  }

  #enqueueLarge(
    id: RequestId,
    data: Uint8Array,
    options: ProposalOptions,
    place: CallerPlace,
  ): void {
    const { floods } = this.#options
    const { done } = options
    if (!this.#waiting.hasRoomFor(data.length, floods.heldBytes)) {
      done({ kind: 'failed', code: 'TOO_MANY_REQUESTS' })
      return
    }
    const propose = (ended: ProposalDone): void =>
      this.#enqueue(id, data, { ...options, done: ended })
    floods.add({ client: clientOf(options), place, bytes: data.length, done, propose })
  }

  /** Why nothing is taken now, or not this operation of v3; undefined = go on. */
  #refusal(operation?: Operation): ErrorCode | undefined {
    const { loop, node, proposals, settings } = this.#options
    const { isDraining, isStopped } = this.#options.runState
    if (isStopped || isDraining) return 'STOPPED'
    const isUrgent = operation === 'leaseRevoke' && settings.hasPriorityRequests === true
    const share = isUrgent ? URGENT_SHARE : 1
    const isLagging = node.committed > loop.appliedIndex + share * APPLY_LAG_ENTRIES_MAX
    const isFull = proposals.count >= share * PROPOSALS_MAX
    return isLagging || isFull || buggify('member/refuse-proposal')
      ? 'TOO_MANY_REQUESTS'
      : undefined
  }

  /** Another leads: what the one before lost must not keep new proposals waiting. */
  onLeaderChange(nowMs: number): void {
    this.#formerBytes = this.#options.proposals.bytes - this.#waiting.bytes
    this.#formerUntilMs = nowMs + this.#timeoutMs
  }

  /** This member leads no more. */
  onDemoted(): void {
    this.#hasDecisions = false
    const outdated = this.#waiting.drop(({ isOfLeadership }) => isOfLeadership !== true)
    for (const { id } of outdated)
      this.#options.proposals.settle(id, { kind: 'failed', code: 'NOT_LEADER' })
  }

  /** One request of the v2 API; its id is set here. */
  proposeV2(operation: V2Operation, done: ProposalDone, client?: WaitingCaller): void {
    const isAdding = ADDING_V2.has(operation.Method) && operation.Path.startsWith(KEYS_NAMESPACE)
    const isTooMuch = isAdding && this.#options.isShortOfMemory?.(operation.Val.length) === true
    const refusal = isTooMuch ? 'TOO_MANY_REQUESTS' : this.#refusal()
    if (refusal !== undefined) {
      done({ kind: 'failed', code: refusal })
      return
    }
    const id = this.#options.requestIds.next()
    const known = isWellFormed(operation) ? operation : undefined
    this.#enqueue(id, encodeV2Operation(operation, id), {
      done,
      v2: known,
      place: V2_CLIENTS,
      client,
    })
  }

  /** One change of membership. */
  proposeChange(change: ProposedChange, done: MembershipDone): void {
    const { clock, loop, proposals, requestIds } = this.#options
    const refusal = this.#changes.isFull ? 'TOO_MANY_REQUESTS' : this.#refusal()
    if (refusal !== undefined) {
      done({ kind: 'failed', code: refusal })
      return
    }
    const id = requestIds.next()
    const context = new TextEncoder().encode(change.context)
    proposals.add(
      this.#proposal(id, context, {
        done: (outcome) => done(outcome.kind === 'failed' ? outcome : { kind: 'changed' }),
      }),
    )
    this.#changes.add(change, id, context, clock.monotonicMs())
    loop.poke()
  }

  /** Whether something waits that raft could take once more of what is under way is applied. */
  get isHoldingBack(): boolean {
    return this.#waiting.count > 0 && this.#options.leadership.leaderId !== NO_MEMBER
  }

  /** Gives raft what waits, as far as what is under way leaves room. */
  submit(): void {
    if (this.#waiting.count === 0) return
    this.#liftFences()
    this.#submitSome()
    if (this.#waiting.count > 0) this.#options.loop.noteInput()
    else this.#hasDecisions = false
  }

  #submitSome(): void {
    const { leadership, node, proposals } = this.#options
    const formerBytes = this.#formerBytes
    if (leadership.leaderId === NO_MEMBER) return
    if (this.#doubts.isAny) {
      mark('member/leader-in-doubt')
      return
    }
    // Raft is asked because this member may have been deposed in this event-loop iteration.
    const isForwarding = node.basicStatus().softState.role !== 'leader'
    if (this.#hasDecisions && isForwarding) this.onDemoted()
    for (;;) {
      const submission = this.#waiting.next(
        proposals.bytes - this.#waiting.bytes - formerBytes,
        // Of those of a former leader all may be large.
        proposals.largeBytes - formerBytes,
      )
      if (submission === undefined) break
      if (submission.datas.length > 0 && node.propose(submission.datas) !== 'ok') {
        mark('member/proposal-waits')
        return
      }
      submission.taken()
      if (isForwarding) this.#fences.onForwarded(submission.proposals)
      for (const proposal of submission.cancelled) this.#cancel(proposal)
    }
  }

  /** Releases everything that a proposal was counted for, unless it has already ended. */
  #cancel({ id }: Proposal): void {
    const { proposals } = this.#options
    if (proposals.get(id) === undefined) return
    this.failedCount++
    proposals.settle(id, CANCELLED)
  }

  #liftFences(): void {
    if (this.#fences.isEmpty) return
    for (const connection of this.#fences.lift()) this.#waiting.unfence(connection)
  }

  /** The connection of a write, if the write must wait for a cancelled one before it. */
  #fencedConnection({ client }: Proposal): string | undefined {
    const connection = this.#fences.isEmpty ? undefined : client?.remoteAddress
    return connection !== undefined && this.#fences.has(connection) ? connection : undefined
  }

  /** Fails the proposals that have timed out, and the queued ones whose callers have left. */
  expire(nowMs: number): void {
    this.#doubts.tick(nowMs)
    if (nowMs >= this.#formerUntilMs) this.#formerBytes = 0
    const { floods, proposals } = this.#options
    if (proposals.count > 0)
      proposals.expire(nowMs, ({ startedMs }) => this.#timeoutCode(startedMs))
    if (this.#changes.areOpen) this.#changes.submit(nowMs)
    if (floods.heldBytes > 0) floods.dropCancelled()
    this.#liftFences()
    if (this.#waiting.count === 0) return
    const isWanted = ({ id, client }: Proposal): boolean =>
      proposals.get(id) !== undefined && !isCallerGone(client)
    for (const proposal of this.#waiting.drop(isWanted)) this.#cancel(proposal)
  }

  #enqueue(id: RequestId, data: Uint8Array, options: ProposalOptions): void {
    if (!this.#waiting.hasRoomFor(data.length)) {
      options.done({ kind: 'failed', code: 'TOO_MANY_REQUESTS' })
      return
    }
    const { floods, loop, proposals, tracer } = this.#options
    const followed =
      tracer === undefined ? options : { ...options, done: tracer.proposed(id, options.done) }
    const proposal = this.#proposal(id, data, followed)
    if (options.place !== undefined && data.length <= SMALL_PROPOSAL_BYTES_MAX)
      floods.onSmallWrite(clientOf(proposal), proposal.startedMs)
    proposals.add(proposal)
    this.#waiting.add(proposal, this.#fencedConnection(proposal))
    if (options.isOfLeadership === true) this.#hasDecisions = true
    loop.noteInput()
    loop.poke()
  }

  #proposal(id: RequestId, data: Uint8Array, options: ProposalOptions): Proposal {
    const startedMs = this.#options.clock.monotonicMs()
    this.#doubts.onTime(startedMs)
    const { done, operation, v2, v3, isOfLeadership = false, place, client, username } = options
    const deadlineMs = startedMs + this.#timeoutMs
    return {
      id,
      data,
      operation,
      v2,
      v3,
      isOfLeadership,
      place,
      client,
      username,
      startedMs,
      deadlineMs,
      done,
    }
  }

  /** etcd's guess at why nothing came in time. */
  #timeoutCode(startedMs: number): ErrorCode {
    this.failedCount++
    const { leadership, network, settings } = this.#options
    const { electedMs, leaderId } = leadership
    const lostMs = electedMs - 2 * settings.electionTimeoutMs
    if (startedMs > lostMs && startedMs < electedMs) return 'TIMEOUT_LEADER_FAILURE'
    if (leaderId === NO_MEMBER) return 'TIMEOUT'
    if (leadership.isLeader) {
      return this.#isConnectedToQuorumSince(startedMs) ? 'TIMEOUT' : 'TIMEOUT_CONNECTION_LOST'
    }
    const since = network.activeSinceMs(leaderId)
    return since !== undefined && since <= startedMs ? 'TIMEOUT' : 'TIMEOUT_CONNECTION_LOST'
  }

  #isConnectedToQuorumSince(startedMs: number): boolean {
    const { id: self, network } = this.#options
    const { state } = this.#options.current
    const voters = state.membership.votingMembers()
    const connected = voters.filter(({ id }) => {
      const since = id === self ? 0 : network.activeSinceMs(id)
      return since !== undefined && since <= startedMs
    })
    return connected.length > voters.length / 2
  }
}
