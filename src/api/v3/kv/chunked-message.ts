import type { ChunkedResponse, RpcFailure } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import { RangeResponse, type ResponseHeader } from '../../../wire/rpc.js'
import type { KeyValueSource } from './key-value-sources.js'
import { KEY_VALUES_FIELD, keyValueParts } from './large-range.js'

/** Key-values of one field of a response, which are produced while they are sent. */
export interface KeyValueSegment {
  readonly source: KeyValueSource
  /** The protobuf field number. */
  readonly field: number
  /** The total size of what `source` will return, including tags and lengths. */
  readonly length: number
}

/** A consecutive part of an encoded message. */
export type Segment = Uint8Array | KeyValueSegment

interface ChunkedMessageOptions {
  /** The fields that the audit log and captures read. */
  readonly header: ResponseHeader | undefined
  readonly succeeded?: boolean | undefined
  /** Called before each chunk is produced. */
  readonly onProgress?: () => void
  readonly onClosed?: () => void
  /** Translates the failure of a source for the client. */
  readonly explain?: (failure: RpcFailure) => RpcFailure
}

export const lengthOf = (segments: readonly Segment[]): number =>
  segments.reduce((sum, { length }) => sum + length, 0)

/** A unary response that is sent in chunks, with backpressure. */
export class ChunkedMessage implements ChunkedResponse {
  readonly header: ChunkedMessageOptions['header']
  readonly succeeded: boolean | undefined
  readonly length: number
  readonly #options: ChunkedMessageOptions
  /** The segments that are not sent yet, last first. */
  readonly #segments: Segment[]

  constructor(segments: readonly Segment[], options: ChunkedMessageOptions) {
    this.header = options.header
    this.succeeded = options.succeeded
    this.length = lengthOf(segments)
    this.#options = options
    this.#segments = segments.filter(({ length }) => length > 0).reverse()
    for (const segment of segments) {
      if (segment.length === 0 && 'source' in segment) segment.source.close()
    }
  }

  next(done: (parts: readonly Uint8Array[] | RpcFailure) => void): void {
    this.#options.onProgress?.()
    if (this.#hasKeyValues) this.#read([], done)
    else setImmediate(done, this.#segments.splice(0).reverse() as Uint8Array[])
  }

  close(): void {
    for (const segment of this.#segments.splice(0)) if ('source' in segment) segment.source.close()
    this.#options.onClosed?.()
  }

  get #hasKeyValues(): boolean {
    return this.#segments.findLastIndex((segment) => 'source' in segment) >= 0
  }

  /** Appends the encoded segments and the next key-values to `parts`. */
  #read(parts: Uint8Array[], done: (parts: readonly Uint8Array[] | RpcFailure) => void): void {
    const segments = this.#segments
    while (segments.at(-1) instanceof Uint8Array) parts.push(segments.pop() as Uint8Array)
    const segment = segments.at(-1) as KeyValueSegment | undefined
    if (segment === undefined) {
      done(parts)
      return
    }
    segment.source.next((kvs) => {
      if ('status' in kvs) done(this.#options.explain?.(kvs) ?? kvs)
      else if (kvs.length > 0) done(parts.concat(keyValueParts(kvs, segment.field)))
      else {
        segments.pop()
        this.#read(parts, done)
      }
    })
  }
}

/** The segments of a RangeResponse. */
export function rangeSegments(
  { header, more, count }: Omit<Encodable<typeof RangeResponse>, 'kvs'>,
  { source, framedBytes }: Readonly<{ source: KeyValueSource; framedBytes: number }>,
): Segment[] {
  const kvs = { source, field: KEY_VALUES_FIELD, length: framedBytes }
  return [RangeResponse.encode({ header }), kvs, RangeResponse.encode({ more, count })]
}

/** For the method table: the chunked form of a response, if it has one. Most do not. */
export const asChunkedMessage = (response: object): ChunkedResponse | undefined =>
  response instanceof ChunkedMessage ? response : undefined
