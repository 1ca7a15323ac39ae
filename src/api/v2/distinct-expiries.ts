import { randomInt } from 'node:crypto'
import { needsWholeMilliseconds } from '../../core/v2store/directory-update.js'
import type { V2Store } from '../../core/v2store/store.js'
import type { KeyOperation } from './key-request.js'

/** The largest offset within a millisecond, ns. */
const OFFSET_NS_MAX = 999_999

/**
 * Gives the requests of one millisecond different expiries, as etcd's clock does. In etcd and
 * 2.0.0, nodes with equal expiries expire in another order on a member that has loaded a snapshot.
 * Its events then have other indexes, and for a directory and its descendant, their number differs.
 */
export class DistinctExpiries {
  /** The random start keeps the members' offsets apart. */
  #offsetNs = randomInt(OFFSET_NS_MAX)

  /** The operation with less than 1 ms added to its expiry, if it may be that precise. */
  adjust(operation: KeyOperation, store: V2Store): KeyOperation {
    if (operation.Expiration === 0n || needsWholeMilliseconds(store, operation)) return operation
    this.#offsetNs = (this.#offsetNs % OFFSET_NS_MAX) + 1
    const Expiration = BigInt.asIntN(64, operation.Expiration + BigInt(this.#offsetNs))
    return { ...operation, Expiration }
  }
}
