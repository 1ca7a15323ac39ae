/**
 * Answers to ranges. Small ones are read at once. Larger ones are read in slices, so that others
 * are served in between, and sent as their clients take them.
 */
import { revision } from '../../base/ids.js'
import type { KeysPage, ReadFailure } from '../../core/mvcc/range-query.js'
import { evaluationOf, isInKeyOrder, type RangeReply } from '../../core/mvcc/range-request.js'
import type { RpcFailure } from '../../ports/rpc.js'
import { preEncodedBytes, preEncodedField } from '../../wire/codec.js'
import type { AskedRange } from './asked-range.js'
import { heldKeyValues } from './key-value-sources.js'
import { framedBytes, PIECED_BYTES_MIN, RangeInPieces } from './large-range.js'
import { failureOf, type ServiceContext } from './method.js'
import { clientOf, refusalNow } from './permission.js'
import { SlicedRange } from './sliced-range.js'

/** Key-values that are read at once, where there is memory for as many of the largest. */
const DIRECT_LIMIT_MAX = 1000
/** Longer lists wait for their turn where several come: each takes a part of a millisecond. */
const FEW_KEYS_MAX = 100

/** Answers a range: small ones at once, lists when it is their client's turn. */
export function answerRange(context: ServiceContext, asked: AskedRange): void {
  const { member, answers } = context
  const { request, query, call } = asked
  const isList = request.limit > FEW_KEYS_MAX && query.end !== ''
  if (!isList || answers.turns.isFree) {
    readRange(context, asked)
    return
  }
  const read = (): void => {
    if (call.isCancelled) return
    if (member.isServing) readRange(context, asked)
    else failRange(context, asked, failureOf('STOPPED'))
  }
  answers.turns.begin(read, clientOf(context, call))
}

/** Reads at once when the answer is small for sure, in slices otherwise. */
function readRange(context: ServiceContext, asked: AskedRange): void {
  const { member, answers, requestBytesMax } = context
  const { request, query, call, startedMs } = asked
  const refusal = refusalNow(context, call, { operation: 'query', key: query.key, end: query.end })
  if (refusal !== undefined) {
    failRange(context, asked, failureOf(refusal))
    return
  }
  const { store } = member
  store.counts.ranges++
  const limit = query.limit ?? 0
  const isSmall =
    query.end === '' ||
    query.isCountOnly === true ||
    (limit > 0 && limit <= DIRECT_LIMIT_MAX && limit <= answers.fitting(requestBytesMax))
  const isPage = isSmall && query.end !== '' && query.isKeysOnly === true && !request.countOnly
  if (isPage && isInKeyOrder(request)) {
    const page = store.keysPage({ ...query, limit: request.limit }, PIECED_BYTES_MIN)
    if (page !== undefined) {
      answerKeys(context, asked, page)
      return
    }
  }
  if (isSmall) {
    const evaluation = evaluationOf(request, store.range(query))
    if (evaluation.kind === 'failed') failRange(context, asked, failureOf(evaluation.code))
    else {
      replyRange(context, call, evaluation.reply, evaluation.revision)
      member.rangeServed(request, query, startedMs, evaluation)
    }
    return
  }
  const cursor = store.openRange(query)
  if ('kind' in cursor) failRange(context, asked, failureOf(cursor.code))
  else {
    const fail = (failure: RpcFailure): void => failRange(context, asked, failure)
    new SlicedRange({ ...asked, context, cursor, fail }).read()
  }
}

/** Answers with keys that need no look at their values, and that are encoded as they leave. */
function answerKeys(
  context: ServiceContext,
  asked: AskedRange,
  page: KeysPage | ReadFailure,
): void {
  const { member } = context
  const { request, call, startedMs, query } = asked
  if (page.kind === 'failed') {
    failRange(context, asked, failureOf(page.code))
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

/** Ends a range with its failure. */
export function failRange(
  { member }: ServiceContext,
  { call, startedMs }: AskedRange,
  failure: RpcFailure,
): void {
  call.fail(failure)
  member.readEnded('range', false, startedMs)
}

function replyRange(
  context: ServiceContext,
  call: AskedRange['call'],
  reply: RangeReply,
  at: number,
): void {
  const header = context.member.header(revision(at))
  const bytes = preEncodedBytes(reply.kvs)
  if (bytes < PIECED_BYTES_MIN) {
    call.reply({ header, kvs: reply.kvs, more: reply.more, count: reply.count })
    return
  }
  const { answers } = context
  const kvs = [...(reply.kvs as readonly unknown[] as readonly Uint8Array[])]
  answers.take(bytes)
  const turns = answers.turns.of(clientOf(context, call))
  const source = heldKeyValues(kvs, turns, (taken) => answers.giveBack(taken))
  const framed = kvs.reduce((sum, kv) => sum + framedBytes(kv), 0)
  call.reply(new RangeInPieces({ header, more: reply.more, count: reply.count }, source, framed))
}
