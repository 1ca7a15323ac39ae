import { revision } from '../../../base/ids.js'
import type { RangeCursor } from '../../../core/mvcc/range/range-cursor.js'
import {
  checkRangeRequest,
  evaluateRange,
  queryOf,
} from '../../../core/mvcc/range/range-request.js'
import { asKeyValues } from '../../../core/mvcc/stored-key-value.js'
import type { RpcMethod, StreamCall } from '../../../ports/rpc.js'
import { type Encodable, preEncodedBytes } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import { checkPermission, permissionSnapshot } from '../auth/permission-checks.js'
import { failureOf, type ServiceContext, serverStream } from '../method.js'
import { TOO_LARGE } from './large-range.js'

type Call = StreamCall<Encodable<typeof rpc.RangeStreamResponse>>

/** Key-values in the first message. Later messages are sized to approach the request limit. */
const FIRST_KVS = 10
const KVS_PER_PART_MAX = 1000

/**
 * KV.RangeStream of etcd 3.7: a range in several messages, all at the revision of its start. Only
 * the last message has the header.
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
      if (request.serializable) stream(context, copy, call)
      else {
        context.member.linearize((failure) => {
          if (failure === undefined) stream(context, copy, call)
          else call.fail(failureOf(failure))
        })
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

function stream(context: ServiceContext, request: rpc.RangeRequest, call: Call): void {
  const refusal = checkPermission(context, call, { operation: 'range', request })
  if (refusal !== undefined) {
    call.fail(failureOf(refusal))
    return
  }
  const { store } = context.member
  store.counts.ranges++
  // As in Range, a sort target without a sort order still sorts.
  const isSorted = request.sortOrder === 'NONE' && request.sortTarget !== 'KEY'
  if (request.rangeEnd.length === 0 || request.countOnly || isSorted) {
    sendWhole(context, request, call)
    return
  }
  const query = queryOf(request)
  const cursor = store.openRange({ ...query, limit: request.limit })
  if ('kind' in cursor) call.fail(failureOf(cursor.code))
  else sendParts(context, request, call, cursor)
}

/** Reads everything at once, as Range does: for one key, a count, or a range that needs sorting. */
function sendWhole(context: ServiceContext, request: rpc.RangeRequest, call: Call): void {
  const { responseBudget, member, requestBytesMax } = context
  const { store } = member
  const evaluation = store.readWithin(responseBudget.bytesMax, () =>
    evaluateRange(request, (query) => store.range(query)),
  )
  if (evaluation === undefined || evaluation.kind === 'failed') {
    call.fail(evaluation === undefined ? TOO_LARGE : failureOf(evaluation.code))
    return
  }
  const { kvs, more, count } = evaluation.reply
  let part: (typeof kvs)[number][] = []
  let partBytes = 0
  for (const kv of kvs) {
    const bytes = preEncodedBytes([kv])
    if (part.length > 0 && partBytes + bytes > requestBytesMax) {
      call.send({ rangeResponse: { header: undefined, kvs: part, more: false, count: 0 } })
      part = []
      partBytes = 0
    }
    part.push(kv)
    partBytes += bytes
  }
  const header = member.header(revision(evaluation.revision))
  call.send({ rangeResponse: { header, kvs: part, more, count } })
  call.end()
}

function sendParts(
  context: ServiceContext,
  request: rpc.RangeRequest,
  call: Call,
  cursor: RangeCursor,
): void {
  const { member } = context
  const permissions = permissionSnapshot(member)
  let sent = 0
  let kvsMax = FIRST_KVS
  const next = (): void => {
    if (call.isCancelled) {
      cursor.close()
      return
    }
    if (permissions.haveChanged()) {
      cursor.close()
      call.fail(failureOf('AUTH_OLD_REVISION'))
      return
    }
    cursor.next(kvsMax, (slice) => {
      if ('code' in slice) {
        cursor.close()
        call.fail(failureOf(slice.code))
        return
      }
      const { kvs, isEnd } = slice
      const keyValues = asKeyValues(kvs)
      sent += kvs.length
      const bytes = kvs.reduce((sum, kv) => sum + kv.length, 0)
      if (isEnd) {
        cursor.close()
        const header = context.member.header(revision(cursor.revision))
        const more = request.limit > 0 && cursor.count > sent
        call.send({ rangeResponse: { header, kvs: keyValues, more, count: cursor.count } })
        call.end()
        return
      }
      const canSendMore =
        keyValues.length === 0 ||
        call.send({ rangeResponse: { header: undefined, kvs: keyValues, more: false, count: 0 } })
      kvsMax = nextPartSize(context, kvs.length, bytes)
      if (canSendMore) next()
      else call.onDrain(next)
    })
  }
  call.onCancel(() => cursor.close())
  next()
}

/** How many key-values fit into the request limit, going by the average size of the last slice. */
function nextPartSize(context: ServiceContext, kvs: number, bytes: number): number {
  if (kvs === 0) return KVS_PER_PART_MAX
  const fitting = Math.floor(context.requestBytesMax / Math.max(1, bytes / kvs))
  return Math.min(KVS_PER_PART_MAX, Math.max(1, fitting))
}
