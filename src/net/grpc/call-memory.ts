import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { RpcMethod } from '../../ports/rpc.js'

/** The objects of an open HTTP/2 stream and its call, bytes. */
export const UNARY_CALL_BYTES = 1536
/** The same for a streaming call, with the state of its handler. */
export const STREAMING_CALL_BYTES = 4096
/** A header field in memory, in addition to its characters. */
const FIELD_STRING_BYTES = 24
/** An element of a repeated field once it is decoded. On the wire it can take two bytes. */
export const ELEMENT_BYTES = 384
/** A smaller request counts as part of its call. */
export const UNCOUNTED_REQUEST_BYTES = 1024

/** What a connection can hold without a reservation: a few unary calls and two streams. */
export const REQUESTS_ALLOWANCE_BYTES = 8192
export const STREAMS_ALLOWANCE_BYTES = 10_240

/** How the calls of a server use the memory budget. */
export interface CallMemory {
  readonly budget: MemoryBudget
  /** Elements of repeated fields in one request, at all levels together. */
  readonly elementsMax: number
  /** Whether the handler itself reserves memory for the bytes of the request while it waits. */
  readonly reservesRequest: (method: RpcMethod) => boolean
}

/** The memory that a flat list of header names and values takes, bytes. */
export function fieldBytes(fields: readonly string[]): number {
  let bytes = fields.length * FIELD_STRING_BYTES
  for (const text of fields) bytes += text.length
  return bytes
}
