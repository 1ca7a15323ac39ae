import { isCallerGone, type WaitingCaller } from '../../base/caller-gone.js'
import type { ErrorCode } from '../../base/errors.js'
import { buggify, mark, threshold } from '../../base/fault-injection/buggify.js'
import { NO_MEMBER, type RequestId } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { KEYS_NAMESPACE } from '../../base/v2/paths.js'
import { ANONYMOUS, type Caller } from '../../core/auth/authorize.js'
import type { CallOrigin } from '../../ports/rpc.js'
import { type Operation, sealEncoded, sealedPut } from '../../wire/raft-envelope.js'
import type { PutRequest } from '../../wire/rpc.js'
import { encodeV2Operation, type V2Operation } from '../../wire/v2-request.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import {
  APPLY_LAG_ENTRIES_MAX,
  admissionSizes,
  PRIORITY_LIMIT_FACTOR,
  requestTimeoutMs,
} from '../member-settings.js'
import type { Leadership } from '../raft/leadership.js'
import type { MembershipDone, ProposedChange } from '../raft/membership-changes.js'
import { MembershipChanges } from '../raft/membership-changes.js'
import type { PendingProposals } from '../raft/pending-proposals.js'
import { CANCELLED, type Proposal, type ProposalOutcome } from '../raft/pending-proposals.js'
import type { RaftLoop } from '../raft/raft-loop.js'
import type { RunState } from '../run-state.js'
import {
  admissionVerdict,
  growsLargeAuthState,
  LIMITED_OPERATIONS,
  type Verdict,
} from './admission-policy.js'
import { InflightWindow } from './inflight-window.js'
import { LeaderSuspicion } from './leader-suspicion.js'
import { ProposalQueue } from './proposal-queue.js'
import { SerialDeletions } from './serial-deletions.js'
import { timeoutCause } from './timeout-cause.js'
import { isUnblockingWrite } from './unblocking-write.js'
import { WriteFences } from './write-fences.js'

/** Whether the operation's strings survive UTF-8 encoding and decoding unchanged. */
const isWellFormed = ({ Path, Val, PrevValue }: V2Operation): boolean =>
  Path.isWellFormed() && Val.isWellFormed() && PrevValue.isWellFormed()

const dataOf = ({ data }: Proposal): Uint8Array => data

const isAbandoned = ({ client }: Proposal): boolean => isCallerGone(client)

/** For fair queuing, all v2 requests count as one client. */
const V2_CLIENTS: CallOrigin = { remoteAddress: 'v2' }

/** Rare requests that are scheduled like the member's own work, whichever connection sent them. */
const ADMINISTRATIVE: ReadonlySet<Operation> = new Set([
  ...(['alarm', 'compaction', 'downgradeInfoSet'] as const),
  ...(['authenticate', 'authUserAdd', 'authUserChangePassword'] as const),
])

/** The v2 methods that can grow the state. */
const GROWING_V2: ReadonlySet<string> = new Set(['PUT', 'POST'])

/** Approximate heap size of a pending proposal without its payload. */
const PROPOSAL_OVERHEAD_BYTES = 512
/**
 * A flow must leave this fraction of its own backlog free in the memory budget. When the budget
 * runs out, the longest backlog is therefore rejected first, and other writes still fit.
 */
const BACKLOG_HEADROOM_SHARE = 1 / 8

/** The state of the fair queue and the in-flight window. */
export interface AdmissionMetrics {
  readonly queuedCount: number
  readonly queuedBytes: number
  /** Total time that the submitted proposals spent in the queue. */
  readonly queuedMs: number
  readonly inflightBytes: number
  readonly inflightLimitBytes: number
}

type ProposalOptions = Omit<Proposal, 'id' | 'data' | 'startedMs' | 'deadlineMs'>

export type ProposalDone = (outcome: ProposalOutcome) => void

export interface ProposalAdmissionOptions
  extends Pick<
    MemberOptions,
    | 'clock'
    | 'id'
    | 'memoryMonitor'
    | 'memoryBudget'
    | 'network'
    | 'node'
    | 'requestIds'
    | 'settings'
    | 'tracer'
  > {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isDraining' | 'isStopped'>
  readonly leadership: Pick<Leadership, 'electedMs' | 'isLeader' | 'leaderId'>
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'noteInput' | 'poke'>
  readonly proposals: PendingProposals
  readonly snapshots?: { readonly isBehind: boolean }
  readonly space?: { checkRejectsGrowth(): boolean } | undefined
}

/**
 * Admits proposals, each of which becomes one Raft log entry. Proposals from one event-loop
 * iteration go to Raft together. A proposal stays queued, until it is submitted or times out,
 * while:
 *
 * - Raft does not accept it (no leader, or a leadership transfer);
 * - the leader is suspected to be gone, and would lose it;
 * - the in-flight window is full;
 * - it is a range deletion, memory is short, and another is in flight;
 * - too much has been applied since the last snapshot, and the next is still being saved.
 *
 * A proposal whose caller has left is never submitted.
 */
export class ProposalAdmission {
  readonly #options: ProposalAdmissionOptions
  readonly #timeoutMs: number
  readonly #queue: ProposalQueue
  /** Number of proposals that failed without being known to be applied. */
  failedCount = 0
  #queuedMs = 0
  readonly #window: InflightWindow
  readonly #budget: MemoryBudget
  readonly #suspicion: LeaderSuspicion
  readonly #changes: MembershipChanges
  readonly #fences: WriteFences
  readonly #deletions: SerialDeletions
  /** Whether the queue may hold a proposal from `proposeAsLeader`. */
  #hasLeaderProposals = false

  constructor(options: ProposalAdmissionOptions) {
    this.#options = options
    const { clock, current, id, leadership, loop, network, node, proposals, settings } = options
    this.#timeoutMs = requestTimeoutMs(settings)
    const { quantumBytes, windowBytesMax, windowBytesMin } = admissionSizes(settings)
    this.#queue = new ProposalQueue(quantumBytes)
    this.#window = new InflightWindow({ clock, bytesMin: windowBytesMin, bytesMax: windowBytesMax })
    this.#budget = options.memoryBudget ?? new MemoryBudget()
    this.#suspicion = new LeaderSuspicion({ id, network, settings, current, leadership })
    this.#changes = new MembershipChanges({ node, settings, leadership, loop, proposals })
    this.#fences = new WriteFences({ clock, current, node, settings, proposals })
    this.#deletions = new SerialDeletions(proposals)
  }

  /**
   * Proposes one encoded v3 operation. `caller` is authorized when the entry is applied. `origin`
   * identifies the client's call, for fair queuing and cancellation. `put` is the decoded form of a
   * put, which saves decoding it again.
   */
  propose(
    operation: Operation,
    encoded: Uint8Array,
    done: ProposalDone,
    caller = ANONYMOUS,
    origin?: CallOrigin,
    put?: PutRequest,
  ): void {
    const scheduled = operation !== 'put' && ADMINISTRATIVE.has(operation) ? undefined : origin
    this.#propose(operation, encoded, caller, {
      done,
      operation,
      put,
      origin: scheduled,
      client: origin,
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
    const { done, put } = options
    const verdict = this.#rejectionCode(operation) ?? this.#verdict(operation, encoded)
    if (verdict !== 'admit' && verdict !== 'serialize') {
      done({ kind: 'failed', code: verdict })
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
    this.#enqueue(id, data, { ...options, v3, username, isSerialized: verdict === 'serialize' })
  }

  #verdict(operation: Operation, encoded: Uint8Array): Verdict {
    const { current, memoryMonitor, proposals, space } = this.#options
    if (!LIMITED_OPERATIONS.has(operation)) {
      const isLimited = growsLargeAuthState(operation, current.state.auth.revision)
      return isLimited && memoryMonitor?.shouldReject(encoded.length) === true
        ? 'TOO_MANY_REQUESTS'
        : 'admit'
    }
    const isShortOfSpace = space?.checkRejectsGrowth() === true
    const verdict = admissionVerdict(operation, encoded, {
      isShortOfMemory: memoryMonitor?.shouldReject(encoded.length) === true,
      isShortOfSpace,
    })
    if (verdict === 'TOO_MANY_REQUESTS') {
      const tombstones = current.state.store.history.newestTombstones
      // A transaction may delete a range too.
      if (isUnblockingWrite(operation, encoded, { pendingCount: proposals.count, tombstones }))
        return isShortOfSpace ? 'NO_SPACE' : 'serialize'
    }
    return verdict === 'admit' && buggify('member/serialize-write') ? 'serialize' : verdict
  }

  /**
   * Why a proposal (of this v3 operation, if given) must be rejected now; undefined to admit it.
   */
  #rejectionCode(operation?: Operation): ErrorCode | undefined {
    const { loop, node, settings } = this.#options
    const { isDraining, isStopped } = this.#options.runState
    if (isStopped || isDraining) return 'STOPPED'
    const isUrgent = operation === 'leaseRevoke' && settings.hasPriorityRequests
    const share = isUrgent ? PRIORITY_LIMIT_FACTOR : 1
    const isLagging =
      node.committed >
      loop.appliedIndex + share * threshold('admission/apply-lag-entries', APPLY_LAG_ENTRIES_MAX)
    return isLagging || buggify('member/refuse-proposal') ? 'TOO_MANY_REQUESTS' : undefined
  }

  /** Proposals that were lost with the former leader must not hold back others. */
  onLeaderChange(): void {
    this.#window.onLeaderChange()
    this.#liftFences(true)
  }

  /** Releases the memory and the share of the window that a proposal held. */
  onEnded({ offset, reservedBytes }: Proposal, nowMs?: number): void {
    if (reservedBytes !== undefined) this.#budget.release('proposals', reservedBytes)
    if (offset !== undefined) this.#window.onEnded(offset, nowMs)
  }

  /** Payload of the proposals that are queued or in flight. */
  get proposedBytes(): number {
    return this.#queue.bytes + this.#window.inflightBytes
  }

  /** Allocates a new object on each access. */
  get metrics(): AdmissionMetrics {
    return {
      queuedCount: this.#queue.count,
      queuedBytes: this.#queue.bytes,
      queuedMs: this.#queuedMs,
      inflightBytes: this.#window.inflightBytes,
      inflightLimitBytes: this.#window.limitBytes,
    }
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
      isGrowing && this.#options.memoryMonitor?.shouldReject(operation.Val.length) === true
    let rejection = exceedsMemory ? 'TOO_MANY_REQUESTS' : this.#rejectionCode()
    if (isGrowing && this.#options.space?.checkRejectsGrowth()) rejection ??= 'NO_SPACE'
    if (rejection !== undefined) {
      done({ kind: 'failed', code: rejection })
      return
    }
    const id = this.#options.requestIds.next()
    const known = isWellFormed(operation) ? operation : undefined
    this.#enqueue(id, encodeV2Operation(operation, id), {
      done,
      v2: known,
      origin: V2_CLIENTS,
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

  /** Submits queued proposals to Raft, until the in-flight window is full. */
  submit(): void {
    if (this.#queue.count === 0) return
    this.#liftFences()
    this.#submitSome()
    if (this.#queue.count > 0) this.#options.loop.noteInput()
    else this.#hasLeaderProposals = false
  }

  #submitSome(): void {
    const { clock, leadership, node, snapshots, space } = this.#options
    if (leadership.leaderId === NO_MEMBER) return
    // On a full disk, proposals do not wait for the snapshot, because the snapshot may itself be
    // waiting for the space that a deletion frees.
    if (snapshots?.isBehind === true && space?.checkRejectsGrowth() !== true) return
    if (this.#suspicion.isSuspected) {
      mark('member/leader-in-doubt')
      return
    }
    // Raft is asked because this member may have been deposed in this event-loop iteration.
    const isForwarding = node.basicStatus().softState.role !== 'leader'
    if (this.#hasLeaderProposals && isForwarding) this.onDemoted()
    let nowMs: number | undefined
    while (this.#queue.count > 0 && this.#window.capacityBytes > 0) {
      const capacityBytes = buggify('member/small-backlog') ? 1 : this.#window.capacityBytes
      const taken = this.#queue.take(capacityBytes)
      if (taken.length === 0) break
      const batch = this.#withoutCancelled(taken)
      // A cancelled deletion may have held back others.
      if (batch !== taken) this.#liftFences()
      if (batch.length === 0) continue
      if (node.propose(batch.map(dataOf)) !== 'ok') {
        mark('member/proposal-waits')
        this.#queue.putBack(batch)
        break
      }
      nowMs ??= clock.monotonicMs()
      for (const proposal of batch) {
        invariant(proposal.offset === undefined, 'a proposal is submitted to Raft at most once')
        proposal.offset = this.#window.onSent(proposal.data.length)
        this.#queuedMs += nowMs - proposal.startedMs
      }
      if (isForwarding) this.#fences.onForwarded(batch)
    }
    if (nowMs !== undefined) this.#window.onFlushed(nowMs)
  }

  /** Fails the proposals whose callers have left, and returns the others. */
  #withoutCancelled(batch: readonly Proposal[]): readonly Proposal[] {
    if (!batch.some(isAbandoned)) return batch
    // Failing one proposal runs its callback, which may cancel another.
    const kept = batch.filter((proposal) => !isAbandoned(proposal))
    for (const proposal of batch.filter(isAbandoned)) this.#cancel(proposal)
    return this.#withoutCancelled(kept)
  }

  /** Releases everything that a proposal was counted for, unless it has already ended. */
  #cancel({ id }: Proposal): void {
    const { proposals } = this.#options
    if (proposals.get(id) === undefined) return
    this.failedCount++
    proposals.settle(id, CANCELLED)
  }

  #liftFences(isLeaderNew = false): void {
    const deletion = this.#deletions.lift(isLeaderNew)
    if (deletion !== undefined) this.#queue.unfence(deletion, this.#fenceOf)
    if (this.#fences.isEmpty) return
    for (const fence of this.#fences.lift()) this.#queue.unfence(fence, this.#fenceOf)
  }

  readonly #fenceOf = (proposal: Proposal): RequestId | undefined =>
    this.#fences.fenceOf(proposal) ?? this.#deletions.fenceOf(proposal)

  /** Fails the proposals that have timed out, and the queued ones whose callers have left. */
  expire(nowMs: number): void {
    this.#suspicion.tick(nowMs)
    const { proposals } = this.#options
    if (proposals.count > 0) proposals.expire(nowMs, (proposal) => this.#timeOut(proposal))
    this.#window.tick()
    if (this.#changes.areOpen) this.#changes.submit(nowMs)
    this.#liftFences()
    if (this.#queue.count === 0) return
    // A proposal that has timed out must not be submitted later: its client may be retrying it.
    const isWanted = ({ id, client }: Proposal): boolean =>
      proposals.get(id) !== undefined && !isCallerGone(client)
    for (const proposal of this.#queue.drop(isWanted)) this.#cancel(proposal)
  }

  #enqueue(id: RequestId, data: Uint8Array, options: ProposalOptions): void {
    const { loop, proposals, tracer } = this.#options
    const traced =
      tracer === undefined ? options : { ...options, done: tracer.proposed(id, options.done) }
    const proposal = this.#proposal(id, data, traced)
    const fence = this.#fenceOf(proposal)
    if (!this.#reserve(proposal, fence)) {
      proposal.done({ kind: 'failed', code: 'TOO_MANY_REQUESTS' })
      return
    }
    proposals.add(proposal)
    this.#queue.add(proposal, fence)
    if (options.isLeaderDecision === true) this.#hasLeaderProposals = true
    loop.noteInput()
    loop.poke()
  }

  /** Reserves the memory of a proposal until it ends. The member's own proposals always fit. */
  #reserve(proposal: Proposal, fence: RequestId | undefined): boolean {
    const bytes = proposal.data.length + PROPOSAL_OVERHEAD_BYTES
    const isOwn = proposal.origin === undefined && proposal.client === undefined
    if (isOwn) this.#budget.reserve('proposals', bytes)
    else {
      const backlogBytes = this.#queue.backlogBytesOf(proposal, fence)
      const headroomBytes = Math.floor(backlogBytes * BACKLOG_HEADROOM_SHARE)
      if (!this.#budget.tryReserve('proposals', bytes + headroomBytes)) return false
      if (headroomBytes > 0) this.#budget.release('proposals', headroomBytes)
    }
    proposal.reservedBytes = bytes
    return true
  }

  #proposal(id: RequestId, data: Uint8Array, options: ProposalOptions): Proposal {
    const startedMs = this.#options.clock.monotonicMs()
    this.#suspicion.onTime(startedMs)
    const { done, operation, v2, v3, isLeaderDecision = false, origin, client, username } = options
    const deadlineMs = startedMs + this.#timeoutMs
    return {
      id,
      data,
      operation,
      v2,
      v3,
      isLeaderDecision,
      isSerialized: options.isSerialized === true,
      origin,
      client,
      username,
      startedMs,
      deadlineMs,
      done,
      reservedBytes: undefined,
      offset: undefined,
    }
  }

  /** Records that a proposal has timed out, and returns its error. */
  #timeOut({ offset, startedMs }: Proposal): ErrorCode {
    this.failedCount++
    if (offset !== undefined) this.#window.onTimedOut(offset)
    return timeoutCause(this.#options, startedMs)
  }
}
