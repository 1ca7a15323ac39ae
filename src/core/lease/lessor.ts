import { LargeMap } from '../../base/collections/large-map.js'
import type { Sequence } from '../../base/collections/sequence.js'
import type { ErrorCode } from '../../base/errors.js'
import { type LeaseId, NO_LEASE } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { KeyArena } from '../../base/keys/key-arena.js'
import type { MaySkip } from '../../base/keys/keys-outside.js'
import type { SlicedWork } from '../../base/scheduling/sliced-work.js'
import type { StoredLease } from '../../wire/mvccpb.js'
import type { LeaseCheckpoint } from '../../wire/rpc.js'
import { Lease } from './lease.js'
import { compareIds, idsByExpiry, LeaseDeadlines } from './lease-deadlines.js'
import { leaseRowValue } from './lease-row.js'
import { LeasedKeys } from './leased-keys.js'
import {
  CHECKPOINT_INTERVAL_MS,
  CHECKPOINTS_PER_BATCH_MAX,
  EXPIRED_PER_PASS_MAX,
  LEASE_TTL_MAX,
} from './limits.js'

interface LessorOptions {
  /** In seconds; shorter TTLs are raised to it. See `minimumLeaseTtl`. */
  readonly minimumTtl: number
  /** Whether the leader writes remaining TTLs to the Raft log. Default false. */
  readonly checkpoints?: boolean
  /** Default CHECKPOINT_INTERVAL_MS. */
  readonly checkpointIntervalMs?: number
}

type GrantOutcome =
  | { readonly kind: 'granted'; readonly ttl: number }
  | { readonly kind: 'refused'; readonly code: ErrorCode }

/**
 * The outcome of a keep-alive:
 * - `renewed`: the lease has its full TTL again. Respond with `ttlOf`.
 * - `renewed-uncheckpoint`: the same, but respond only after a checkpoint with remaining TTL 0 is
 *   applied, so that the next leader does not start from the old remaining TTL.
 * - `awaiting-revoke`: the lease expired and its revoke is in flight. Respond `not-found` once the
 *   revoke is applied, or `not-primary` once this member is demoted, whichever comes first.
 * - `not-found`: respond with TTL 0.
 * - `not-primary`: this member is not the leader. Forward the request.
 */
type RenewOutcome =
  | 'renewed'
  | 'renewed-uncheckpoint'
  | 'awaiting-revoke'
  | 'not-found'
  | 'not-primary'

interface TimeToLive {
  /** Seconds, as granted. */
  readonly grantedTtl: number
  /** Seconds left, truncated. May be negative while a revoke is pending. Infinity on a follower. */
  readonly remaining: number
}

/**
 * All leases and their attached keys. The leases, their TTLs and their keys derive from the Raft
 * log and are equal on all members. Only the leader decides when a lease expires, and then proposes
 * its revoke.
 *
 * A lessor is a follower until `promote`, and then primary until `demote`. On a primary, a lease is
 * either alive or expired and awaiting its revoke; only applying the revoke removes it.
 *
 * Times are monotonic milliseconds, passed in by the caller. Idle leases cost nothing: a renewal
 * only moves the expiry, and the heap is corrected when the old expiry comes up.
 */
export class Lessor {
  readonly #minimumTtl: number
  readonly #leases = new LargeMap<LeaseId, Lease>()
  #keys = new LeasedKeys(new KeyArena())
  readonly #deadlines: LeaseDeadlines
  #isPrimary = false
  #grantedCount = 0
  #revokedCount = 0
  #renewedCount = 0

  constructor(options: LessorOptions) {
    invariant(options.minimumTtl > 0, 'a lease lives at least a second')
    this.#minimumTtl = options.minimumTtl
    this.#deadlines = new LeaseDeadlines({
      checkpoints: options.checkpoints ?? false,
      checkpointIntervalMs: options.checkpointIntervalMs ?? CHECKPOINT_INTERVAL_MS,
    })
  }

  /** Number of leases. */
  get size(): number {
    return this.#leases.size
  }

  /** Number of keys attached to a lease. */
  get attachedKeyCount(): number {
    return this.#keys.size
  }

  /** Whether this member decides when leases expire. */
  get isPrimary(): boolean {
    return this.#isPrimary
  }

  /** Since the start of the process, for metrics. */
  get grantedCount(): number {
    return this.#grantedCount
  }

  /** Since the start of the process, for metrics. */
  get revokedCount(): number {
    return this.#revokedCount
  }

  /** Since the start of the process, for metrics. */
  get renewedCount(): number {
    return this.#renewedCount
  }

  has(id: LeaseId): boolean {
    return this.#leases.has(id)
  }

  /** Granted seconds; undefined when there is no such lease. */
  ttlOf(id: LeaseId): number | undefined {
    return this.#leases.get(id)?.ttl
  }

  /**
   * Applies a grant. Errors: LEASE_NOT_FOUND for id 0 (the proposer picks one), LEASE_EXISTS,
   * LEASE_TTL_TOO_LARGE.
   */
  grant(id: LeaseId, ttl: number, nowMs: number): GrantOutcome {
    if (id === NO_LEASE) return { kind: 'refused', code: 'LEASE_NOT_FOUND' }
    if (ttl > LEASE_TTL_MAX) return { kind: 'refused', code: 'LEASE_TTL_TOO_LARGE' }
    if (this.#leases.has(id)) return { kind: 'refused', code: 'LEASE_EXISTS' }
    const lease = new Lease(id, Math.max(ttl, this.#minimumTtl), 0)
    this.#leases.set(id, lease)
    this.#grantedCount++
    if (this.#isPrimary) {
      this.#deadlines.start(lease, nowMs)
      this.#deadlines.scheduleCheckpoint(lease, nowMs)
    }
    return { kind: 'granted', ttl: lease.ttl }
  }

  /**
   * Applies a revoke: removes the lease and detaches its remaining keys. Before calling this,
   * delete its keys in ascending order, in one transaction. Returns false if there is no such
   * lease.
   */
  revoke(id: LeaseId): boolean {
    const lease = this.#leases.get(id)
    if (lease === undefined) return false
    for (const slots of this.#keys.slotChunksOf(lease)) for (const slot of slots) this.detach(slot)
    this.#leases.delete(id)
    this.#deadlines.remove(lease)
    this.#revokedCount++
    return true
  }

  /**
   * Restarts the lease's full TTL. Cost: O(1) without allocation; O(log n) right after a promotion.
   */
  renew(id: LeaseId, nowMs: number): RenewOutcome {
    if (!this.#isPrimary) return 'not-primary'
    const lease = this.#leases.get(id)
    if (lease === undefined) return 'not-found'
    if (lease.expiryMs <= nowMs) return 'awaiting-revoke'
    this.#deadlines.renew(lease, nowMs)
    this.#renewedCount++
    return lease.remainingTtl > 0 || lease.isCheckpointInFlight ? 'renewed-uncheckpoint' : 'renewed'
  }

  /**
   * Applies a checkpoint of the remaining TTL in seconds; 0 = full. False if there is no such
   * lease.
   */
  checkpoint(id: LeaseId, remainingTtl: number, nowMs: number): boolean {
    const lease = this.#leases.get(id)
    if (lease === undefined) return false
    lease.remainingTtl = Math.max(remainingTtl, 0)
    lease.isCheckpointInFlight = false
    if (this.#isPrimary) this.#deadlines.scheduleCheckpoint(lease, nowMs)
    return true
  }

  /** Provides the keys of the slots that the other methods take, before any key is attached. */
  useKeys(keys: KeyArena): void {
    invariant(this.#keys.size === 0, 'attached keys stay in their arena')
    this.#keys = new LeasedKeys(keys)
  }

  /** The lease that a key is attached to; 0n = none. */
  leaseOf(slot: number): LeaseId {
    return this.#keys.leaseOf(slot)?.id ?? NO_LEASE
  }

  /**
   * Attaches the key to this lease instead of any other. Ignored if there is no such lease: stored
   * rows may refer to leases that were revoked since, and a put with an unknown lease fails
   * earlier.
   */
  attach(id: LeaseId, key: string, slot: number): void {
    const lease = this.#leases.get(id)
    if (lease !== undefined) this.#keys.attach(lease, key, slot)
  }

  /** Detaches a key from its lease, if it has one. */
  detach(slot: number): void {
    this.#keys.detach(slot)
  }

  hasKeys(id: LeaseId): boolean {
    return this.#leases.get(id)?.hasKeys === true
  }

  /** The keys that the lease has now, in ascending order; none if there is no such lease. */
  keysOf(id: LeaseId): Sequence<string> {
    const lease = this.#leases.get(id)
    return lease === undefined ? [] : this.#keys.snapshotOf(lease)
  }

  /** The slots of the same keys, in chunks. They may be detached meanwhile. */
  slotChunksOf(id: LeaseId): Iterable<Uint32Array> {
    const lease = this.#leases.get(id)
    return lease === undefined ? [] : this.#keys.slotChunksOf(lease)
  }

  /** The same keys; it may omit those that `maySkip` covers. */
  keysOutside(id: LeaseId, maySkip: MaySkip): Iterable<string> {
    const lease = this.#leases.get(id)
    return lease === undefined ? [] : this.#keys.keysOutside(lease, maySkip)
  }

  /** undefined when there is no such lease. */
  timeToLive(id: LeaseId, nowMs: number): TimeToLive | undefined {
    const lease = this.#leases.get(id)
    if (lease === undefined) return undefined
    const remaining = Math.trunc((lease.expiryMs - nowMs) / 1_000)
    return { grantedTtl: lease.ttl, remaining: remaining === 0 ? 0 : remaining }
  }

  /** The keys of all leases, without those that `maySkip` covers. */
  attachedKeys(maySkip: MaySkip): Iterable<string> {
    return this.#keys.allKeysOutside(maySkip)
  }

  /** The leases that exist now, ordered by expiry and then by id (on a follower, only by id). */
  list(): SlicedWork<LeaseId[]> {
    return idsByExpiry(this.#leases.valueArray())
  }

  /**
   * Makes this lessor primary. Every lease gets the remaining TTL of its last checkpoint, or its
   * full TTL, plus `extendMs` (an election timeout), because the time elapsed under the old leader
   * is unknown.
   */
  promote(extendMs: number, nowMs: number): void {
    this.#isPrimary = true
    this.#deadlines.begin(this.#leases.values(), { extendMs, nowMs })
  }

  /** Makes this lessor a follower, on which nothing expires. */
  demote(): void {
    this.#isPrimary = false
    this.#deadlines.end(this.#leases.values())
  }

  /**
   * Up to `max` expired leases whose revoke should be proposed, earliest first. A lease that still
   * exists after REVOKE_RETRY_MS is returned again. Empty on a follower.
   */
  expired(nowMs: number, max = EXPIRED_PER_PASS_MAX): LeaseId[] {
    return this.#deadlines.expired(nowMs, max)
  }

  /**
   * Up to `max` checkpoints to propose in one entry. Call again while it returns `max` of them.
   * Empty on a follower, and if checkpoints are disabled.
   */
  dueCheckpoints(nowMs: number, max = CHECKPOINTS_PER_BATCH_MAX): LeaseCheckpoint[] {
    return this.#deadlines.dueCheckpoints(nowMs, max)
  }

  /** Releases the memory of a lessor that is being replaced, and demotes the lessor. */
  discard(): void {
    this.demote()
    this.#leases.clear()
    this.#keys = new LeasedKeys(new KeyArena())
  }

  /** Adds a lease of bucket `lease`, before any promotion. The MVCC store attaches its keys. */
  restore(row: StoredLease): void {
    const ttl = Math.max(row.TTL, this.#minimumTtl)
    this.#leases.set(row.ID, new Lease(row.ID, ttl, row.RemainingTTL))
  }

  /** The lease's value in bucket `lease`; undefined if there is no such lease. */
  rowOf(id: LeaseId): Uint8Array | undefined {
    const lease = this.#leases.get(id)
    return lease === undefined ? undefined : leaseRowValue(lease)
  }

  /** Every lease as bucket `lease` holds it, in the order of the ids. Cost: n log n. */
  rows(): StoredLease[] {
    const rows: StoredLease[] = []
    for (const lease of this.#leases.values()) {
      rows.push({ ID: lease.id, TTL: lease.ttl, RemainingTTL: lease.remainingTtl })
    }
    return rows.sort((a, b) => compareIds(a.ID, b.ID))
  }
}
