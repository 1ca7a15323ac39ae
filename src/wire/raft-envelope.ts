/**
 * Reads and writes the envelope of a normal Raft entry without touching the operation inside. A
 * put's canonical bytes go from the socket into the Raft log unchanged, and its proposer applies it
 * without decoding it again.
 */
import { type RequestId, requestId } from '../base/ids.js'
import { invariant } from '../base/invariant.js'
import type { Codec } from './codec.js'
import { BACK_BYTES, claimPadding, FRONT_BYTES, PADDED_BYTES_MIN } from './padded-buffer.js'
import { InternalRaftRequest, RequestHeader } from './raft-request.js'
import { Reader, WireError } from './reader.js'
import type { PutRequest } from './rpc.js'
import { SlabWriter } from './slab-writer.js'
import { V2Request } from './v2-request.js'
import { unwrapV2 } from './wrapped-v2.js'
import { Writer } from './writer.js'

/** The operations of InternalRaftRequest by name. */
export type Operation = Exclude<keyof InternalRaftRequest, 'ID' | 'v2' | 'header'>

/** A v3 operation with its decoded request. */
export type V3Request = {
  readonly [Name in Operation]: {
    readonly kind: 'v3'
    readonly id: RequestId
    readonly header: RequestHeader | undefined
    readonly operation: Name
    readonly request: NonNullable<InternalRaftRequest[Name]>
  }
}[Operation]

type WithoutEnvelope<Request> = Request extends V3Request
  ? Pick<Request, 'operation' | 'request'>
  : never

/** An operation with its request, without the header that names the caller. */
export type OperationRequest = WithoutEnvelope<V3Request>

/**
 * The request in a normal entry. `noop` is the empty entry of a new leader; `unknown` is a request
 * from a newer version with no known operation.
 */
export type EntryRequest =
  | { readonly kind: 'noop' }
  | {
      readonly kind: 'unknown'
      readonly id: RequestId
      /** The number of the first unknown field, if any. */
      readonly field: number | undefined
    }
  | { readonly kind: 'v2'; readonly id: RequestId; readonly request: V2Request }
  | V3Request

const payloads = new SlabWriter()
/** Maximum size of the envelope, excluding the user name. */
const ENVELOPE_BYTES_MAX = 64
/** Maximum number of UTF-8 bytes per UTF-16 code unit. */
const UTF8_BYTES_MAX = 3
const HEADER_TAG = 100 * 8 + 2
const V2_TAG = 2 * 8 + 2
const NO_ID = requestId(0n)

/** Writes into the spare space around a message. It holds no buffer between uses. */
const inPlace = new Writer(0)
const NO_BYTES = inPlace.buffer

/**
 * Wraps an encoded operation in an entry payload. A large operation with spare space around it is
 * wrapped in place.
 */
export function sealEncoded(
  operation: Operation,
  encoded: Uint8Array,
  header: RequestHeader,
): Uint8Array {
  const field = InternalRaftRequest.fields[operation]?.number ?? 0
  const nameBytes = (header.username?.length ?? 0) * UTF8_BYTES_MAX
  const before = field < 100
  if (
    encoded.length >= PADDED_BYTES_MIN &&
    before &&
    nameBytes + ENVELOPE_BYTES_MAX <= BACK_BYTES
  ) {
    const padded = claimPadding(encoded)
    if (padded !== undefined) return sealInPlace(padded, field, encoded.length, header)
  }
  const writer = payloads.begin(encoded.length + nameBytes + ENVELOPE_BYTES_MAX)
  if (!before) sealHeader(header, writer)
  if (field < 16) writer.buffer[writer.position++] = field * 8 + 2
  else writer.uint32(field * 8 + 2)
  writer.bytes(encoded)
  if (before) sealHeader(header, writer)
  return payloads.end()
}

function varintSize(value: number): number {
  let bytes = 1
  for (let rest = value >>> 7; rest > 0; rest >>>= 7) bytes++
  return bytes
}

/**
 * Wraps in place: `padded` holds the operation's `length` bytes after FRONT_BYTES of spare space.
 */
function sealInPlace(
  padded: Uint8Array,
  field: number,
  length: number,
  header: RequestHeader,
): Uint8Array {
  const tag = field * 8 + 2
  const start = FRONT_BYTES - varintSize(tag) - varintSize(length)
  inPlace.buffer = padded
  inPlace.position = start
  inPlace.uint32(tag)
  inPlace.uint32(length)
  inPlace.position = FRONT_BYTES + length
  sealHeader(header, inPlace)
  invariant(inPlace.buffer === padded, 'the header fits after the operation')
  const payload = padded.subarray(start, inPlace.position)
  inPlace.buffer = NO_BYTES
  return payload
}

/**
 * The request that `data`, a put wrapped by `sealEncoded`, would decode to. `put` is the decoded
 * form of `encoded`. Its key and value are replaced with views of `data`, which stay valid.
 */
export function sealedPut(
  data: Uint8Array,
  encoded: Uint8Array,
  put: PutRequest,
  header: RequestHeader,
): V3Request {
  let start = 2
  for (let rest = encoded.length >>> 7; rest > 0; rest >>>= 7) start++
  const { key, value } = put
  // `subarray` looks up the species constructor first, and takes twice as long.
  const { buffer, byteOffset } = data
  const shift = byteOffset + start - encoded.byteOffset
  const request = {
    key: new Uint8Array(buffer, key.byteOffset + shift, key.length),
    value:
      value.length === 0 ? value : new Uint8Array(buffer, value.byteOffset + shift, value.length),
    lease: put.lease,
    prevKv: put.prevKv,
    ignoreValue: put.ignoreValue,
    ignoreLease: put.ignoreLease,
  }
  return { kind: 'v3', id: header.ID, header, operation: 'put', request }
}

/** Like `sealEncoded`, for an operation that is not encoded yet. */
export function seal<Init>(
  operation: Operation,
  codec: Codec<unknown, Init>,
  request: Init,
  header: RequestHeader,
): Uint8Array {
  return sealEncoded(operation, codec.encode(request), header)
}

function sealHeader(header: RequestHeader, writer: Writer): void {
  writer.uint32(HEADER_TAG)
  const start = writer.open()
  RequestHeader.write(header, writer)
  writer.close(start)
}

/**
 * The request id in an entry's payload, without decoding the operation. 0n if there is none, or if
 * the whole payload would have to be decoded (v2 requests).
 */
export function peekRequestId(data: Uint8Array): RequestId {
  const reader = new Reader(data)
  const end = data.length
  try {
    while (reader.position < end) {
      const tag = reader.tag()
      if (tag === V2_TAG) return NO_ID
      if (tag === HEADER_TAG) {
        const headerEnd = reader.length(end) + reader.position
        while (reader.position < headerEnd) {
          const inner = reader.tag()
          if (inner === 8) return requestId(reader.id())
          reader.skip(inner, headerEnd)
        }
        return NO_ID
      }
      reader.skip(tag, end)
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
  }
  return NO_ID
}

/** Decodes an operation as it is passed to `sealEncoded`. */
export function openOperation(operation: Operation, encoded: Uint8Array): OperationRequest {
  const codec = InternalRaftRequest.fields[operation]?.message?.()
  invariant(codec !== undefined, 'each operation is a message')
  return { operation, request: codec.decode(encoded) } as OperationRequest
}

/** The operations by field number: their names and codecs. */
const OPERATIONS: ReadonlyMap<
  number,
  { readonly name: Operation; readonly codec: Codec<unknown, unknown> }
> = new Map(
  Object.entries(InternalRaftRequest.fields).flatMap(([name, { number, message }]) =>
    message === undefined || name === 'v2' || name === 'header'
      ? []
      : [[number, { name: name as Operation, codec: message() }] as const],
  ),
)

/**
 * Decodes a normal entry as etcd does: first as InternalRaftRequest, strictly; when that fails, as
 * a v2 Request. Throws WireError when it is neither.
 */
export function openEntry(payload: Uint8Array): EntryRequest {
  const data = unwrapV2(payload)
  if (data.length === 0) return { kind: 'noop' }
  if (isPlainV2(data)) return openV2(V2Request.decode(data))
  return openV3(data) ?? openV2(V2Request.decode(data))
}

const ID_TAG = 8
/**
 * The methods of a v2 Request. None of them is a V2Request message: their bytes are illegal tags.
 */
const V2_METHODS = ['PUT', 'GET', 'POST', 'QGET', 'SYNC', 'DELETE'].map((name) =>
  new TextEncoder().encode(name),
)

/** Offset of the method in a v2 Request that starts with its id; -1 for any other entry. */
function methodStart(data: Uint8Array): number {
  if (data[0] !== ID_TAG) return -1
  let at = 1
  while (((data[at] ?? 0) & 0x80) !== 0) at++
  return data[at + 1] === V2_TAG ? at + 2 : -1
}

/**
 * Whether an entry is a v2 Request that begins as etcd and we write it: id, then method. Decoding
 * it as InternalRaftRequest would fail, at the cost of an error with its stack for each entry.
 */
export function isPlainV2(data: Uint8Array): boolean {
  const start = methodStart(data)
  if (start === -1) return false
  const length = data[start]
  return V2_METHODS.some(
    (method) =>
      method.length === length && method.every((byte, at) => data[start + 1 + at] === byte),
  )
}

/** The request of an entry that expires v2 keys; undefined, quickly, for any other entry. */
export function peekV2Sync(payload: Uint8Array): V2Request | undefined {
  const data = unwrapV2(payload)
  const start = methodStart(data)
  if (start === -1 || data[start + 1] !== 'S'.charCodeAt(0) || !isPlainV2(data)) return undefined
  return V2Request.decode(data)
}

/**
 * The request id of an entry that starts like a v2 Request; otherwise undefined, quickly for v3.
 */
export function peekV2RequestId(data: Uint8Array): RequestId | undefined {
  if (methodStart(data) === -1) return undefined
  return requestId(new Reader(data, 1).id())
}

/** Tags of the operations that change keys and nothing else. */
const KEY_CHANGE_TAGS: readonly (number | undefined)[] = (
  ['put', 'deleteRange', 'txn'] as const
).map((name) => (InternalRaftRequest.fields[name]?.number ?? 0) * 8 + 2)

/**
 * Whether an entry starts as etcd and we encode a put, deletion or transaction: with the operation,
 * optionally after the id. Nothing is decoded.
 */
export function isKeyChange(data: Uint8Array): boolean {
  return KEY_CHANGE_TAGS.includes(operationTag(data))
}

function operationTag(data: Uint8Array): number | undefined {
  if (data[0] !== ID_TAG) return data[0]
  let at = 1
  while (((data[at] ?? 0) & 0x80) !== 0) at++
  return data[at + 1]
}

function openV2(request: V2Request): EntryRequest {
  return { kind: 'v2', id: request.ID, request }
}

/** Reads the envelope field by field, without making an object of all its possible operations. */
function openV3(data: Uint8Array): EntryRequest | undefined {
  try {
    return scanV3(new Reader(data), data.length)
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}

function scanV3(reader: Reader, end: number): EntryRequest {
  let id = NO_ID
  let header: RequestHeader | undefined
  let operation: Operation | undefined
  let request: unknown
  let v2: V2Request | undefined
  let unknownField: number | undefined
  while (reader.position < end) {
    const tag = reader.tag()
    const known = OPERATIONS.get(tag >>> 3)
    if (known !== undefined) {
      expectNested(tag)
      const length = reader.length(end)
      operation = known.name
      request = known.codec.read(reader, reader.position + length)
    } else if (tag >>> 3 === 100) {
      expectNested(tag)
      const length = reader.length(end)
      header = RequestHeader.read(reader, reader.position + length)
    } else if (tag >>> 3 === 2) {
      expectNested(tag)
      const length = reader.length(end)
      v2 = V2Request.read(reader, reader.position + length)
    } else if (tag >>> 3 === 1) {
      if ((tag & 7) !== 0) throw new WireError('proto: wrong wireType of ID')
      id = requestId(reader.id())
    } else {
      unknownField ??= tag >>> 3
      reader.skip(tag, end)
    }
  }
  if (v2 !== undefined) return openV2(v2)
  if (id === 0n && header !== undefined) id = header.ID
  if (operation === undefined) return { kind: 'unknown', id, field: unknownField }
  return { kind: 'v3', id, header, operation, request } as V3Request
}

function expectNested(tag: number): void {
  if ((tag & 7) !== 2)
    throw new WireError(`proto: wrong wireType = ${tag & 7} for field ${tag >>> 3}`)
}
