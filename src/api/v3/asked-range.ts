import type { RangeOptions } from '../../core/mvcc/range-order.js'
import type { RangeQuery } from '../../core/mvcc/range-query.js'
import type { UnaryCall } from '../../ports/rpc.js'
import type { Encodable } from '../../wire/codec.js'
import type { RangeResponse } from '../../wire/rpc.js'

/** A range that waits for its answer. The request's bytes may be gone; `query` has its keys. */
export interface AskedRange {
  readonly request: RangeOptions
  readonly query: RangeQuery
  readonly call: UnaryCall<Encodable<typeof RangeResponse>>
  /** When it came, by the member's `nowMs`. */
  readonly startedMs: number
}
