import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { type CallMemory, ELEMENT_BYTES } from '../../net/grpc/call-memory.js'

/** Their requests wait in the proposal queue or for a read, which reserve memory themselves. */
const SELF_RESERVING_PATHS = new Set(['/etcdserverpb.KV/Put', '/etcdserverpb.KV/Txn'])
/** The fraction of the budget that one decoded request may take. */
const DECODED_SHARE = 1 / 4
/** A request is decoded, checked and encoded in single steps of a few microseconds per element. */
const ELEMENTS_MAX = 2 ** 14
/** A transaction has comparisons and two lists of operations. */
const TXN_LISTS = 3

/** How client calls use the budget. A transaction within `--max-txn-ops` can always be decoded. */
export function callMemoryOf(
  budget: MemoryBudget,
  txnOpsMax: number,
  elementsMax = ELEMENTS_MAX,
): CallMemory {
  const fitting = Math.floor((budget.bytesMax * DECODED_SHARE) / ELEMENT_BYTES)
  return {
    budget,
    elementsMax: Math.max(TXN_LISTS * txnOpsMax, Math.min(fitting, elementsMax)),
    reservesRequest: ({ path }) => SELF_RESERVING_PATHS.has(path),
  }
}
