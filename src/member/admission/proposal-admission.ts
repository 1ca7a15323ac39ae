import { isCallerGone, type WaitingCaller } from '../../base/caller-gone.js'
import type { ErrorCode } from '../../base/errors.js'
import { buggify, mark } from '../../base/fault-injection/buggify.js'
import { NO_MEMBER, type RequestId } from '../../base/ids.js'
import { KEYS_NAMESPACE } from '../../base/v2/paths.js'
import { ANONYMOUS, type Caller } from '../../core/auth/authorise.js'
import type { CallOrigin } from '../../ports/rpc.js'
import { type Operation, sealEncoded, sealedPut } from '../../wire/raft-envelope.js'
import type { PutRequest } from '../../wire/rpc.js'
import { encodeV2Operation, type V2Operation } from '../../wire/v2-request.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import {
  APPLY_LAG_ENTRIES_MAX,
  PRIORITY_LIMIT_FACTOR,
  PROPOSALS_MAX,
  requestTimeoutMs,
} from '../member-settings.js'
import type { Leadership } from '../raft/leadership.js'
import type { MembershipDone, ProposedChange } from '../raft/membership-changes.js'
import { MembershipChanges } from '../raft/membership-changes.js'
import type { PendingProposals } from '../raft/pending-proposals.js'
import {
  CANCELLED,
  type Proposal,
  type ProposalOutcome,
  SMALL_PROPOSAL_BYTES_MAX,
} from '../raft/pending-proposals.js'
import type { RaftLoop } from '../raft/raft-loop.js'
import type { RunState } from '../run-state.js'
import type { LargeWriteThrottle } from './large-write-throttle.js'
import { LeaderSuspicion } from './leader-suspicion.js'
import { clientOf, ProposalQueue } from './proposal-queue.js'
import { WriteFences } from './write-fences.js'

/** Whether the operation's strings survive UTF-8 encoding and decoding unchanged. */
const isWellFormed = ({ Path, Val, PrevValue }: V2Operation): boolean =>
  Path.isWellFormed() && Val.isWellFormed() && PrevValue.isWellFormed()

/** For fair queuing, all v2 requests count as one client. */
const V2_CLIENTS: CallOrigin = { remoteAddress: 'v2' }

/** Rare requests that are scheduled like the member's own work, whichever connection sent them. */
const ADMINISTRATIVE: ReadonlySet<Operation> = new Set([
  ...(['alarm', 'compaction', 'downgradeInfoSet'] as const),
  ...(['authenticate', 'authUserAdd', 'authUserChangePassword'] as const),
])

/** Operations that can grow the state. */
const GROWING: ReadonlySet<Operation> = new Set(['put', 'txn', 'leaseGrant'])
const GROWING_V2: ReadonlySet<string> = new Set(['PUT', 'POST'])

type ProposalOptions = Pick<
  Proposal,
  'done' | 'operation' | 'v2' | 'v3' | 'isLeaderDecision' | 'place' | 'client' | 'username'
>

export type ProposalDone = (outcome: ProposalOutcome) => void

export interface ProposalAdmissionOptions
  extends Pick<
    MemberOptions,
    'clock' | 'id' | 'isShortOfMemory' | 'network' | 'node' | 'requestIds' | 'settings' | 'tracer'
  > {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isDraining' | 'isStopped'>
  readonly leadership: Pick<Leadership, 'electedMs' | 'isLeader' | 'leaderId'>
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'noteInput' | 'poke'>
  readonly proposals: PendingProposals
  readonly throttle: Pick<
    LargeWriteThrottle,
    'add' | 'dropCancelled' | 'heldBytes' | 'onSmallWrite'
  >
}

/**
 * Admits proposals, each of which becomes one Raft log entry. Proposals from one event-loop
 * iteration go to Raft together. A proposal stays queued, until it is submitted or times out,
 * while:
 *
 * - Raft does not accept it (no leader, or a leadership transfer);
 * - the leader is suspected to be gone, and would lose it;
 * - too many bytes are in flight.
 *
 * A proposal whose caller has left is never submitted.
 */
export class ProposalAdmission {
  readonly #options: ProposalAdmissionOptions
  readonly #timeoutMs: number
  readonly #queue: ProposalQueue
  /** Number of proposals that failed without being known to be applied. */
  failedCount = 0
  /** Bytes that were in flight when the leader changed. It is unknown which of them were lost. */
  #formerBytes = 0
  /** When the last of those proposals times out, monotonic ms. */
  #formerUntilMs = 0
  readonly #suspicion: LeaderSuspicion
  readonly #changes: MembershipChanges
  readonly #fences: WriteFences
  /** Whether the queue may hold a proposal from `proposeAsLeader`. */
  #hasLeaderProposals = false

  constructor(options: ProposalAdmissionOptions) {
    this.#options = options
    const { clock, current, id, leadership, loop, network, node, proposals, settings } = options
    this.#timeoutMs = requestTimeoutMs(settings)
    this.#queue = new ProposalQueue(settings.logBytesMax)
    this.#suspicion = new LeaderSuspicion({ id, network, settings, current, leadership })
    this.#changes = new MembershipChanges({ node, settings, leadership, loop, proposals })
    this.#fences = new WriteFences({ clock, node, settings, proposals })
  }

  /**
   * Proposes one encoded v3 operation. `caller` is authorized when the entry is applied. `place`
   * identifies the client's call, for fair queuing and cancellation. `put` is the decoded form of a
   * put, which saves decoding it again.
   */
  propose(
    operation: Operation,
    encoded: Uint8Array,
    done: ProposalDone,
    caller = ANONYMOUS,
    place?: CallOrigin,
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
   * Proposes an operation that the leader itself decided on. It fails with NOT_LEADER if this
   * member loses leadership before Raft accepts it: the next leader, even if it is this member
   * again, has newer information.
   */
  proposeAsLeader(
    operation: Operation,
    encoded: Uint8Array,
    done: ProposalDone,
    caller = ANONYMOUS,
  ): void {
    this.#propose(operation, encoded, caller, { done, operation, isLeaderDecision: true })
  }

  #propose(
    operation: Operation,
    encoded: Uint8Array,
    { username, authRevision }: Caller,
    options: ProposalOptions & { readonly put?: PutRequest | undefined },
  ): void {
    const { done, place, client, put, isLeaderDecision = false } = options
    const isGrowing = GROWING.has(operation)
    const exceedsMemory = isGrowing && this.#options.isShortOfMemory?.(encoded.length) === true
    const rejection = exceedsMemory ? 'TOO_MANY_REQUESTS' : this.#rejectionCode(operation)
    if (rejection !== undefined) {
      done({ kind: 'failed', code: rejection })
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
    const proposal = { done, operation, v3, isLeaderDecision, place, client, username }
    if (data.length <= SMALL_PROPOSAL_BYTES_MAX || place === undefined) {
      this.#enqueue(id, data, proposal)
    } else this.#enqueueLarge(id, data, proposal, place)
  }

  #enqueueLarge(
    id: RequestId,
    data: Uint8Array,
    options: ProposalOptions,
    place: CallOrigin,
  ): void {
    const { throttle } = this.#options
    const { done } = options
    if (!this.#queue.hasCapacityFor(data.length, throttle.heldBytes)) {
      done({ kind: 'failed', code: 'TOO_MANY_REQUESTS' })
      return
    }
    const propose = (ended: ProposalDone): void =>
      this.#enqueue(id, data, { ...options, done: ended })
    throttle.add({ client: clientOf(options), place, bytes: data.length, done, propose })
  }

  /**
   * Why a proposal (of this v3 operation, if given) must be rejected now; undefined to admit it.
   */
  #rejectionCode(operation?: Operation): ErrorCode | undefined {
    const { loop, node, proposals, settings } = this.#options
    const { isDraining, isStopped } = this.#options.runState
    if (isStopped || isDraining) return 'STOPPED'
    const isUrgent = operation === 'leaseRevoke' && settings.hasPriorityRequests === true
    const share = isUrgent ? PRIORITY_LIMIT_FACTOR : 1
    const isLagging = node.committed > loop.appliedIndex + share * APPLY_LAG_ENTRIES_MAX
    const isFull = proposals.count >= share * PROPOSALS_MAX
    return isLagging || isFull || buggify('member/refuse-proposal')
      ? 'TOO_MANY_REQUESTS'
      : undefined
  }

  /** Proposals that were lost with the former leader must not count against the in-flight limit. */
  onLeaderChange(nowMs: number): void {
    this.#formerBytes = this.#options.proposals.bytes - this.#queue.bytes
    this.#formerUntilMs = nowMs + this.#timeoutMs
  }

  /** Fails the queued proposals from `proposeAsLeader`, because this member lost leadership. */
  onDemoted(): void {
    this.#hasLeaderProposals = false
    const outdated = this.#queue.drop(({ isLeaderDecision }) => isLeaderDecision !== true)
    for (const { id } of outdated)
      this.#options.proposals.settle(id, { kind: 'failed', code: 'NOT_LEADER' })
  }

  /** Proposes one v2 request and assigns its id. */
  proposeV2(operation: V2Operation, done: ProposalDone, client?: WaitingCaller): void {
    const isGrowing = GROWING_V2.has(operation.Method) && operation.Path.startsWith(KEYS_NAMESPACE)
    const exceedsMemory =
      isGrowing && this.#options.isShortOfMemory?.(operation.Val.length) === true
    const rejection = exceedsMemory ? 'TOO_MANY_REQUESTS' : this.#rejectionCode()
    if (rejection !== undefined) {
      done({ kind: 'failed', code: rejection })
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

  /** Proposes one membership change. */
  proposeChange(change: ProposedChange, done: MembershipDone): void {
    const { clock, loop, proposals, requestIds } = this.#options
    const rejection = this.#changes.isFull ? 'TOO_MANY_REQUESTS' : this.#rejectionCode()
    if (rejection !== undefined) {
      done({ kind: 'failed', code: rejection })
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

  /** Whether proposals are queued that Raft could accept once more entries are applied. */
  get isHoldingBack(): boolean {
    return this.#queue.count > 0 && this.#options.leadership.leaderId !== NO_MEMBER
  }

  /** Submits queued proposals to Raft, up to the in-flight limits. */
  submit(): void {
    if (this.#queue.count === 0) return
    this.#liftFences()
    this.#submitSome()
    if (this.#queue.count > 0) this.#options.loop.noteInput()
    else this.#hasLeaderProposals = false
  }

  #submitSome(): void {
    const { leadership, node, proposals } = this.#options
    const formerBytes = this.#formerBytes
    if (leadership.leaderId === NO_MEMBER) return
    if (this.#suspicion.isSuspected) {
      mark('member/leader-in-doubt')
      return
    }
    // Raft is asked because this member may have been deposed in this event-loop iteration.
    const isForwarding = node.basicStatus().softState.role !== 'leader'
    if (this.#hasLeaderProposals && isForwarding) this.onDemoted()
    for (;;) {
      const submission = this.#queue.next(
        proposals.bytes - this.#queue.bytes - formerBytes,
        // In the worst case, all bytes sent to the former leader belong to large proposals.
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
    for (const connection of this.#fences.lift()) this.#queue.unfence(connection)
  }

  /** The connection of a write, if the write must wait for a cancelled one before it. */
  #fencedConnection({ client }: Proposal): string | undefined {
    const connection = this.#fences.isEmpty ? undefined : client?.remoteAddress
    return connection !== undefined && this.#fences.has(connection) ? connection : undefined
  }

  /** Fails the proposals that have timed out, and the queued ones whose callers have left. */
  expire(nowMs: number): void {
    this.#suspicion.tick(nowMs)
    if (nowMs >= this.#formerUntilMs) this.#formerBytes = 0
    const { throttle, proposals } = this.#options
    if (proposals.count > 0)
      proposals.expire(nowMs, ({ startedMs }) => this.#timeoutCode(startedMs))
    if (this.#changes.areOpen) this.#changes.submit(nowMs)
    if (throttle.heldBytes > 0) throttle.dropCancelled()
    this.#liftFences()
    if (this.#queue.count === 0) return
    const isWanted = ({ id, client }: Proposal): boolean =>
      proposals.get(id) !== undefined && !isCallerGone(client)
    for (const proposal of this.#queue.drop(isWanted)) this.#cancel(proposal)
  }

  #enqueue(id: RequestId, data: Uint8Array, options: ProposalOptions): void {
    if (!this.#queue.hasCapacityFor(data.length)) {
      options.done({ kind: 'failed', code: 'TOO_MANY_REQUESTS' })
      return
    }
    const { throttle, loop, proposals, tracer } = this.#options
    const traced =
      tracer === undefined ? options : { ...options, done: tracer.proposed(id, options.done) }
    const proposal = this.#proposal(id, data, traced)
    if (options.place !== undefined && data.length <= SMALL_PROPOSAL_BYTES_MAX)
      throttle.onSmallWrite(clientOf(proposal), proposal.startedMs)
    proposals.add(proposal)
    this.#queue.add(proposal, this.#fencedConnection(proposal))
    if (options.isLeaderDecision === true) this.#hasLeaderProposals = true
    loop.noteInput()
    loop.poke()
  }

  #proposal(id: RequestId, data: Uint8Array, options: ProposalOptions): Proposal {
    const startedMs = this.#options.clock.monotonicMs()
    this.#suspicion.onTime(startedMs)
    const { done, operation, v2, v3, isLeaderDecision = false, place, client, username } = options
    const deadlineMs = startedMs + this.#timeoutMs
    return {
      id,
      data,
      operation,
      v2,
      v3,
      isLeaderDecision,
      place,
      client,
      username,
      startedMs,
      deadlineMs,
      done,
    }
  }

  /** Guesses the cause of a timeout, as etcd does. */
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
