/** Checks a transaction with thousands of operations in steps, before it is proposed. */
import type { ErrorCode } from '../../../base/errors.js'
import type { SlicedWork } from '../../../base/scheduling/sliced-work.js'
import { checkTxnInSlices } from '../../../core/mvcc/txn/txn-checks.js'
import type { UnaryCall } from '../../../ports/rpc.js'
import { TxnRequest } from '../../../wire/rpc.js'
import type { ServiceContext } from '../method.js'

/** Checking this many operations takes a few milliseconds. */
const WHOLE_OPERATIONS_MAX = 2048

/** Whether a transaction should be checked in steps. Cost: at most that many operations. */
export const isLargeTxn = (request: TxnRequest): boolean =>
  operationsLeft(request, WHOLE_OPERATIONS_MAX) < 0

function operationsLeft({ success, failure }: TxnRequest, allowed: number): number {
  let left = allowed - success.length - failure.length
  for (const branch of [success, failure])
    for (let at = 0; at < branch.length && left >= 0; at++) {
      const nested = branch[at]?.requestTxn
      if (nested !== undefined) left = operationsLeft(nested, left)
    }
  return left
}

type CheckedTxn = Readonly<{ request: TxnRequest; encoded: Uint8Array }>

/**
 * Calls `done` once, in a later event-loop iteration, with an error or with a copy of the request.
 * The call has reserved the decoded request, but not its bytes.
 */
export function checkLargeTxn(
  context: ServiceContext,
  call: UnaryCall<never>,
  encoded: Uint8Array,
  done: (outcome: ErrorCode | CheckedTxn) => void,
): void {
  // The given bytes are valid only until the handler returns.
  const work = decodeAndCheck(new Uint8Array(encoded), context.txnOpsMax)
  const { length } = encoded
  context.memoryBudget?.reserve('requests', length)
  const scheduler = context.responseBudget.scheduler.forClient(call.remoteAddress)
  const step = (): void => {
    // An abandoned read still gets its response. The proposal queue drops an abandoned write.
    const next = call.isCancelled ? ({ done: true, value: 'CANCELED' } as const) : work.next()
    if (next.done === true) {
      context.memoryBudget?.release('requests', length)
      done(next.value)
    } else scheduler.add(step)
  }
  scheduler.add(step)
}

function* decodeAndCheck(
  encoded: Uint8Array,
  operationsMax: number,
): SlicedWork<ErrorCode | CheckedTxn> {
  const request = TxnRequest.decode(encoded)
  yield
  const refusal = yield* checkTxnInSlices(request, operationsMax)
  yield
  return refusal ?? { request, encoded }
}
