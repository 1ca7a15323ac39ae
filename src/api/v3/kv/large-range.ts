/** Encodes large range responses in parts. One big buffer would block other requests. */

import { isBytes } from '../../../base/any-realm.js'
import {
  acquirePart,
  bytesOf,
  type Part,
  type PooledBuffer,
} from '../../../base/bytes/buffer-pool.js'
import { threshold } from '../../../base/fault-injection/buggify.js'
import { framedBytes, writeFrame } from '../../../core/mvcc/range/key-value-fields.js'
import { asKeyValues } from '../../../core/mvcc/stored-key-value.js'
import type { RpcFailure } from '../../../ports/rpc.js'
import { type Encodable, preEncodedBytes } from '../../../wire/codec.js'
import type { KeyValue } from '../../../wire/mvccpb.js'
import { RangeResponse, type ResponseHeader } from '../../../wire/rpc.js'

/** Below this total size, key-values are copied into one buffer with the rest of the response. */
const LARGE_BYTES_MIN = 64 * 1024
/** Smaller key-values are copied together, because each part has a fixed overhead. */
const REFERENCED_BYTES_MIN = 4096
const PART_BYTES = 64 * 1024
/** A response with more bytes of key-values is sent in chunks. */
export const CHUNKED_BYTES_MIN = 1024 * 1024
export const TOO_LARGE: RpcFailure = {
  status: 8,
  message: 'the response does not fit into memory; request fewer keys, or sort by key',
}
/** The field number of `kvs` in a RangeResponse. */
export const KEY_VALUES_FIELD = 2
/** A tag of one byte, and a length of up to 53 bits. */
const PREFIX_BYTES_MAX = 9

/** The response to a get of one large value. `rangeInParts` takes over its buffer. */
export class PooledKeyValueResponse {
  readonly header: ResponseHeader
  readonly kv: PooledBuffer
  readonly count = 1

  /** Takes over `kv`, an encoded KeyValue. */
  constructor(header: ResponseHeader, kv: PooledBuffer) {
    this.header = header
    this.kv = kv
  }

  /** A copy, for an encoder that does not take parts. */
  get kvs(): readonly KeyValue[] {
    return asKeyValues([this.kv.bytes.slice()])
  }
}

/**
 * Encodes a large response as parts that refer to the stored key-values. Joining them would copy
 * megabytes several times. Returns `undefined` for a small response.
 */
export function rangeInParts(
  response: Encodable<typeof RangeResponse>,
): readonly Part[] | undefined {
  if (response instanceof PooledKeyValueResponse) {
    const { header, kv, count } = response
    const prefix = fieldPrefix(KEY_VALUES_FIELD, kv.length)
    return [RangeResponse.encode({ header }), prefix, kv, RangeResponse.encode({ count })]
  }
  const { header, kvs = [], more, count } = response
  const isJoined = isBytes(kvs)
  const isSmall = isJoined
    ? kvs.length < REFERENCED_BYTES_MIN
    : preEncodedBytes(kvs) < threshold('range/large-bytes', LARGE_BYTES_MIN)
  if (isSmall) return undefined
  const parts = isJoined ? [kvs] : keyValueParts(kvs as readonly unknown[] as readonly Uint8Array[])
  return [RangeResponse.encode({ header }), ...parts, RangeResponse.encode({ more, count })]
}

/**
 * Frames encoded key-values for a response. Small ones are copied into shared parts; a large one is
 * its own part, after its tag and length.
 */
export function keyValueParts(
  kvs: readonly Uint8Array[],
  field = KEY_VALUES_FIELD,
): readonly Part[] {
  const parts: Part[] = []
  const partBytes = threshold('range/part-bytes', PART_BYTES)
  const referencedBytesMin = threshold('range/referenced-bytes', REFERENCED_BYTES_MIN)
  for (let from = 0; from < kvs.length; ) {
    let to = from
    let bytes = 0
    let length = 0
    for (; to < kvs.length && bytes < partBytes; to++) {
      length = (kvs[to] as Uint8Array).length
      if (length >= referencedBytesMin) break
      bytes += length + (length < 0x80 ? 2 : 3)
    }
    const large = length >= referencedBytesMin ? kvs[to] : undefined
    const part = acquirePart(bytes + (large === undefined ? 0 : framedBytes(length) - length))
    const into = bytesOf(part)
    let at = 0
    for (; from < to; from++) {
      const kv = kvs[from] as Uint8Array
      at = writeFrame(into, at, field, kv.length)
      into.set(kv, at)
      at += kv.length
    }
    parts.push(part)
    if (large === undefined) continue
    writeFrame(into, at, field, length)
    parts.push(large)
    from++
  }
  return parts
}

/** The tag and the length that precede a message field. */
export function fieldPrefix(field: number, length: number): Uint8Array {
  const prefix = new Uint8Array(PREFIX_BYTES_MAX)
  return prefix.subarray(0, writeFrame(prefix, 0, field, length))
}

/** The total size of the parts or segments of a message, bytes. */
export const lengthOf = (parts: readonly Readonly<{ length: number }>[]): number =>
  parts.reduce((sum, { length }) => sum + length, 0)
