import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { type CallMemory, ELEMENT_BYTES } from '../../net/grpc/call-memory.js'

/** Their requests wait in the proposal queue or for a read, which reserve memory themselves. */
const SELF_RESERVING_PATHS = new Set(['/etcdserverpb.KV/Put', '/etcdserverpb.KV/Txn'])
/** The fraction of the budget that one decoded request may take. */
const DECODED_SHARE = 1 / 4
/** A request is decoded, checked and encoded in single steps of a few microseconds per element. */
const ELEMENTS_MIN = 2 ** 14
const ELEMENTS_MAX = 2 ** 18
/** A transaction has comparisons and two lists of operations. */
const TXN_LISTS = 3

/**
 * The most list elements that `--max-txn-ops` allows with one level of nesting. The levels share
 * that limit, so the largest transaction gives half to each.
 */
function nestedOnceElements(txnOpsMax: number): number {
  const outer = Math.ceil(txnOpsMax / 2)
  return TXN_LISTS * outer * (1 + 2 * (txnOpsMax - outer))
}

/**
 * How client calls use the budget. A transaction within `--max-txn-ops` can always be decoded if it
 * is not nested. `txnOpsMax` is undefined for a proxy, which does not know the members' limit.
 */
export function callMemoryOf(budget: MemoryBudget, txnOpsMax?: number): CallMemory {
  const fitting = Math.floor((budget.bytesMax * DECODED_SHARE) / ELEMENT_BYTES)
  const wanted =
    txnOpsMax === undefined ? ELEMENTS_MAX : Math.max(ELEMENTS_MIN, nestedOnceElements(txnOpsMax))
  return {
    budget,
    elementsMax: Math.max(TXN_LISTS * (txnOpsMax ?? 0), Math.min(fitting, wanted, ELEMENTS_MAX)),
    reservesRequest: ({ path }) => SELF_RESERVING_PATHS.has(path),
  }
}
