import { NOT_IN_HEAP } from '../../base/collections/indexed-heap.js'
import type { Sequence } from '../../base/collections/sequence.js'
import { type MaySkip, SortedMap } from '../../base/collections/sorted-map.js'
import type { LeaseId } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'

/** The expiry of leases on members other than the leader. */
export const FOREVER = Number.POSITIVE_INFINITY

/**
 * One lease. `id`, `ttl`, `remainingTtl` and the keys derive from the Raft log and are equal on all
 * members. The other fields are the leader's timekeeping. Only the Lessor changes a lease.
 */
export class Lease {
  readonly id: LeaseId
  /** Granted seconds, at least the minimum of the cluster. */
  readonly ttl: number
  /**
   * Seconds that were left at the last checkpoint; 0 = no checkpoint since the last grant or
   * renewal.
   */
  remainingTtl: number
  /** The attached keys. Most leases have none or one, which needs no map. */
  #keys: SortedMap<true> | string | undefined = undefined
  /** Expiry on the monotonic clock, in ms; FOREVER unless this member is the leader. */
  expiryMs = FOREVER
  /** A checkpoint was proposed but not yet applied. The lease may be renewed meanwhile. */
  isCheckpointInFlight = false
  /** Due time in the expiry heap. Never after `expiryMs`, except while a revoke is pending. */
  expiryDueMs = FOREVER
  expiryHeapIndex = NOT_IN_HEAP
  /** When its remaining time is to be checkpointed. */
  checkpointDueMs = FOREVER
  checkpointHeapIndex = NOT_IN_HEAP

  constructor(id: LeaseId, ttl: number, remainingTtl: number) {
    this.id = id
    this.ttl = ttl
    this.remainingTtl = remainingTtl
  }

  get hasKeys(): boolean {
    return this.#keys !== undefined
  }

  /** The keys that are attached now, in ascending order. */
  keySnapshot(): Sequence<string> {
    const keys = this.#keys
    return typeof keys === 'string' ? [keys] : (keys?.keySnapshot() ?? [])
  }

  /** The attached keys; it may omit those that `maySkip` covers. */
  keysOutside(maySkip: MaySkip): Iterable<string> {
    const keys = this.#keys
    return typeof keys === 'string' ? [keys] : (keys?.keysOutside(maySkip) ?? [])
  }

  /** The attached keys in ascending order, in chunks. Keys may be removed meanwhile. */
  keyChunks(): Iterable<readonly string[]> {
    const keys = this.#keys
    return typeof keys === 'string' ? [[keys]] : (keys?.keyChunks() ?? [])
  }

  /** Adds a key that is not attached yet. */
  addKey(key: string): void {
    if (this.#keys === undefined) {
      this.#keys = key
      return
    }
    if (typeof this.#keys === 'string') {
      const only = this.#keys
      this.#keys = new SortedMap()
      this.#keys.set(only, true)
    }
    this.#keys.set(key, true)
  }

  removeKey(key: string): void {
    const keys = this.#keys
    const wasAttached = typeof keys === 'object' ? keys.delete(key) === true : keys === key
    invariant(wasAttached, 'an attached key is among the keys of its lease')
    if (typeof keys !== 'object' || keys.size === 0) this.#keys = undefined
  }
}
