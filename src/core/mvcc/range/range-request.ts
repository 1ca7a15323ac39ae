import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import type { ErrorCode } from '../../../base/errors.js'
import type { RangeRequest, RangeResponse } from '../../../wire/rpc.js'
import { asKeyValues } from '../stored-key-value.js'
import { isFiltered, isSortedByValue, type RangeOptions, RangeOrder } from './range-order.js'
import type { RangeOutcome, RangeQuery, RangeResult, ReadFailure } from './range-query.js'

/** A response without the fields that only the member knows. */
export interface RangeReply extends RangeResponse {
  readonly header: undefined
}

/** The result of a RangeRequest. `revision` belongs in the response's header. */
type RangeEvaluation = Readonly<{ kind: 'done'; revision: number; reply: RangeReply }> | ReadFailure

/** Validates a request; undefined = valid. `key` is required. */
export function checkRangeRequest(request: RangeRequest): ErrorCode | undefined {
  if (request.key.length === 0) return 'EMPTY_KEY'
  const isKnown = request.sortOrder !== 'UNKNOWN' && request.sortTarget !== 'UNKNOWN'
  return isKnown ? undefined : 'INVALID_SORT_OPTION'
}

/** Whether the response needs neither filtering nor sorting. */
export function isInKeyOrder(request: RangeOptions): boolean {
  const { sortOrder, sortTarget } = request
  const isUnsorted = sortOrder === 'UNKNOWN' || (sortTarget === 'KEY' && sortOrder !== 'DESCEND')
  return isUnsorted && !isFiltered(request)
}

/**
 * The query for a request. Sorting and filters need the whole range; otherwise one key beyond the
 * limit shows whether there are more. As in etcd, a sort target without a sort order sorts only the
 * keys within the limit.
 */
export function queryOf(request: RangeRequest): RangeQuery {
  const needsAll = request.sortOrder !== 'NONE' && !isInKeyOrder(request)
  return {
    key: latin1FromBytes(request.key),
    end: request.rangeEnd.length === 0 ? '' : latin1FromBytes(request.rangeEnd),
    revision: request.revision,
    limit: needsAll || isFiltered(request) || request.limit <= 0 ? 0 : request.limit + 1,
    isCountOnly: request.countOnly,
    isKeysOnly: request.keysOnly && !isSortedByValue(request),
  }
}

/** Evaluates a request, using `read` to run its query. */
export function evaluateRange(
  request: RangeRequest,
  read: (query: RangeQuery) => RangeOutcome,
): RangeEvaluation {
  return evaluationOf(request, read(queryOf(request)))
}

/** The result of a request, given what its query has read. */
export function evaluationOf(request: RangeOptions, outcome: RangeOutcome): RangeEvaluation {
  if (outcome.kind === 'failed') return outcome
  return { kind: 'done', revision: outcome.revision, reply: shapeRange(request, outcome) }
}

/** Filters, sorts and limits the result of a request's query. */
export function shapeRange(request: RangeOptions, result: RangeResult): RangeReply {
  const { kvs, count } = result
  if (isInKeyOrder(request)) {
    const more = request.limit > 0 && kvs.length > request.limit
    const limited = more ? kvs.slice(0, request.limit) : kvs
    return { header: undefined, kvs: asKeyValues(limited), more, count }
  }
  const order = new RangeOrder(request)
  order.add(kvs)
  const ordered = order.next(Number.POSITIVE_INFINITY)
  return { header: undefined, kvs: asKeyValues(ordered), more: order.hasMore, count }
}
