import { threshold } from '../../../base/fault-injection/buggify.js'
import type { Compare, TxnRequest } from '../../../wire/rpc.js'
import type { StoreState } from '../store-state.js'
import { Comparisons } from './txn-compare.js'

/** A transaction whose comparisons read at most this many rows needs no preparation. */
const UNPREPARED_READS_MAX = 4

/**
 * Evaluates the comparisons of a write transaction before it is applied. Applying is a single
 * step, whereas this can be interrupted if the disk is slow. All comparisons, nested ones too, see
 * the state before the transaction, so the results are the same.
 */
export class PreparedComparisons {
  readonly #state: StoreState
  readonly #prepared = new WeakMap<readonly Compare[], Comparisons>()

  constructor(state: StoreState) {
    this.#state = state
  }

  /** The comparisons at the current revision, as far as `prepare` has evaluated them. */
  of(compares: readonly Compare[]): Comparisons {
    const prepared = this.#prepared.get(compares)
    return prepared?.isCurrent === true ? prepared : new Comparisons(this.#state, compares)
  }

  /** Returns false if it was interrupted: call it again in a later event-loop iteration. */
  prepare(request: TxnRequest): boolean {
    if (readsOf(request) <= threshold('txn/unprepared-reads', UNPREPARED_READS_MAX)) return true
    const allowance = { keys: Number.POSITIVE_INFINITY, bytes: Number.MAX_SAFE_INTEGER }
    const evaluate = ({ compare, success, failure }: TxnRequest): boolean => {
      const comparisons = this.of(compare)
      this.#prepared.set(compare, comparisons)
      const succeeded = comparisons.evaluate(allowance)
      if (succeeded === undefined) return false
      const branch = succeeded ? success : failure
      return branch.every(({ requestTxn }) => requestTxn === undefined || evaluate(requestTxn))
    }
    return evaluate(request)
  }
}

/** Upper bound on the rows that the comparisons read. The key index has all other fields. */
function readsOf({ compare, success, failure }: TxnRequest): number {
  let count = 0
  for (const { target, rangeEnd } of compare) {
    if (target === 'MOD' || target === 'CREATE' || target === 'VERSION') continue
    count += rangeEnd.length === 0 ? 1 : Number.POSITIVE_INFINITY
  }
  for (const { requestTxn } of success) if (requestTxn !== undefined) count += readsOf(requestTxn)
  for (const { requestTxn } of failure) if (requestTxn !== undefined) count += readsOf(requestTxn)
  return count
}
