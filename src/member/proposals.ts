import type { ErrorCode } from '../base/errors.js'
import type { RequestId } from '../base/ids.js'
import { invariant } from '../base/invariant.js'
import type { ApplyOutcome } from '../core/apply/outcome.js'
import type { CallerPlace } from '../ports/rpc.js'
import { type Operation, peekV2RequestId, type V3Request } from '../wire/raft-envelope.js'
import type { V2Operation } from '../wire/v2-request.js'

/** What a proposal came to: what applying it gave, or why it was never (known to be) applied. */
export type ProposalOutcome = ApplyOutcome

/** The outcome of a write that was never proposed because its caller had left. */
export const CANCELLED: ProposalOutcome = { kind: 'failed', code: 'CANCELED' }

/** A proposal whose entry has not been applied here yet. */
export interface Proposal {
  readonly id: RequestId
  /** The entry's payload; kept until raft took it. */
  readonly data: Uint8Array
  /** What it asks for; undefined for the v2 API and for changes of membership. */
  readonly operation?: Operation | undefined
  /** What `data` decodes to, when it is of the v2 API and that is known. */
  readonly v2?: V2Operation | undefined
  /** The same of the v3 API. */
  readonly v3?: V3Request | undefined
  /**
   * Where it came from, for the time when requests have to take turns; undefined = it is the
   * cluster's own work.
   */
  readonly place?: CallerPlace | undefined
  /** The call that waits for it. Once its caller has left, it is not given to Raft. */
  readonly client?: Partial<CallerPlace> | undefined
  /** Who asked; '' or undefined = that is not known. */
  readonly username?: string | undefined
  /** Decided by a leader: not to be given to raft any more once it leads no more. */
  readonly isOfLeadership?: boolean
  readonly startedMs: number
  readonly deadlineMs: number
  readonly done: (outcome: ProposalOutcome) => void
}

/** Proposals up to this size, bytes, are small: they do not wait behind large ones. */
export const SMALL_PROPOSAL_BYTES_MAX = 16 * 1024

/** `nowMs` is the present time where it is known. */
type OnEnded = (proposal: Proposal, outcome: ProposalOutcome, nowMs: number | undefined) => void

/** Buckets at first; a power of two, doubled whenever there is more than one proposal for each. */
const BUCKETS_MIN = 128

/** One proposal's place: in the bucket of its id, and between those that came before and after. */
class Place {
  readonly proposal: Proposal
  readonly hash: number
  nextInBucket: Place | undefined
  older: Place | undefined
  newer: Place | undefined

  constructor(proposal: Proposal, hash: number) {
    this.proposal = proposal
    this.hash = hash
  }
}

/** Ids of one member count on by one: their lowest bits are as good as any hash. */
const hashOf = (id: RequestId): number => Number(BigInt.asUintN(32, id))

/**
 * Proposals that wait to be applied, oldest first. All wait equally long, so the oldest is always
 * the first to time out and looking for late ones costs nothing while there are none. How many
 * there are, the member bounds (PROPOSALS_MAX).
 *
 * No Map: one whose entries come and go gets a new table every few of them, and the old ones, which
 * the collector has long counted as old, go on to keep what they held, and each other. Under load
 * nearly every proposal then outlived two collections instead of none, with all that hangs on it.
 */
export class Proposals {
  #buckets: (Place | undefined)[] = new Array<Place | undefined>(BUCKETS_MIN).fill(undefined)
  #oldest: Place | undefined
  #newest: Place | undefined
  #count = 0
  #bytes = 0
  /** Bytes of those that are not small. Written here alone. */
  largeBytes = 0
  readonly #onEnded: OnEnded

  /** `onEnded` is called for each proposal that leaves, before its own callback. */
  constructor(onEnded: OnEnded = () => undefined) {
    this.#onEnded = onEnded
  }

  get count(): number {
    return this.#count
  }

  /** Bytes of their payloads. */
  get bytes(): number {
    return this.#bytes
  }

  add(proposal: Proposal): void {
    const hash = hashOf(proposal.id)
    invariant(this.#find(proposal.id, hash) === undefined, 'request ids must be unique')
    if (this.#count === this.#buckets.length) this.#grow()
    const place = new Place(proposal, hash)
    this.#put(place)
    place.older = this.#newest
    if (this.#newest === undefined) this.#oldest = place
    else this.#newest.newer = place
    this.#newest = place
    this.#count++
    const { length } = proposal.data
    this.#bytes += length
    if (length > SMALL_PROPOSAL_BYTES_MAX) this.largeBytes += length
  }

  get(id: RequestId): Proposal | undefined {
    return this.#find(id, hashOf(id))?.proposal
  }

  /**
   * The proposal of a committed payload, if this very payload was proposed here: what it decodes to
   * may be known then. Entries are applied in the order they were proposed: nearly always it is the
   * oldest.
   */
  ofPayload(data: Uint8Array): Proposal | undefined {
    const oldest = this.#oldest?.proposal
    if (oldest === undefined || oldest.data === data) return oldest
    const id = peekV2RequestId(data)
    const proposal = id === undefined ? undefined : this.get(id)
    return proposal?.data === data ? proposal : undefined
  }

  /** Hands the outcome to the proposal with this id, if it still waits. */
  settle(id: RequestId, outcome: ProposalOutcome, nowMs?: number): void {
    const oldest = this.#oldest
    const place = oldest?.proposal.id === id ? oldest : this.#find(id, hashOf(id))
    if (place === undefined) return
    this.#remove(place)
    this.#onEnded(place.proposal, outcome, nowMs)
    place.proposal.done(outcome)
  }

  /** Fails what is past its deadline; `codeOf` says why. */
  expire(nowMs: number, codeOf: (proposal: Proposal) => ErrorCode): void {
    for (let place = this.#oldest; place !== undefined; place = this.#oldest) {
      const { proposal } = place
      if (proposal.deadlineMs > nowMs) return
      this.settle(proposal.id, { kind: 'failed', code: codeOf(proposal) })
    }
  }

  failAll(code: ErrorCode): void {
    const ids: RequestId[] = []
    for (let at = this.#oldest; at !== undefined; at = at.newer) ids.push(at.proposal.id)
    for (const id of ids) this.settle(id, { kind: 'failed', code })
  }

  #find(id: RequestId, hash: number): Place | undefined {
    let place = this.#buckets[hash & (this.#buckets.length - 1)]
    while (place !== undefined && place.proposal.id !== id) place = place.nextInBucket
    return place
  }

  #put(place: Place): void {
    const bucket = place.hash & (this.#buckets.length - 1)
    place.nextInBucket = this.#buckets[bucket]
    this.#buckets[bucket] = place
  }

  /** Takes a place out. It points at none of the others afterwards: an old one would keep them. */
  #remove(place: Place): void {
    const bucket = place.hash & (this.#buckets.length - 1)
    const first = this.#buckets[bucket]
    if (first === place) this.#buckets[bucket] = place.nextInBucket
    else {
      let before = first
      while (before !== undefined && before.nextInBucket !== place) before = before.nextInBucket
      invariant(before !== undefined, 'a proposal is in its bucket')
      before.nextInBucket = place.nextInBucket
    }
    if (place.older === undefined) this.#oldest = place.newer
    else place.older.newer = place.newer
    if (place.newer === undefined) this.#newest = place.older
    else place.newer.older = place.older
    place.nextInBucket = undefined
    place.older = undefined
    place.newer = undefined
    this.#count--
    const { length } = place.proposal.data
    this.#bytes -= length
    if (length > SMALL_PROPOSAL_BYTES_MAX) this.largeBytes -= length
  }

  #grow(): void {
    this.#buckets = new Array<Place | undefined>(this.#buckets.length * 2).fill(undefined)
    for (let at = this.#oldest; at !== undefined; at = at.newer) this.#put(at)
  }
}
