import { type HeapAccess, IndexedHeap } from '../../base/collections/indexed-heap.js'
import type { LeaseId } from '../../base/ids.js'
import { sortInSlices } from '../../base/scheduling/sliced-sort.js'
import { forEachInSlices, type SlicedWork } from '../../base/scheduling/sliced-work.js'
import type { LeaseCheckpoint } from '../../wire/rpc.js'
import { FOREVER, type Lease } from './lease.js'
import {
  LEASE_TTL_MAX,
  PILE_UP_LEASES,
  REVOKE_RETRY_MS,
  SPREAD_LEASES_PER_SECOND,
} from './limits.js'

const byExpiry: HeapAccess<Lease> = {
  isSooner: (one, other) => one.expiryDueMs < other.expiryDueMs,
  heapIndex: (lease) => lease.expiryHeapIndex,
  setHeapIndex: (lease, heapIndex) => {
    lease.expiryHeapIndex = heapIndex
  },
}
const byCheckpoint: HeapAccess<Lease> = {
  isSooner: (one, other) => one.checkpointDueMs < other.checkpointDueMs,
  heapIndex: (lease) => lease.checkpointHeapIndex,
  setHeapIndex: (lease, heapIndex) => {
    lease.checkpointHeapIndex = heapIndex
  },
}

/**
 * The leases' expiry and checkpoint times. Only the leader tracks them; other members have none.
 */
export class LeaseDeadlines {
  readonly #checkpoints: boolean
  readonly #checkpointIntervalMs: number
  readonly #expiries = new IndexedHeap<Lease>(byExpiry)
  readonly #checkpointTimes = new IndexedHeap<Lease>(byCheckpoint)
  /** Until this time, the previous leader may still confirm renewals. */
  #overlapEndMs = Number.NEGATIVE_INFINITY

  constructor(options: Readonly<{ checkpoints: boolean; checkpointIntervalMs: number }>) {
    this.#checkpoints = options.checkpoints
    this.#checkpointIntervalMs = options.checkpointIntervalMs
  }

  /**
   * Resets all deadlines: each lease gets its remaining TTL plus `extendMs`. If there are many
   * leases, expiries are postponed just enough that no more leases expire in one second than can be
   * revoked. The cost is linear in the number of leases, because they enter the heaps in order.
   */
  begin(leases: Iterable<Lease>, options: Readonly<{ extendMs: number; nowMs: number }>): void {
    const { extendMs, nowMs } = options
    this.#overlapEndMs = nowMs + extendMs
    this.#expiries.clear()
    this.#checkpointTimes.clear()
    const sorted = sortByRemainingTtl(leases)
    const spreads = sorted.length > PILE_UP_LEASES
    for (const [at, lease] of sorted.entries()) {
      const ahead =
        spreads && at >= SPREAD_LEASES_PER_SECOND && sorted[at - SPREAD_LEASES_PER_SECOND]
      const ownMs = nowMs + extendMs + remainingTtlOf(lease) * 1_000
      lease.expiryMs = ahead ? Math.max(ownMs, ahead.expiryMs + 1_000) : ownMs
      lease.expiryDueMs = lease.expiryMs
      lease.isCheckpointInFlight = false
      this.#expiries.put(lease)
      this.scheduleCheckpoint(lease, nowMs)
    }
  }

  /** Clears all deadlines, so that no lease expires on this member. */
  end(leases: Iterable<Lease>): void {
    this.#expiries.clear()
    this.#checkpointTimes.clear()
    for (const lease of leases) {
      lease.expiryMs = FOREVER
      lease.expiryDueMs = FOREVER
      lease.checkpointDueMs = FOREVER
      lease.isCheckpointInFlight = false
    }
  }

  /** Starts the TTL of a new lease. */
  start(lease: Lease, nowMs: number): void {
    this.#setExpiry(lease, nowMs + lease.ttl * 1_000)
  }

  /**
   * Restarts the lease's full TTL. The lease keeps the extension from `begin`, which covers a later
   * renewal by the previous leader, but not the delay from `spread`.
   */
  renew(lease: Lease, nowMs: number): void {
    const ttlMs = lease.ttl * 1_000
    const extendedMs = Math.min(lease.expiryMs, this.#overlapEndMs + ttlMs)
    this.#setExpiry(lease, Math.max(nowMs + ttlMs, extendedMs))
  }

  /** Cost: O(1) if this postpones the expiry, otherwise O(log n). */
  #setExpiry(lease: Lease, expiryMs: number): void {
    lease.expiryMs = expiryMs
    // Update the heap only if its due time is too late. `expired` detects postponed expiries.
    if (lease.expiryHeapIndex >= 0 && lease.expiryDueMs <= lease.expiryMs) return
    lease.expiryDueMs = lease.expiryMs
    this.#expiries.put(lease)
  }

  /** Schedules the next checkpoint one interval ahead, if the lease has more than that left. */
  scheduleCheckpoint(lease: Lease, nowMs: number): void {
    if (!this.#checkpoints) return
    if (remainingTtlOf(lease) * 1_000 <= this.#checkpointIntervalMs) return
    lease.checkpointDueMs = nowMs + this.#checkpointIntervalMs
    this.#checkpointTimes.put(lease)
  }

  remove(lease: Lease): void {
    this.#expiries.maybeRemove(lease)
    this.#checkpointTimes.maybeRemove(lease)
  }

  /** Expired leases to revoke; see `Lessor.expired`. */
  expired(nowMs: number, max: number): LeaseId[] {
    const expired: LeaseId[] = []
    while (expired.length < max) {
      const lease = this.#expiries.soonest
      if (lease === undefined || lease.expiryDueMs > nowMs) break
      if (lease.expiryMs > nowMs) {
        lease.expiryDueMs = lease.expiryMs
      } else {
        expired.push(lease.id)
        lease.expiryDueMs = nowMs + REVOKE_RETRY_MS
      }
      this.#expiries.put(lease)
    }
    return expired
  }

  /** Checkpoints to propose; see `Lessor.dueCheckpoints`. */
  dueCheckpoints(nowMs: number, max: number): LeaseCheckpoint[] {
    const due: LeaseCheckpoint[] = []
    while (due.length < max) {
      const lease = this.#checkpointTimes.soonest
      if (lease === undefined || lease.checkpointDueMs > nowMs) break
      this.#checkpointTimes.maybeRemove(lease)
      if (lease.expiryMs <= nowMs) continue
      const remainingTtl = Math.ceil((lease.expiryMs - nowMs) / 1_000)
      if (remainingTtl >= lease.ttl) {
        this.scheduleCheckpoint(lease, nowMs)
        continue
      }
      lease.isCheckpointInFlight = true
      due.push({ ID: lease.id, remaining_TTL: remainingTtl })
    }
    return due
  }
}

/** The ids ordered by expiry, then by id. The leases may be renewed between the slices. */
export function* idsByExpiry(leases: readonly Lease[]): SlicedWork<LeaseId[]> {
  const expiries = new Float64Array(leases.length)
  const order = new Uint32Array(leases.length)
  yield* forEachInSlices(leases, ({ expiryMs }, at) => {
    expiries[at] = expiryMs
    order[at] = at
  })
  const idAt = (at: number): LeaseId => (leases[at] as Lease).id
  yield* sortInSlices(order, (a, b) => {
    if (expiries[a] === expiries[b]) return compareIds(idAt(a), idAt(b))
    return (expiries[a] as number) < (expiries[b] as number) ? -1 : 1
  })
  const ids: LeaseId[] = []
  yield* forEachInSlices(order, (at) => ids.push(idAt(at)))
  return ids
}

/** Signed comparison of two distinct ids. */
export function compareIds(a: LeaseId, b: LeaseId): number {
  return a < b ? -1 : 1
}

/** A stable sort that compares only the distinct TTLs, which are few. */
function sortByRemainingTtl(leases: Iterable<Lease>): Lease[] {
  const byTtl = new Map<number, Lease[]>()
  for (const lease of leases) {
    const ttl = remainingTtlOf(lease)
    const same = byTtl.get(ttl)
    if (same === undefined) byTtl.set(ttl, [lease])
    else same.push(lease)
  }
  const sorted: Lease[] = []
  for (const ttl of Float64Array.from(byTtl.keys()).sort()) {
    for (const lease of byTtl.get(ttl) ?? []) sorted.push(lease)
  }
  return sorted
}

/** The remaining TTL that a new leader must honour, in seconds. */
function remainingTtlOf(lease: Lease): number {
  return lease.remainingTtl > 0 ? Math.min(lease.remainingTtl, LEASE_TTL_MAX) : lease.ttl
}
