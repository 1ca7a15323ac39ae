import type { LeaseId } from '../../base/ids.js'

/** The part of the lessor that the MVCC store needs. Keys are latin1 strings. */
export interface LeaseAttachments {
  /** The lease that the key is attached to; 0n = none. */
  leaseOf(key: string): LeaseId
  /** Attaches the key to this lease instead of any other. */
  attach(lease: LeaseId, key: string): void
  /** Detaches keys from their leases, if they have any. */
  detach(keys: readonly string[]): void
}
