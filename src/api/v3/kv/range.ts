/**
 * Serves range requests. Small ranges are read at once. Large ones are read in chunks, with other
 * requests served in between, and sent with backpressure.
 */

import { threshold } from '../../../base/fault-injection/buggify.js'
import { revision } from '../../../base/ids.js'
import { framedBytes } from '../../../core/mvcc/range/key-value-fields.js'
import type { KeysPage, RangeOutcome, ReadFailure } from '../../../core/mvcc/range/range-query.js'
import {
  evaluationOf,
  isInKeyOrder,
  type RangeReply,
} from '../../../core/mvcc/range/range-request.js'
import { asKeyValues } from '../../../core/mvcc/stored-key-value.js'
import type { RpcFailure } from '../../../ports/rpc.js'
import { preEncodedBytes, preEncodedField } from '../../../wire/codec.js'
import { checkPermission, clientOf, permissionSnapshot } from '../auth/permission-checks.js'
import { failureOf, type ServiceContext } from '../method.js'
import { ChunkedMessage, rangeSegments } from './chunked-message.js'
import { bufferedKeyValues } from './key-value-sources.js'
import { CHUNKED_BYTES_MIN, KEY_VALUES_FIELD, PooledKeyValueResponse } from './large-range.js'
import { measureRange } from './measured-range.js'
import type { RangeCall } from './range-call.js'
import { collectRange } from './range-collector.js'

/** A range is read at once only with a limit up to this, and within the two bounds below. */
const DIRECT_LIMIT_MAX = 1000
/** Reading this much blocks other requests for about 3 ms. */
const DIRECT_BYTES_MAX = 1024 * 1024
/** At a past revision, the count may visit every key of the range. */
const DIRECT_KEYS_MAX = 20_000
/** Ranges with a larger limit are queued under load: each takes a fraction of a millisecond. */
const FEW_KEYS_MAX = 100

/** Serves a range: a small one at once, a list or a slow read through the fair scheduler. */
export function serveRange(context: ServiceContext, range: RangeCall): void {
  const { member, responseBudget } = context
  const { request, query, call } = range
  const isList = request.limit > threshold('range/few-keys', FEW_KEYS_MAX) && query.end !== ''
  if (!(isList || member.store.isReadBudgetSpent) || responseBudget.scheduler.isFree) {
    readRange(context, range)
    return
  }
  const read = (): void => {
    if (call.isCancelled) return
    if (member.isServing) readRange(context, range)
    else failRange(context, range, failureOf('STOPPED'))
  }
  responseBudget.scheduler.begin(read, clientOf(context, call))
}

/** Reads at once if the response is small, and in chunks otherwise. */
function readRange(context: ServiceContext, range: RangeCall): void {
  const { member, responseBudget } = context
  const { request, query, call, startedMs } = range
  const refusal = checkPermission(context, call, {
    operation: 'query',
    key: query.key,
    end: query.end,
  })
  if (refusal !== undefined) {
    failRange(context, range, failureOf(refusal))
    return
  }
  const { store } = member
  store.counts.ranges++
  const limit = query.limit ?? 0
  const isLimited =
    query.end === '' ||
    query.isCountOnly === true ||
    (limit > 0 && limit <= threshold('range/direct-limit', DIRECT_LIMIT_MAX))
  const isPage = isLimited && query.end !== '' && query.isKeysOnly === true && !request.countOnly
  if (isPage && isInKeyOrder(request)) {
    const pageQuery = { ...query, limit: request.limit }
    const page = store.keysPage(
      pageQuery,
      threshold('range/chunked-bytes', CHUNKED_BYTES_MIN),
      threshold('range/direct-keys', DIRECT_KEYS_MAX),
    )
    if (page !== undefined) {
      replyKeys(context, range, page)
      return
    }
  }
  if (query.end === '' && maybeReplyPooled(context, range)) return
  let outcome: RangeOutcome | undefined
  if (query.end === '') outcome = store.range(query)
  else if (isLimited) {
    const bytes = responseBudget.available(threshold('range/direct-bytes', DIRECT_BYTES_MAX))
    outcome = store.rangeWithin(query, {
      bytes,
      keys: threshold('range/direct-keys', DIRECT_KEYS_MAX),
    })
  }
  if (outcome !== undefined) {
    const evaluation = evaluationOf(request, outcome)
    if (evaluation.kind === 'failed') failRange(context, range, failureOf(evaluation.code))
    else {
      replyRange(context, call, evaluation.reply, evaluation.revision)
      member.rangeServed(request, query, startedMs, evaluation)
    }
    return
  }
  readInChunks(context, range)
}

function readInChunks(context: ServiceContext, range: RangeCall): void {
  const { member } = context
  const { request, query, call, startedMs } = range
  const isMeasured = isInKeyOrder(request) && !request.keysOnly && !request.countOnly
  const cursor = member.store.openRange(isMeasured ? { ...query, limit: request.limit } : query)
  if ('kind' in cursor) {
    failRange(context, range, failureOf(cursor.code))
    return
  }
  const permissions = permissionSnapshot(member)
  const read = isMeasured ? measureRange : collectRange
  read({ context, call, request, cursor }, (result) => {
    if ('status' in result) {
      if (!call.isCancelled) failRange(context, range, result)
      return
    }
    const { count, more, returned, source, buffered } = result
    if (permissions.haveChanged()) {
      source.close()
      failRange(context, range, failureOf('AUTH_OLD_REVISION'))
      return
    }
    const header = member.header(revision(cursor.revision))
    if (
      buffered !== undefined &&
      source.length < threshold('range/chunked-bytes', CHUNKED_BYTES_MIN)
    ) {
      const kvs = asKeyValues(buffered.slice())
      source.close()
      call.reply({ header, kvs, more, count })
    } else {
      cursor.hold.onResponseProgress()
      call.reply(chunkedRange(context, call, { header, more, count }, source))
    }
    member.rangeServed(request, query, startedMs, {
      reply: { header: undefined, kvs: [], more, count },
      revision: cursor.revision,
      sent: { count: returned, framedBytes: source.length },
    })
  })
}

/** Responds to a get of one large value from a pooled buffer. Returns false for any other get. */
function maybeReplyPooled({ member }: ServiceContext, range: RangeCall): boolean {
  const { request, call, startedMs, query } = range
  if (request.keysOnly || request.countOnly || !isInKeyOrder(request)) return false
  const { store } = member
  const kv = store.pooledKv(query, threshold('range/chunked-bytes', CHUNKED_BYTES_MIN) - 1)
  if (kv === undefined) return false
  const at = store.currentRevision
  call.reply(new PooledKeyValueResponse(member.header(at), kv))
  member.rangeServed(request, query, startedMs, {
    reply: { header: undefined, kvs: [], more: false, count: 1 },
    revision: at,
    sent: { count: 1, framedBytes: framedBytes(kv.length) },
  })
  return true
}

/** Responds to a keys-only range from already encoded keys, without reading values. */
function replyKeys(context: ServiceContext, range: RangeCall, page: KeysPage | ReadFailure): void {
  const { member } = context
  const { request, call, startedMs, query } = range
  if (page.kind === 'failed') {
    failRange(context, range, failureOf(page.code))
    return
  }
  const { fields, returned, count, revision: at } = page
  const more = count > returned
  const header = member.header(revision(at))
  call.reply({ header, kvs: preEncodedField(fields), more, count })
  member.rangeServed(request, query, startedMs, {
    reply: { header: undefined, kvs: [], more, count },
    revision: at,
    sent: { count: returned, framedBytes: fields.length },
  })
}

/** Fails a range and reports the failure to the member's metrics. */
export function failRange(
  { member }: ServiceContext,
  { call, query, startedMs }: RangeCall,
  failure: RpcFailure,
): void {
  call.fail(failure)
  member.readEnded('range', false, startedMs, query)
}

function chunkedRange(
  context: ServiceContext,
  call: RangeCall['call'],
  response: Parameters<typeof rangeSegments>[0],
  kvs: Parameters<typeof rangeSegments>[1],
): ChunkedMessage {
  return new ChunkedMessage(rangeSegments(response, kvs), {
    slots: context.responseBudget.sendSlots,
    client: clientOf(context, call),
    header: response.header,
  })
}

function replyRange(
  context: ServiceContext,
  call: RangeCall['call'],
  reply: RangeReply,
  at: number,
): void {
  const header = context.member.header(revision(at))
  const bytes = preEncodedBytes(reply.kvs)
  if (bytes < threshold('range/chunked-bytes', CHUNKED_BYTES_MIN)) {
    call.reply({ header, kvs: reply.kvs, more: reply.more, count: reply.count })
    return
  }
  const { responseBudget } = context
  const kvs = [...(reply.kvs as readonly unknown[] as readonly Uint8Array[])]
  responseBudget.reserve(bytes)
  const scheduler = responseBudget.scheduler.forClient(clientOf(context, call))
  const length = kvs.reduce((sum, kv) => sum + framedBytes(kv.length), 0)
  const source = bufferedKeyValues(kvs, { field: KEY_VALUES_FIELD, length }, scheduler, (taken) =>
    responseBudget.release(taken),
  )
  call.reply(chunkedRange(context, call, { header, more: reply.more, count: reply.count }, source))
}
