import { outOfMemory } from '../../../net/grpc/call-failures.js'
import type { UnaryCall } from '../../../ports/rpc.js'
import type { ServiceContext } from '../method.js'

/** The promises, internal calls and watch stream of one waiting call, bytes. */
const WAITER_BYTES = 16 * 1024
/** A waiter holds several copies of its name and value. */
const REQUEST_COPIES = 4

/**
 * Reserves memory for a call that waits for another client. Returns the function that releases it,
 * to be called once. If the call does not fit, fails it and returns undefined.
 */
export function reserveWaiter(
  { memoryBudget }: Pick<ServiceContext, 'memoryBudget'>,
  call: Pick<UnaryCall<unknown>, 'fail'>,
  requestBytes: number,
): (() => void) | undefined {
  const bytes = WAITER_BYTES + REQUEST_COPIES * requestBytes
  if (memoryBudget?.tryReserve('waiters', bytes) !== false)
    return () => memoryBudget?.release('waiters', bytes)
  call.fail(outOfMemory('waiters'))
  return undefined
}
