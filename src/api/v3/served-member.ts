/** What the v3 API needs of the member that it speaks for. Types only; the member has all of it. */

import type { WaitingCaller } from '../../base/caller-gone.js'
import type { ErrorCode } from '../../base/errors.js'
import type { LeaseId, LogIndex, MemberId, Revision, Term } from '../../base/ids.js'
import type { Alarms } from '../../core/apply/alarms.js'
import type { ApplyOutcome } from '../../core/apply/outcome.js'
import type { Caller, GuardedRequest } from '../../core/auth/authorise.js'
import type { V3AuthState } from '../../core/auth/v3-auth-state.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import type { DowngradeInfo, Version } from '../../core/membership/cluster-version.js'
import type { MvccStore } from '../../core/mvcc/mvcc-store.js'
import type { RangeOptions } from '../../core/mvcc/range-order.js'
import type { RangeReply } from '../../core/mvcc/range-request.js'
import type { CallerPlace } from '../../ports/rpc.js'
import type { Backend } from '../../store/backend/backend.js'
import type { Operation } from '../../wire/raft-envelope.js'
import type { PutRequest, ResponseHeader, TxnRequest, WatchRequest } from '../../wire/rpc.js'

type Failed = { readonly kind: 'failed'; readonly code: ErrorCode; readonly message?: string }

/** What applying a proposal gave, or why it is not known to be applied. */
export type ProposalOutcome = ApplyOutcome | Failed

/** What a change of membership came to. */
export type MembershipOutcome = { readonly kind: 'changed' } | Failed
type MembershipDone = (outcome: MembershipOutcome) => void

export type RenewalOutcome = { readonly kind: 'renewed'; readonly ttlSeconds: number } | Failed
export type TimeToLiveOutcome =
  | {
      readonly kind: 'found'
      readonly ttlSeconds: number
      readonly grantedTtlSeconds: number
      /** As latin1 strings. */
      readonly keys: readonly string[]
    }
  | Failed

/** Ends with why it failed. */
type Done = (failure: ErrorCode | undefined) => void

/** The watches of one stream of requests. */
export interface OpenWatches {
  /** 'overflow' when the client sends requests and does not read the answers. */
  onRequest(request: WatchRequest): 'taken' | 'overflow'
  close(): void
}

/**
 * Why a range may not be watched; undefined = it may. Keys are latin1 strings, `end` is as in a
 * request.
 */
type WatchRule = (key: string, end: string) => string | undefined

/** Which keys watches may see: when they begin, and after rights were taken away. */
export interface WatchRights {
  readonly mayWatch: WatchRule
  readonly mayGoOn: WatchRule
}

/** Where their responses go: a call is one. */
export interface WatchResponses {
  sendEncoded(parts: readonly Uint8Array[]): boolean
  readonly queuedBytes: number
  onDrain(listener: () => void): void
}

export interface ServedMember {
  // What it is.
  /** Not while it stops, nor while a received snapshot takes the place of its state. */
  readonly isServing: boolean
  readonly isLearner: boolean
  readonly isLeader: boolean
  /** 0n = there is none. */
  readonly leaderId: MemberId
  readonly term: Term
  readonly committedIndex: LogIndex
  readonly appliedIndex: LogIndex
  readonly currentRevision: Revision
  /** Without a revision for the services that name none. */
  header(at: Revision | undefined): ResponseHeader

  // Who may do what.
  /** Users and roles; another object after the member took over a snapshot. */
  readonly auth: V3AuthState
  /** Why the caller may not make a request, as things are here now; undefined = they may. */
  authorise(caller: Caller, asked: GuardedRequest): ErrorCode | undefined

  // Keys.
  /** For reading; another object after the member took over a snapshot. */
  readonly store: MvccStore
  /**
   * Runs `done` once what is read here is at least as new as now anywhere in the cluster. A caller
   * that has just asked for `nowMs` spares a look at the clock by giving it.
   */
  linearize(done: Done, nowMs?: number): void
  /**
   * Puts one encoded request through the log; `done` comes once, within the request timeout. `put`:
   * what the bytes of a put were decoded to. With a `place` the requests that wait there take turns
   * with those of others, and a request whose caller leaves before it is proposed is dropped.
   */
  propose(
    operation: Operation,
    encoded: Uint8Array,
    done: (outcome: ProposalOutcome) => void,
    caller: Caller,
    place?: CallerPlace,
    put?: PutRequest,
  ): void
  /** Whether the quota leaves room for so many bytes more. */
  hasRoomFor(bytes: number): boolean
  /** Raises the NOSPACE alarm: the quota is used up. */
  raiseNoSpace(): void
  /** Runs `done` when everything below the revision is freed on disk. */
  whenCompacted(at: Revision, done: () => void): void
  /** The clock of `rangeServed`, ms. */
  nowMs(): number
  /** A range that came at `startedMs` was answered. */
  rangeServed(
    request: RangeOptions,
    query: Readonly<{ key: string; end?: string }>,
    startedMs: number,
    answer: Readonly<{
      reply: RangeReply
      revision: number
      /** Where `reply` is without its key-values: how many there were, and their bytes. */
      sent?: Readonly<{ count: number; framedBytes: number }>
    }>,
  ): void
  /** A range that came at `startedMs` failed, or a transaction without a write was answered. */
  readEnded(
    read: 'range' | 'readonlyTxn',
    isSuccess: boolean,
    startedMs: number,
    request?: TxnRequest,
  ): void
  readonly hub: {
    open(options: { readonly sink: WatchResponses } & Partial<WatchRights>): OpenWatches
  }

  // Leases.
  newLeaseId(): LeaseId
  leaseIds(): readonly LeaseId[]
  renewLease(id: LeaseId, done: (outcome: RenewalOutcome) => void): void
  leaseTimeToLive(id: LeaseId, withKeys: boolean, done: (outcome: TimeToLiveOutcome) => void): void

  // The cluster.
  readonly membership: {
    members(): readonly ClusterMember[]
    /** The lowest version of a member; undefined = not known yet. */
    readonly version: Version | undefined
    readonly downgrade: DowngradeInfo
  }
  /** Changes of membership. */
  readonly members: {
    /** A member to be added, with the id that it gets if it is added now. */
    newMember(peerUrls: readonly string[], isLearner: boolean): ClusterMember
    /** Why `add` would fail as things are now; undefined = nothing speaks against it. */
    refusalToAdd(member: ClusterMember): ErrorCode | undefined
    add(member: ClusterMember, done: MembershipDone, client?: WaitingCaller): void
    remove(id: MemberId, done: MembershipDone, client?: WaitingCaller): void
    update(
      id: MemberId,
      peerUrls: readonly string[],
      done: MembershipDone,
      client?: WaitingCaller,
    ): void
    promote(id: MemberId, done: MembershipDone, token?: string, client?: WaitingCaller): void
  }
  moveLeader(target: MemberId, done: Done): void
  /** The way to the minor version below. */
  readonly downgrades: {
    validate(target: string, done: Done): void
    enable(target: string, done: Done, place?: CallerPlace): void
    cancel(done: Done, place?: CallerPlace): void
  }

  // Maintenance.
  readonly settings: {
    /** The size that the store may have; infinite = there is no quota. */
    readonly quotaBytes: number
  }
  readonly alarms: Pick<Alarms, 'list'>
  readonly backend: Pick<Backend, 'sizeBytes' | 'inUseBytes' | 'whole'>
  defragment(done: (failure: Error | undefined) => void): void
  /** Times a piece of work: the result is called when it has ended well. */
  beginWork(work: 'hash' | 'hash-kv' | 'store-snapshot'): () => void
}
