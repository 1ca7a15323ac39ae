/** Large answers to ranges. They are not made into one piece: others would wait meanwhile. */
import { lendPart } from '../../base/lent-parts.js'
import type { PiecedResponse, RpcFailure } from '../../ports/rpc.js'
import { type Encodable, preEncodedBytes } from '../../wire/codec.js'
import { RangeResponse } from '../../wire/rpc.js'
import type { KeyValueSource } from './key-value-sources.js'

/** Key-values of fewer bytes are copied once more with the rest of the answer. */
const LARGE_BYTES_MIN = 64 * 1024
/** Smaller key-values are copied together: each part of an answer has a price of its own. */
const REFERENCED_BYTES_MIN = 4096
const PART_BYTES = 64 * 1024
/** Answers with more bytes of key-values leave in pieces. */
export const PIECED_BYTES_MIN = 1024 * 1024
export const TOO_LARGE: RpcFailure = {
  status: 8,
  message: 'the answer does not fit into memory; ask for fewer keys, or in the order of keys',
}
/** Field 2 with a length: a key-value. */
const KEY_VALUE_TAG = 2 * 8 + 2

/**
 * A large answer in parts which together are its encoding. Key-values are as they were stored: made
 * into one piece, an answer of megabytes would be copied several times.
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
 * Encoded key-values as they stand in an answer. Small ones are copied into buffers of their size,
 * large ones are parts of their own behind their length.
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
    const part = lendPart(bytes + (large === undefined ? 0 : framedBytes(large) - length))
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

/** Writes the tag and the length of a key-value; returns the place behind them. */
function writeFrame(part: Uint8Array, start: number, length: number): number {
  let at = start
  part[at++] = KEY_VALUE_TAG
  let rest = length
  for (; rest > 0x7f; rest >>>= 7) part[at++] = (rest & 0x7f) | 0x80
  part[at++] = rest
  return at
}

/** Bytes that an encoded key-value takes in an answer: with its tag and its length. */
export function framedBytes({ length }: Uint8Array): number {
  let bytes = 2 + length
  for (let left = length >>> 7; left > 0; left >>>= 7) bytes++
  return bytes
}

/** An answer whose key-values leave as the client takes them. */
export class RangeInPieces implements PiecedResponse {
  readonly header: Encodable<typeof RangeResponse>['header']
  readonly length: number
  readonly #source: KeyValueSource
  /** The encoding in front of the key-values, until it is given; and what is behind them. */
  #head: Uint8Array | undefined
  #tail: Uint8Array | undefined

  /** `framedBytes`: what `source` will give, each with its frame. */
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

/** For the table of methods: most answers are in one piece. */
export const rangeInPieces = (response: object): PiecedResponse | undefined =>
  response instanceof RangeInPieces ? response : undefined
