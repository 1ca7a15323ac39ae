/** Which requests need a quorum. A client thread decides this too, so nothing is decoded. */
import { HAS_ALTERNATIVE_HEADER } from '../../../base/redirect-headers.js'
import type { RequestNeed } from '../../../net/grpc/connection-drainer.js'
import { metadataOf, type RequestHeaders } from '../../../net/grpc/request-headers.js'
import { Reader, WireError } from '../../../wire/reader.js'

/** Calls that any member with a quorum can serve. */
const QUORUM_SERVICES =
  /^\/(?:etcdserverpb\.(?:KV|Watch|Lease|Auth)|v3lockpb\.\w+|v3electionpb\.\w+)\//
/** Those of them that can stay open indefinitely. */
const LONG_LIVED_METHODS = /\/(?:Watch|LeaseKeepAlive|Lock|Campaign|Observe)$/
/** Calls about one particular member. */
const LOCAL_METHODS = /^\/(?:etcdserverpb\.Maintenance\/|grpc\.health\.v1\.Health\/Check$)/

// The protobuf tags of `RangeRequest.serializable`, `TxnRequest.success`, `TxnRequest.failure` and
// `RequestOp.request_range`.
const SERIALIZABLE_TAG = 7 << 3
const SUCCESS_TAG = (2 << 3) | 2
const FAILURE_TAG = (3 << 3) | 2
const RANGE_TAG = (1 << 3) | 2

const NO_BYTES = new Uint8Array(0)
const reader = new Reader(NO_BYTES)

/** The need of a method, or the function that tells whether its request is serializable. */
type MethodNeed = NonNullable<RequestNeed> | 'none' | ((end: number) => boolean)
/** By path, for the methods that the server has. */
const methodNeeds = new Map<string, MethodNeed>()

/** What a request message needs from the member; undefined if it says nothing about its client. */
export function needOf(
  { method, fields }: Pick<RequestHeaders, 'method' | 'fields'>,
  bytes: Uint8Array,
  start: number,
  end: number,
): RequestNeed {
  const need = methodNeedOf(method?.path ?? '')
  if (need === 'quorum' || need === 'long-lived') return need
  if (need === 'none') return undefined
  if (need !== 'local') {
    reader.bytesIn = bytes
    reader.position = start
    try {
      if (!need(end)) return 'quorum'
    } catch (error) {
      // The decoder rejects this request.
      if (error instanceof WireError) return undefined
      throw error
    } finally {
      reader.bytesIn = NO_BYTES
    }
  }
  return metadataOf(fields, HAS_ALTERNATIVE_HEADER) === 'true' ? undefined : 'local'
}

function methodNeedOf(path: string): MethodNeed {
  let need = methodNeeds.get(path)
  if (need !== undefined) return need
  // Range and RangeStream.
  if (path.startsWith('/etcdserverpb.KV/Range')) need = isSerializableRange
  else if (path === '/etcdserverpb.KV/Txn') need = isSerializableTxn
  else if (QUORUM_SERVICES.test(path))
    need = LONG_LIVED_METHODS.test(path) ? 'long-lived' : 'quorum'
  else need = LOCAL_METHODS.test(path) ? 'local' : 'none'
  methodNeeds.set(path, need)
  return need
}

function isSerializableRange(end: number): boolean {
  while (reader.position < end) {
    const tag = reader.tag()
    if (tag === SERIALIZABLE_TAG) return reader.bool()
    reader.skip(tag, end)
  }
  return false
}

/** Whether all operations of both branches are serializable ranges. */
function isSerializableTxn(end: number): boolean {
  while (reader.position < end) {
    const tag = reader.tag()
    if (tag !== SUCCESS_TAG && tag !== FAILURE_TAG) {
      reader.skip(tag, end)
      continue
    }
    const operationEnd = endOfField(end)
    if (reader.position === operationEnd || reader.tag() !== RANGE_TAG) return false
    if (!isSerializableRange(endOfField(operationEnd))) return false
    reader.position = operationEnd
  }
  return true
}

function endOfField(end: number): number {
  const length = reader.length(end)
  return reader.position + length
}
