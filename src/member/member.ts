import type { WaitingCaller } from '../base/caller-gone.js'
import type { ErrorCode } from '../base/errors.js'
import {
  type ClusterId,
  type LeaseId,
  type LogIndex,
  leaseId,
  type MemberId,
  type Revision,
  revision,
  type Term,
} from '../base/ids.js'
import type { Alarms } from '../core/apply/alarms.js'
import { authorise, type Caller, type GuardedRequest, NOBODY } from '../core/auth/authorise.js'
import type { V3AuthState } from '../core/auth/v3-auth-state.js'
import type { SilenceReport } from '../core/membership/dead-members.js'
import type { OtherServer } from '../core/membership/downgrade.js'
import type { Membership } from '../core/membership/membership.js'
import type { MvccStore } from '../core/mvcc/mvcc-store.js'
import type { RangeOptions } from '../core/mvcc/range-order.js'
import type { Status } from '../core/raft/raw-node.js'
import type { PeerEvents } from '../ports/peer-network.js'
import type { CallerPlace } from '../ports/rpc.js'
import type { Backend } from '../store/backend/backend.js'
import type { Operation } from '../wire/raft-envelope.js'
import type { Snapshot } from '../wire/raftpb.js'
import type { PutRequest, ResponseHeader, TxnRequest } from '../wire/rpc.js'
import { type V2Operation, V2Request } from '../wire/v2-request.js'
import { askOthers } from './ask-others.js'
import { connectedReport } from './dead-member-removal.js'
import type { DowngradeService } from './downgrade-service.js'
import type { ProposalDone } from './intake.js'
import type { LeadershipDone } from './leadership.js'
import type { TimeToLiveDone } from './lease-questions.js'
import { assembleMember, type MemberParts } from './member-assembly.js'
import type { MemberLife } from './member-life.js'
import type { LongWork } from './member-observer.js'
import type { MemberOptions } from './member-options.js'
import type { LeaseAnswer } from './member-parts.js'
import { type MemberSettings, requestTimeoutMs } from './member-settings.js'
import type { MembershipService } from './membership-service.js'
import type { ProposalOutcome } from './proposals.js'
import { leavesRoom } from './quota.js'
import type { ReplicatedState } from './replicated-state.js'
import type { RangeAnswer } from './response-text.js'
import type { TenantFigures } from './tenants/tenants.js'
import type { WatchHub } from './watch/watch-hub.js'

type Ports = Pick<
  MemberOptions,
  'clock' | 'leaderCalls' | 'network' | 'node' | 'requestIds' | 'storage' | 'wal'
>

/** Figures for metrics, since the start. */
export interface MemberCounts {
  readonly slowApplies: number
  readonly slowReads: number
  readonly readsFailed: number
  readonly leaderChanges: number
  /** Proposals that ended without being known to be applied. */
  readonly proposalsFailed: number
  /** Heartbeats that this member sent late as a leader. */
  readonly lateHeartbeats: number
  readonly expiredLeases: number
  /** Members that no one hears, and those that were removed for it. 0 unless they are replaced. */
  readonly deadMembers: number
  readonly deadMembersRemoved: number
}

/**
 * One member of the cluster: proposals and reads go in, committed entries are applied in order, and
 * what they changed goes to watchers and to those who wait. One thread, synchronous; the world is
 * behind ports. What is here is what the rest of the program asks of it; `assembleMember` builds
 * its parts.
 */
export class Member {
  readonly id: MemberId
  readonly clusterId: ClusterId
  readonly settings: MemberSettings
  readonly hub: WatchHub
  /** Its start, its clock and its end. */
  readonly life: MemberLife
  /** Changes of membership; their outcome is known once they are applied. */
  readonly members: MembershipService
  /** The way to the minor version below. */
  readonly downgrades: DowngradeService
  /** What the network has for this member. */
  readonly inbox: PeerEvents
  readonly #parts: MemberParts
  readonly #ports: Ports

  constructor(options: MemberOptions) {
    this.id = options.id
    this.clusterId = options.clusterId
    this.settings = options.settings
    this.hub = options.hub
    const { clock, leaderCalls, network, node, requestIds, storage, wal } = options
    this.#ports = { clock, leaderCalls, network, node, requestIds, storage, wal }
    this.#parts = assembleMember(options)
    this.life = this.#parts.life
    this.members = this.#parts.members
    this.downgrades = this.#parts.downgrades
    this.inbox = this.#parts.inbox
  }

  // What it is.

  get backend(): Backend {
    return this.#parts.current.state.backend
  }

  get store(): MvccStore {
    return this.#parts.current.state.store
  }

  get state(): ReplicatedState {
    return this.#parts.current.state
  }

  get membership(): Membership {
    return this.#parts.current.state.membership
  }

  get alarms(): Alarms {
    return this.#parts.current.state.alarms
  }

  /** Users and roles of the v3 API; another object after the member took over a snapshot. */
  get auth(): V3AuthState {
    return this.#parts.current.state.auth
  }

  get currentRevision(): Revision {
    return this.store.currentRevision
  }

  get term(): Term {
    return this.#ports.node.term
  }

  /** The leader as this member sees it; 0n = none. */
  get leaderId(): MemberId {
    return this.#parts.leadership.leaderId
  }

  /** When the leader was first seen; monotonic milliseconds, -Infinity before the first one. */
  get leaderElectedMs(): number {
    return this.#parts.leadership.electedMs
  }

  get isLeader(): boolean {
    return this.#parts.leadership.isLeader
  }

  get isLearner(): boolean {
    return this.membership.member(this.id)?.isLearner ?? false
  }

  /** Whether no member is known to run etcd: then the log may ask for what etcd lacks. */
  get isAmongItsOwn(): boolean {
    return this.membership.members().every(({ id }) => !this.#ports.network.isOfEtcd(id))
  }

  /** Whether requests can be served at all: not while a received snapshot is being installed. */
  get isServing(): boolean {
    return !this.#parts.runState.isStopped && !this.isInstallingSnapshot
  }

  /** Whether a snapshot of another member is taking the place of the state. */
  get isInstallingSnapshot(): boolean {
    return this.#parts.exchange.isReplacing
  }

  get isDefragmenting(): boolean {
    return this.#parts.upkeep.isDefragmenting
  }

  get appliedIndex(): LogIndex {
    return this.#parts.loop.appliedIndex
  }

  /** The whole picture; not for hot paths. */
  get raftStatus(): Status {
    return this.#ports.node.status()
  }

  get committedIndex(): LogIndex {
    return this.#ports.node.committed
  }

  get lastIndex(): LogIndex {
    return this.#ports.storage.lastIndex()
  }

  get pendingProposalCount(): number {
    return this.#parts.proposals.count
  }

  /** Whom this member has not heard lately, for the leader that asks. */
  silenceReport(): SilenceReport {
    const { current, deadMembers } = this.#parts
    const { network } = this.#ports
    return deadMembers?.report() ?? connectedReport({ id: this.id, network, current })
  }

  /** Made anew at each look. */
  get counts(): MemberCounts {
    const { deadMembers, intake, lateHeartbeats, leadership, leases, reads, times } = this.#parts
    return {
      slowApplies: times.slowCount,
      slowReads: reads.slowCount,
      readsFailed: reads.failedCount,
      leaderChanges: leadership.changesSeen,
      proposalsFailed: intake.failedCount,
      lateHeartbeats: lateHeartbeats.count,
      expiredLeases: leases.expiredCount,
      deadMembers: deadMembers?.deadCount ?? 0,
      deadMembersRemoved: deadMembers?.removedCount ?? 0,
    }
  }

  /** What the tenants may have, and what they have. */
  get tenants(): readonly TenantFigures[] {
    return this.#parts.tenants.active?.figures ?? []
  }

  /** The header of a response; without a revision for the services that name none. */
  header(at: Revision | undefined): ResponseHeader {
    return {
      clusterId: this.clusterId,
      memberId: this.id,
      revision: at ?? revision(0),
      raftTerm: this.term,
    }
  }

  // Proposals and reads.

  /** Whether the quota leaves room for so many bytes more. */
  hasRoomFor(bytes: number): boolean {
    return leavesRoom(this.backend, this.settings, bytes)
  }

  /** Reports to the whole cluster that this member's quota is used up. */
  raiseNoSpace(): void {
    this.#parts.noSpace.raise()
  }

  /**
   * Proposes one operation; `done` comes once, with what applying it gave or with why it was not
   * (known to be) applied. `caller` is who asked: while authentication is on, they must be allowed
   * it when it is applied. `put` and `place`: see `Intake.propose`.
   */
  propose(
    operation: Operation,
    encoded: Uint8Array,
    done: ProposalDone,
    caller: Caller = NOBODY,
    place?: CallerPlace,
    put?: PutRequest,
  ): void {
    const { intake } = this.#parts
    const tenants = this.#parts.tenants.active
    if (tenants === undefined) intake.propose(operation, encoded, done, caller, place, put)
    else tenants.propose(operation, encoded, done, caller, place, put)
  }

  /** Proposes a request of the v2 API, unless `client` leaves first; its id is set here. */
  proposeV2(operation: V2Operation, done: ProposalDone, client?: WaitingCaller): void {
    this.#parts.intake.proposeV2(operation, done, client)
  }

  /**
   * The cluster-wide name and client URLs of this member, written through the log.
   */
  publish(attributes: string, path: string, done: (outcome: ProposalOutcome) => void): void {
    this.proposeV2(V2Request.create({ Method: 'PUT', Path: path, Val: attributes }), done)
  }

  /** Why the caller may not make a request, as things are here now; undefined = they may. */
  authorise(caller: Caller, asked: GuardedRequest): ErrorCode | undefined {
    return authorise(this.state, caller, asked)
  }

  /** Asks all other members for the versions that they run. */
  askOthers(done: (others: readonly OtherServer[]) => void): void {
    const { leaderCalls, network } = this.#ports
    askOthers({ id: this.id, leaderCalls, network, current: this.#parts.current }, done)
  }

  /** Runs `done` once the state here is at least as new as now anywhere in the cluster. */
  linearize(done: (failure: ErrorCode | undefined) => void, nowMs?: number): void {
    this.#parts.reads.linearize(done, nowMs)
  }

  /** Milliseconds of a clock that never goes back. */
  nowMs(): number {
    return this.#ports.clock.monotonicMs()
  }

  /**
   * A range was answered that came at `startedMs`: counts its time, and logs it when it took too
   * long. The keys are taken from `query`, since the request's own bytes may be gone.
   */
  rangeServed(
    request: RangeOptions,
    query: Readonly<{ key: string; end?: string }>,
    startedMs: number,
    answer: RangeAnswer,
  ): void {
    this.#parts.times.rangeServed(request, query, startedMs, answer)
  }

  /** A range that came at `startedMs` failed, or a transaction without a write was answered. */
  readEnded(
    read: 'range' | 'readonlyTxn',
    isSuccess: boolean,
    startedMs: number,
    request?: TxnRequest,
  ): void {
    this.#parts.times.readEnded(read, isSuccess, startedMs, request)
  }

  // Leases.

  newLeaseId(): LeaseId {
    return leaseId(this.#ports.requestIds.next() & 0x7fff_ffff_ffff_ffffn)
  }

  renewLease(
    id: LeaseId,
    done: (outcome: LeaseAnswer | { kind: 'failed'; code: ErrorCode }) => void,
  ): void {
    this.#parts.leases.renew(id, done)
  }

  leaseIds(): readonly LeaseId[] {
    return this.state.lessor.list()
  }

  leaseTimeToLive(id: LeaseId, withKeys: boolean, done: TimeToLiveDone): void {
    this.#parts.leaseQuestions.timeToLive(id, withKeys, done)
  }

  // Maintenance.

  /** Hands leadership to a voter; `done` once it leads, or with why not. */
  moveLeader(
    target: MemberId,
    done: LeadershipDone,
    withinMs = requestTimeoutMs(this.settings),
  ): void {
    this.#parts.transfer.start(target, withinMs, done)
  }

  /** Runs `done` when everything below the revision is freed on disk. */
  whenCompacted(at: Revision, done: () => void): void {
    this.#parts.compactor.whenFinished(at, () => this.backend.flush(false, () => done()))
  }

  /** Rewrites the store's files without what is dead, while everything goes on. */
  defragment(done: (failure: Error | undefined) => void): void {
    this.#parts.upkeep.defragment(done)
  }

  /** Frees memory that only makes reads, and members that fell behind, quicker. */
  forgetCached(): void {
    this.backend.forgetCached()
    this.#ports.wal.forgetBuffers?.()
    this.#parts.snapshots.forgetLarge(this.appliedIndex)
  }

  /** Times a piece of work for the figures: the result is called when it has ended well. */
  beginWork(work: LongWork): () => void {
    return this.#parts.times.begin(work)
  }

  /** Membership and v2 keys as of the entry that was applied last. */
  snapshot(): Snapshot {
    return this.#parts.snapshots.current(this.appliedIndex)
  }

  /** Writes a snapshot of the log's state now instead of after `snapshotCount` entries. */
  snapshotNow(): void {
    this.#parts.snapshots.maybeSave(this.appliedIndex, true)
  }
}
