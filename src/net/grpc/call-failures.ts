/** Failures that the server generates itself, without a handler. Most messages are grpc-go's. */

import { AbortedByFailure } from '../../base/aborted-by-failure.js'
import { InvariantViolation } from '../../base/invariant.js'
import { type MemoryUse, memoryRejection } from '../../base/scheduling/memory-budget.js'
import type { RpcFailure } from '../../ports/rpc.js'
import { STATUS } from './status.js'

export const NO_REQUEST: RpcFailure = {
  status: STATUS.INTERNAL,
  message: 'cardinality violation: received no request message from non-client-streaming RPC',
}

export const SECOND_REQUEST: RpcFailure = {
  status: STATUS.INTERNAL,
  message: 'cardinality violation: received multiple request messages for non-client-streaming RPC',
}

export const CANCELLED: RpcFailure = { status: STATUS.CANCELLED, message: 'context canceled' }

export const DEADLINE_EXCEEDED: RpcFailure = {
  status: STATUS.DEADLINE_EXCEEDED,
  message: 'context deadline exceeded',
}

/** The request was rejected before it had any effect, because `use` has no capacity left. */
export const outOfMemory = (use: MemoryUse): RpcFailure => ({
  status: STATUS.RESOURCE_EXHAUSTED,
  message: memoryRejection(use),
})

export const RESPONSE_DROPPED: RpcFailure = {
  status: STATUS.RESOURCE_EXHAUSTED,
  message:
    'etcdserver: the response was dropped because the memory budget for output is exhausted; ' +
    'a write may have been applied',
}

export const tooManyElements = (elementsMax: number): RpcFailure => ({
  status: STATUS.RESOURCE_EXHAUSTED,
  message: `etcdserver: the request has more than ${elementsMax} list elements; split it`,
})

export const UNFINISHED_REQUEST: RpcFailure = {
  status: STATUS.INTERNAL,
  message: 'unexpected EOF',
}

export function messageTooLarge(
  way: 'received' | 'trying to send',
  bytes: number,
  bytesMax: number,
): RpcFailure {
  const message = `grpc: ${way} message larger than max (${bytes} vs. ${bytesMax})`
  return { status: STATUS.RESOURCE_EXHAUSTED, message }
}

export const malformedRequest = (error: Error): RpcFailure => ({
  status: STATUS.INTERNAL,
  message: `grpc: error unmarshalling request: ${error.message}`,
})

/** Reports an exception of a handler. The client only gets a generic INTERNAL status. */
export function failureOfHandler(error: unknown, onError: (error: unknown) => void): RpcFailure {
  if (error instanceof InvariantViolation) {
    // Rethrown outside of every catch block, so that the process exits.
    setImmediate(() => {
      throw error
    })
  } else if (!(error instanceof AbortedByFailure)) onError(error)
  return { status: STATUS.INTERNAL, message: 'internal error' }
}
