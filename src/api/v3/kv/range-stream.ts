import { type Part, releaseParts } from '../../../base/bytes/buffer-pool.js'
import type { ErrorCode } from '../../../base/errors.js'
import { threshold } from '../../../base/fault-injection/buggify.js'
import { revision } from '../../../base/ids.js'
import type { FieldsChunk, RangeCursor } from '../../../core/mvcc/range/range-cursor.js'
import { checkRangeRequest, queryOf } from '../../../core/mvcc/range/range-request.js'
import { outOfMemory } from '../../../net/grpc/call-failures.js'
import type { RpcFailure, RpcMethod, StreamCall } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import { checkPermission, clientOf, permissionSnapshot } from '../auth/permission-checks.js'
import { failureOf, linearizeRead, type ServiceContext, serverStream } from '../method.js'
import { observedCall } from '../observed-call.js'
import { CHUNK_KVS_MAX, ChunkReader } from './chunk-reader.js'
import { fieldPrefix, KEY_VALUES_FIELD, lengthOf } from './large-range.js'
import { collectRange } from './range-collector.js'
import { StreamLatency } from './stream-latency.js'
import { ValueSlot } from './value-slot.js'

type Call = StreamCall<Encodable<typeof rpc.RangeStreamResponse>>

interface StreamedRange {
  readonly request: rpc.RangeRequest
  readonly latency: StreamLatency
}

/**
 * A stream repeats its ReadIndex request after at most this many changes of the leader. Go's client
 * retries a Range after that failure, but never a RangeStream.
 */
const LEADER_CHANGES_MAX = 3
/** Most key-values in the first message, as in etcd. */
const FIRST_KVS = 10
/** The field number of `range_response` in a RangeStreamResponse. */
const RANGE_RESPONSE_FIELD = 1

/**
 * KV.RangeStream of etcd 3.7: a range in several messages, all at the revision of its start. Only
 * the last message has the header and the count. It also has the last key-value, because Kubernetes
 * reads no further.
 */
export function rangeStreamMethod(context: ServiceContext): RpcMethod {
  return serverStream(
    context,
    '/etcdserverpb.KV/RangeStream',
    { request: rpc.RangeRequest, response: rpc.RangeStreamResponse },
    (request, call) => {
      const code = checkRangeRequest(request)
      if (code !== undefined) {
        call.fail(failureOf(code))
        return
      }
      const unsupported = unsupportedPart(request)
      if (unsupported !== undefined) {
        call.fail({ status: 12, message: `RangeStream does not support ${unsupported}` })
        return
      }
      const copy = { ...request, key: request.key.slice(), rangeEnd: request.rangeEnd.slice() }
      const range = { request: copy, latency: new StreamLatency(context.member) }
      if (request.serializable) streamInSlot(context, range, call)
      else {
        let retriesLeft = LEADER_CHANGES_MAX
        const linearize = (): void =>
          linearizeRead(context, onLinearized, undefined, copy.key.length + copy.rangeEnd.length)
        const onLinearized = (failure: ErrorCode | undefined): void => {
          if (failure === undefined) streamInSlot(context, range, call)
          else if (failure === 'LEADER_CHANGED' && retriesLeft-- > 0) linearize()
          else {
            call.fail(failureOf(failure))
            range.latency.failed(range.request)
          }
        }
        linearize()
      }
    },
  )
}

function unsupportedPart(request: rpc.RangeRequest): string | undefined {
  const isInKeyOrder = request.sortOrder === 'ASCEND' && request.sortTarget === 'KEY'
  if (request.sortOrder !== 'NONE' && !isInKeyOrder) return 'custom sort orders'
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request
  const isFiltered = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some(
    (at) => at !== 0,
  )
  return isFiltered ? 'revision filters' : undefined
}

/** Starts the stream once it has a send slot, which it releases however the call ends. */
function streamInSlot(context: ServiceContext, range: StreamedRange, call: Call): void {
  if (call.isCancelled) return
  const { member, responseBudget } = context
  const release = responseBudget.sendSlots.acquire(clientOf(context, call), (failure) => {
    if (failure !== undefined) observed.fail(failure)
    else if (!member.isServing) observed.fail(failureOf('STOPPED'))
    else if (!responseBudget.admitOutput()) observed.fail(outOfMemory('output'))
    else stream(context, range, observed)
  })
  const observed = observedCall(call, (failure) => {
    release()
    if (failure !== undefined && !call.isCancelled) range.latency.failed(range.request)
  })
}

function stream(context: ServiceContext, range: StreamedRange, call: Call): void {
  const { request } = range
  const refusal = checkPermission(context, call, { operation: 'range', request })
  if (refusal !== undefined) {
    call.fail(failureOf(refusal))
    return
  }
  const { store } = context.member
  store.counts.ranges++
  // As in Range, a sort target without a sort order still sorts.
  const isSorted = request.sortOrder === 'NONE' && request.sortTarget !== 'KEY'
  const query = queryOf(request)
  const cursor = store.openRange(isSorted ? query : { ...query, limit: request.limit })
  if ('kind' in cursor) call.fail(failureOf(cursor.code))
  else if (isSorted) sendSorted(context, range, call, cursor)
  else sendInKeyOrder(context, range, call, cursor)
}

/** Sends a RangeResponse that is encoded in parts. Returns false for backpressure. */
const sendMessage = (call: Call, parts: readonly Part[]): boolean =>
  call.sendEncoded([fieldPrefix(RANGE_RESPONSE_FIELD, lengthOf(parts)), ...parts])

/** Sends the last key-values, with the other fields of the response. */
function sendLast(
  call: Call,
  kvs: readonly Part[],
  { header, more, count }: Omit<rpc.RangeResponse, 'kvs'>,
): boolean {
  const { RangeResponse } = rpc
  const parts = [RangeResponse.encode({ header }), ...kvs, RangeResponse.encode({ more, count })]
  return sendMessage(call, parts)
}

/** Reads the whole range first, as Range does. */
function sendSorted(
  context: ServiceContext,
  { request, latency }: StreamedRange,
  call: Call,
  cursor: RangeCursor,
): void {
  const permissions = permissionSnapshot(context.member)
  collectRange({ context, call, request, cursor }, (result) => {
    if ('status' in result) {
      call.fail(result)
      return
    }
    const { source, more, count, returned } = result
    let leftBytes = source.length
    const onKeyValues = (kvs: readonly Part[] | RpcFailure): void => {
      if ('status' in kvs || call.isCancelled || permissions.haveChanged()) {
        source.close()
        call.fail('status' in kvs ? kvs : failureOf('AUTH_OLD_REVISION'))
        return
      }
      context.responseBudget.sendSlots.onProgress()
      leftBytes -= lengthOf(kvs)
      if (leftBytes === 0) {
        const header = context.member.header(revision(cursor.revision))
        sendLast(call, kvs, { header, more, count })
        call.end()
        const bytes = source.length
        latency.served(request, { revision: cursor.revision, count, more, returned, bytes })
      } else if (sendMessage(call, kvs)) next()
      else {
        latency.pause()
        call.onDrain(next)
      }
    }
    const next = (): void => {
      latency.resume()
      source.next(onKeyValues)
    }
    call.onCancel(() => source.close())
    next()
  })
}

function sendInKeyOrder(
  context: ServiceContext,
  { request, latency }: StreamedRange,
  call: Call,
  cursor: RangeCursor,
): void {
  const { member, responseBudget } = context
  const permissions = permissionSnapshot(member)
  const client = clientOf(context, call)
  const reader = new ChunkReader(cursor, responseBudget, client)
  const slot = new ValueSlot(responseBudget)
  const close = (): void => {
    cursor.close()
    slot.release()
  }
  let returned = 0
  let bytes = 0
  /** Key-values that may be the last ones, and then belong in the last message. */
  let unsent: readonly Part[] = []
  let isReading = false
  const next = (): void => {
    if (isReading) return
    isReading = true
    latency.resume()
    const kvsMax = returned === 0 ? threshold('range/first-kvs', FIRST_KVS) : CHUNK_KVS_MAX
    slot.acquire(client, () => reader.nextFields({ field: KEY_VALUES_FIELD, kvsMax }, onChunk))
  }
  const onChunk = (chunk: FieldsChunk | RpcFailure): void => {
    isReading = false
    if ('status' in chunk || call.isCancelled || permissions.haveChanged()) {
      close()
      if ('parts' in chunk) releaseParts(chunk.parts)
      call.fail('status' in chunk ? chunk : failureOf('AUTH_OLD_REVISION'))
      return
    }
    responseBudget.onProgress()
    returned += chunk.returned
    bytes += lengthOf(chunk.parts)
    const messages = [unsent, chunk.parts].filter((kvs) => lengthOf(kvs) > 0)
    unsent = chunk.isFull ? [] : (messages.pop() ?? [])
    let canSendMore = true
    for (const kvs of messages) canSendMore = sendMessage(call, kvs)
    // As in etcd, a stream does not block compaction. It fails if its revision is compacted.
    if (messages.length > 0) cursor.hold.release()
    if (chunk.isEnd) end()
    else if (canSendMore) next()
    else {
      slot.maybeKeep(call)
      latency.pause()
      call.onDrain(next)
    }
  }
  const end = (): void => {
    cursor.close()
    const { count } = cursor
    const header = member.header(revision(cursor.revision))
    const more = !request.countOnly && count > returned
    const finish = (): void => {
      slot.release()
      call.end()
    }
    const canSendMore = sendLast(call, unsent, { header, more, count })
    latency.served(request, { revision: cursor.revision, count, more, returned, bytes })
    if (!canSendMore && slot.maybeKeep(call)) call.onDrain(finish)
    else finish()
  }
  call.onCancel(close)
  next()
}
