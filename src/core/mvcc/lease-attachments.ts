import type { LeaseId } from '../../base/ids.js'
import type { KeyArena } from '../../base/keys/key-arena.js'

/** The part of the lessor that the MVCC store needs. Slots are those of the key index. */
export interface LeaseAttachments {
  /** Provides the keys of the slots. The store calls this once, before any other method. */
  useKeys(keys: KeyArena): void
  /** The lease that the key is attached to; 0n = none. */
  leaseOf(slot: number): LeaseId
  /** Attaches the key to this lease instead of any other. `key` is the key of `slot`. */
  attach(lease: LeaseId, key: string, slot: number): void
  /** Detaches a key from its lease, if it has one. */
  detach(slot: number): void
}
