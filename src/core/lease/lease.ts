import { NOT_IN_HEAP } from '../../base/collections/indexed-heap.js'
import type { LeaseId } from '../../base/ids.js'
import type { KeyTree } from '../../base/keys/key-tree.js'
import { EMPTY_LIST } from './slot-lists.js'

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
  /** The slots of the attached keys. Most leases have few, which are a list of `SlotLists`. */
  slots: KeyTree | number = EMPTY_LIST
  /** Its index in `LeasedKeys`, while it has keys. */
  keysIndex = 0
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
    return this.slots !== EMPTY_LIST
  }
}
