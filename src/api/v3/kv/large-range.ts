/** Encodes large range responses in parts or chunks. One big buffer would block other requests. */
import { acquireBuffer } from '../../../base/bytes/buffer-pool.js'
import type { ChunkedResponse, RpcFailure } from '../../../ports/rpc.js'
import { type Encodable, preEncodedBytes } from '../../../wire/codec.js'
import { RangeResponse } from '../../../wire/rpc.js'
import type { KeyValueSource } from './key-value-sources.js'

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
/** Field 2, length-delimited: a key-value. */
const KEY_VALUE_TAG = 2 * 8 + 2

/**
 * Encodes a large response as parts that refer to the stored key-values. Joining them would copy
 * megabytes several times. Returns `undefined` for a small response.
 */
export function rangeInParts(
  response: Encodable<typeof RangeResponse>,
): readonly Uint8Array[] | undefined {
  const { header, kvs = [], more, count } = response
  const isJoined = kvs instanceof Uint8Array
  const isSmall = isJoined
    ? kvs.length < REFERENCED_BYTES_MIN
    : preEncodedBytes(kvs) < LARGE_BYTES_MIN
  if (isSmall) return undefined
  const parts = isJoined ? [kvs] : keyValueParts(kvs as readonly unknown[] as readonly Uint8Array[])
  return [RangeResponse.encode({ header }), ...parts, RangeResponse.encode({ more, count })]
}

/**
 * Frames encoded key-values for a response. Small ones are copied into shared parts; a large one is
 * its own part, after its tag and length.
 */
function keyValueParts(kvs: readonly Uint8Array[]): readonly Uint8Array[] {
  const parts: Uint8Array[] = []
  for (let from = 0; from < kvs.length; ) {
    let to = from
    let bytes = 0
    let length = 0
    for (; to < kvs.length && bytes < PART_BYTES; to++) {
      length = (kvs[to] as Uint8Array).length
      if (length >= REFERENCED_BYTES_MIN) break
      bytes += length + (length < 0x80 ? 2 : 3)
    }
    const large = length >= REFERENCED_BYTES_MIN ? kvs[to] : undefined
    const part = acquireBuffer(bytes + (large === undefined ? 0 : framedBytes(large) - length))
    let at = 0
    for (; from < to; from++) {
      const kv = kvs[from] as Uint8Array
      at = writeFrame(part, at, kv.length)
      part.set(kv, at)
      at += kv.length
    }
    parts.push(part)
    if (large === undefined) continue
    at = writeFrame(part, at, length)
    parts.push(large)
    from++
  }
  return parts
}

/** Writes the tag and the length of a key-value; returns the position after them. */
function writeFrame(part: Uint8Array, start: number, length: number): number {
  let at = start
  part[at++] = KEY_VALUE_TAG
  let rest = length
  for (; rest > 0x7f; rest >>>= 7) part[at++] = (rest & 0x7f) | 0x80
  part[at++] = rest
  return at
}

/** The size of an encoded key-value in a response, including its tag and length. */
export function framedBytes({ length }: Uint8Array): number {
  let bytes = 2 + length
  for (let left = length >>> 7; left > 0; left >>>= 7) bytes++
  return bytes
}

/** A range response that is sent in chunks, with backpressure. */
export class ChunkedRange implements ChunkedResponse {
  readonly header: Encodable<typeof RangeResponse>['header']
  readonly length: number
  readonly #source: KeyValueSource
  /** The encoded fields before and after the key-values, each until it is sent. */
  #head: Uint8Array | undefined
  #tail: Uint8Array | undefined

  /** `framedBytes` is the total size of what `source` will return, including tags and lengths. */
  constructor(
    response: Omit<Encodable<typeof RangeResponse>, 'kvs'>,
    source: KeyValueSource,
    framedBytes: number,
  ) {
    const { header, ...rest } = response
    this.header = header
    this.#source = source
    this.#head = RangeResponse.encode({ header })
    this.#tail = RangeResponse.encode(rest)
    this.length = this.#head.length + framedBytes + this.#tail.length
  }

  next(done: (parts: readonly Uint8Array[] | RpcFailure) => void): void {
    const tail = this.#tail
    if (tail === undefined) {
      setImmediate(done, [])
      return
    }
    this.#source.next((kvs) => {
      if ('status' in kvs) {
        done(kvs)
        return
      }
      const parts = this.#head === undefined ? [] : [this.#head]
      this.#head = undefined
      if (kvs.length > 0) done([...parts, ...keyValueParts(kvs)])
      else {
        this.#tail = undefined
        done([...parts, tail])
      }
    })
  }

  close(): void {
    this.#source.close()
  }
}

/** For the method table: the chunked form of a response, if it has one. Most do not. */
export const asChunkedRange = (response: object): ChunkedResponse | undefined =>
  response instanceof ChunkedRange ? response : undefined
