/** Completes and streams the response of a transaction or write whose reads were deferred. */

import { errors } from '../../../base/errors.js'
import { threshold } from '../../../base/fault-injection/buggify.js'
import { invariant } from '../../../base/invariant.js'
import type { MvccStore } from '../../../core/mvcc/mvcc-store.js'
import { queryOf } from '../../../core/mvcc/range/range-request.js'
import { revisionToHold } from '../../../core/mvcc/range/read-position.js'
import type { DeferredReads } from '../../../core/mvcc/txn/response-reads.js'
import type { CallContext, RpcFailure } from '../../../ports/rpc.js'
import * as rpc from '../../../wire/rpc.js'
import { clientOf } from '../auth/permission-checks.js'
import { failureOf, type ServiceContext } from '../method.js'
import { ChunkedMessage, rangeSegments, type Segment } from './chunked-message.js'
import { fieldPrefix, KEY_VALUES_FIELD, lengthOf } from './large-range.js'
import { type CollectedRange, collectRange } from './range-collector.js'

/** Protobuf field numbers. */
const TXN_RESPONSES = 3
const OP_RANGE = 1
const OP_PUT = 2
const OP_DELETE_RANGE = 3
const OP_TXN = 4
const PUT_PREV_KV = 2
const DELETE_PREV_KVS = 3

/** Key-values beyond this are read twice, so that one request cannot take the whole budget. */
const BUFFER_BYTES_MAX = 16 * 1024 * 1024

/** A response that can contain key-values from before or during a write. */
export type WriteResponse = rpc.TxnResponse | rpc.DeleteRangeResponse | rpc.PutResponse

interface DeferredResponse {
  readonly store: MvccStore
  /** The response as the MVCC store returned it. */
  readonly response: WriteResponse
  readonly header: rpc.ResponseHeader
  readonly deferred: DeferredReads
  /** Whether the request went through the Raft log, so that the client must not retry it. */
  readonly isApplied: boolean
}

type Results = ReadonlyMap<object, CollectedRange>

/**
 * Runs the deferred reads one after the other, in chunks. Call it before the MVCC store changes.
 * `done` is called once, never synchronously, and must send or close the message.
 */
export function completeResponse(
  context: ServiceContext,
  call: CallContext,
  { store, response, header, deferred, isApplied }: DeferredResponse,
  done: (result: ChunkedMessage | RpcFailure) => void,
): void {
  let oldest = Number.POSITIVE_INFINITY
  for (const { position } of deferred.values()) oldest = Math.min(oldest, revisionToHold(position))
  const hold = store.hold(oldest)
  const explain = isApplied
    ? (cause: RpcFailure): RpcFailure => responseLost(header.revision, cause)
    : undefined
  const results = new Map<object, CollectedRange>()
  const pending = deferred.entries()
  let earlierBytes = 0
  const finish = (): void => {
    const isBuffered = [...results.values()].every(({ buffered }) => buffered !== undefined)
    if (isBuffered) hold.release()
    const segments = responseSegments(response, header, results)
    hold.onResponseProgress()
    const message = new ChunkedMessage(segments, {
      slots: context.responseBudget.sendSlots,
      client: clientOf(context, call),
      header,
      succeeded: 'succeeded' in response ? response.succeeded : undefined,
      onProgress: () => hold.onResponseProgress(),
      onClosed: () => hold.release(),
      explain,
    })
    done(message)
  }
  const readNext = (): void => {
    const entry = pending.next()
    if (entry.done) {
      finish()
      return
    }
    const [message, { request, position }] = entry.value
    const cursor = store.openRangeAt(queryOf(request), position, hold)
    const bufferBytesMax = threshold('txn/buffer-bytes', BUFFER_BYTES_MAX)
    const options = { context, call, request, cursor, earlierBytes, bufferBytesMax }
    collectRange({ ...options, field: keyValuesField(message) }, (result) => {
      if ('status' in result) {
        for (const { source } of results.values()) source.close()
        hold.release()
        done(explain?.(result) ?? result)
        return
      }
      results.set(message, result)
      if (result.buffered !== undefined) earlierBytes += result.source.length
      readNext()
    })
  }
  readNext()
}

/** The number of the field that holds the key-values of a range, a put or a deletion. */
function keyValuesField(message: object): number {
  if ('prevKvs' in message) return DELETE_PREV_KVS
  return 'kvs' in message ? KEY_VALUES_FIELD : PUT_PREV_KV
}

/** Clients retry after some of the causes, such as a stopped member, so the status is replaced. */
const responseLost = (revision: number, cause: RpcFailure): RpcFailure =>
  failureOf(
    'RESPONSE_LOST',
    `${errors.RESPONSE_LOST.message} (revision ${revision}): ${cause.message}`,
  )

const asField = (field: number, segments: readonly Segment[]): Segment[] => [
  fieldPrefix(field, lengthOf(segments)),
  ...segments,
]

function responseSegments(
  response: WriteResponse,
  header: rpc.ResponseHeader,
  results: Results,
): Segment[] {
  if ('responses' in response) return txnSegments({ ...response, header }, results)
  const previous = results.get(response)
  invariant(previous !== undefined, 'a put or deletion defers only its previous key-values')
  return 'prevKvs' in response
    ? deletionSegments({ ...response, header }, previous)
    : putSegments(header, previous)
}

function txnSegments(response: rpc.TxnResponse, results: Results): Segment[] {
  const { header, succeeded, responses } = response
  const operations = responses.flatMap((operation) =>
    asField(TXN_RESPONSES, operationSegments(operation, results)),
  )
  return [rpc.TxnResponse.encode({ header, succeeded }), ...operations]
}

function operationSegments(operation: rpc.ResponseOp, results: Results): Segment[] {
  const { responseRange, responsePut, responseDeleteRange, responseTxn } = operation
  if (responseTxn !== undefined) return asField(OP_TXN, txnSegments(responseTxn, results))
  const message = responseRange ?? responsePut ?? responseDeleteRange
  const result = message === undefined ? undefined : results.get(message)
  if (message === undefined || result === undefined) return [rpc.ResponseOp.encode(operation)]
  const { header } = message
  const { more, count } = result
  if (responseDeleteRange !== undefined) {
    return asField(OP_DELETE_RANGE, deletionSegments(responseDeleteRange, result))
  }
  if (responseRange !== undefined) {
    return asField(OP_RANGE, rangeSegments({ header, more, count }, result.source))
  }
  return asField(OP_PUT, putSegments(header, result))
}

function putSegments(
  header: rpc.ResponseHeader | undefined,
  { source }: CollectedRange,
): Segment[] {
  return [rpc.PutResponse.encode({ header }), source]
}

function deletionSegments(
  response: rpc.DeleteRangeResponse,
  { source }: CollectedRange,
): Segment[] {
  return [rpc.DeleteRangeResponse.encode(response), source]
}
