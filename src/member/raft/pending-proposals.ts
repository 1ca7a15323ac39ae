import type { ErrorCode } from '../../base/errors.js'
import { threshold } from '../../base/fault-injection/buggify.js'
import type { RequestId } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { ApplyOutcome } from '../../core/apply/outcome.js'
import type { CallOrigin } from '../../ports/rpc.js'
import { type Operation, peekV2RequestId, type V3Request } from '../../wire/raft-envelope.js'
import type { V2Operation } from '../../wire/v2-request.js'

/** The result of applying a proposal, or why it is not known to have been applied. */
export type ProposalOutcome = ApplyOutcome

/** The outcome of a write that was never proposed because its caller had left. */
export const CANCELLED: ProposalOutcome = { kind: 'failed', code: 'CANCELED' }

/** A proposal whose entry has not been applied here yet. */
export interface Proposal {
  readonly id: RequestId
  /** The payload of the Raft log entry. */
  readonly data: Uint8Array
  /** Undefined for v2 requests and membership changes. */
  readonly operation?: Operation | undefined
  /** The decoded form of `data` for a v2 request, if known. */
  readonly v2?: V2Operation | undefined
  /** The decoded form of `data` for a v3 request, if known. */
  readonly v3?: V3Request | undefined
  /** The origin of the request, for fair queuing; undefined for the cluster's internal work. */
  readonly origin?: CallOrigin | undefined
  /** The call that waits for it. Once its caller has left, it is not given to Raft. */
  readonly client?: Partial<CallOrigin> | undefined
  /** The authenticated user; '' or undefined if there is none. */
  readonly username?: string | undefined
  /** Decided by the leader itself; must not be submitted after it has lost leadership. */
  readonly isLeaderDecision?: boolean
  /** A range deletion that `SerialDeletions` holds back while another is in flight. */
  readonly isSerialized?: boolean
  readonly startedMs: number
  readonly deadlineMs: number
  readonly done: (outcome: ProposalOutcome) => void
  /** Its share of the memory budget; undefined for membership changes. */
  reservedBytes?: number | undefined
  /** Its position in the `InflightWindow`, once Raft has accepted it. */
  offset?: number | undefined
}

/** `nowMs` is the current time, if the caller has already read the clock. */
type OnEnded = (proposal: Proposal, outcome: ProposalOutcome, nowMs: number | undefined) => void

/** Initial number of buckets; a power of two, doubled when the load factor would exceed 1. */
const BUCKETS_MIN = 128

/** A proposal's slot in its hash bucket and in the list that is ordered by age. */
class Slot {
  readonly proposal: Proposal
  readonly hash: number
  nextInBucket: Slot | undefined
  older: Slot | undefined
  newer: Slot | undefined

  constructor(proposal: Proposal, hash: number) {
    this.proposal = proposal
    this.hash = hash
  }
}

/** A member's request ids are consecutive, so their low bits are a good hash. */
const hashOf = (id: RequestId): number => Number(BigInt.asUintN(32, id))

/**
 * Proposals that wait to be applied, oldest first. All have the same timeout, so the oldest expires
 * first and the expiry check is constant-time. The memory budget limits their number.
 *
 * This is a custom hash table because a Map with high churn reallocates its table often. Discarded
 * tables in V8's old generation keep their entries and each other alive, so under load nearly every
 * proposal, with all that it references, would survive two garbage collections instead of none.
 */
export class PendingProposals {
  #buckets: (Slot | undefined)[] = new Array<Slot | undefined>(
    threshold('member/proposal-buckets', BUCKETS_MIN),
  ).fill(undefined)
  #oldest: Slot | undefined
  #newest: Slot | undefined
  #count = 0
  readonly #onEnded: OnEnded

  /** `onEnded` is called for each completed proposal, before the proposal's own callback. */
  constructor(onEnded: OnEnded = () => undefined) {
    this.#onEnded = onEnded
  }

  get count(): number {
    return this.#count
  }

  add(proposal: Proposal): void {
    const hash = hashOf(proposal.id)
    invariant(this.#find(proposal.id, hash) === undefined, 'request ids must be unique')
    if (this.#count === this.#buckets.length) this.#grow()
    const slot = new Slot(proposal, hash)
    this.#put(slot)
    slot.older = this.#newest
    if (this.#newest === undefined) this.#oldest = slot
    else this.#newest.newer = slot
    this.#newest = slot
    this.#count++
  }

  get(id: RequestId): Proposal | undefined {
    return this.#find(id, hashOf(id))?.proposal
  }

  /** Whether the proposal is pending. Entries apply in order, so the oldest is tried first. */
  has(id: RequestId): boolean {
    const oldest = this.#oldest
    return oldest !== undefined && (oldest.proposal.id === id || this.get(id) !== undefined)
  }

  /**
   * The proposal that owns this very payload object, if it was proposed here; it may carry the
   * decoded request. Entries are applied in proposal order, so it is nearly always the oldest.
   */
  ofPayload(data: Uint8Array): Proposal | undefined {
    const oldest = this.#oldest?.proposal
    if (oldest === undefined || oldest.data === data) return oldest
    const id = peekV2RequestId(data)
    const proposal = id === undefined ? undefined : this.get(id)
    return proposal?.data === data ? proposal : undefined
  }

  /** Completes the proposal with this id, if it is still pending. */
  settle(id: RequestId, outcome: ProposalOutcome, nowMs?: number): void {
    const oldest = this.#oldest
    const slot = oldest?.proposal.id === id ? oldest : this.#find(id, hashOf(id))
    if (slot === undefined) return
    this.#remove(slot)
    this.#onEnded(slot.proposal, outcome, nowMs)
    slot.proposal.done(outcome)
  }

  /** Fails the proposals that are past their deadline, with the error that `codeOf` returns. */
  expire(nowMs: number, codeOf: (proposal: Proposal) => ErrorCode): void {
    for (let slot = this.#oldest; slot !== undefined; slot = this.#oldest) {
      const { proposal } = slot
      if (proposal.deadlineMs > nowMs) return
      // A membership change has no offset even after Raft has accepted it.
      const isUnsubmitted = proposal.operation !== undefined && proposal.offset === undefined
      const failed = { kind: 'failed', code: codeOf(proposal) } as const
      this.settle(proposal.id, isUnsubmitted ? { ...failed, isUnsubmitted } : failed)
    }
  }

  failAll(code: ErrorCode): void {
    const ids: RequestId[] = []
    for (let at = this.#oldest; at !== undefined; at = at.newer) ids.push(at.proposal.id)
    for (const id of ids) this.settle(id, { kind: 'failed', code })
  }

  #find(id: RequestId, hash: number): Slot | undefined {
    let slot = this.#buckets[hash & (this.#buckets.length - 1)]
    while (slot !== undefined && slot.proposal.id !== id) slot = slot.nextInBucket
    return slot
  }

  #put(slot: Slot): void {
    const bucket = slot.hash & (this.#buckets.length - 1)
    slot.nextInBucket = this.#buckets[bucket]
    this.#buckets[bucket] = slot
  }

  /**
   * Unlinks a slot and clears its links, so that a slot in the old generation retains no others.
   */
  #remove(slot: Slot): void {
    const bucket = slot.hash & (this.#buckets.length - 1)
    const first = this.#buckets[bucket]
    if (first === slot) this.#buckets[bucket] = slot.nextInBucket
    else {
      let before = first
      while (before !== undefined && before.nextInBucket !== slot) before = before.nextInBucket
      invariant(before !== undefined, 'a proposal is in its bucket')
      before.nextInBucket = slot.nextInBucket
    }
    if (slot.older === undefined) this.#oldest = slot.newer
    else slot.older.newer = slot.newer
    if (slot.newer === undefined) this.#newest = slot.older
    else slot.newer.older = slot.older
    slot.nextInBucket = undefined
    slot.older = undefined
    slot.newer = undefined
    this.#count--
  }

  #grow(): void {
    this.#buckets = new Array<Slot | undefined>(this.#buckets.length * 2).fill(undefined)
    for (let at = this.#oldest; at !== undefined; at = at.newer) this.#put(at)
  }
}
