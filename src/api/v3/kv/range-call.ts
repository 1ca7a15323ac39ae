import type { RangeOptions } from '../../../core/mvcc/range/range-order.js'
import type { RangeQuery } from '../../../core/mvcc/range/range-query.js'
import type { UnaryCall } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import type { RangeResponse } from '../../../wire/rpc.js'

/** A range request in flight. Its bytes may have been reused; `query` has a copy of the keys. */
export interface RangeCall {
  readonly request: RangeOptions
  readonly query: RangeQuery
  readonly call: UnaryCall<Encodable<typeof RangeResponse>>
  /** Arrival time, by the member's `nowMs`. */
  readonly startedMs: number
}
