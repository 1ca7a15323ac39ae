import type { LeaseId } from '../../base/ids.js'

/** The part of the lessor that the MVCC store needs. Keys are latin1 strings. */
export interface LeaseAttachments {
  /** The lease that the key is attached to; 0n = none. */
  leaseOf(key: string): LeaseId
  attach(lease: LeaseId, key: string): void
  detach(lease: LeaseId, key: string): void
}
