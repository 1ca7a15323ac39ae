import { isBytes } from '../../../base/any-realm.js'
import type { ChunkedResponse, RpcFailure } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import { RangeResponse, type ResponseHeader } from '../../../wire/rpc.js'
import type { KeyValueSource } from './key-value-sources.js'
import { KEY_VALUES_FIELD, keyValueParts } from './large-range.js'
import type { SendSlots } from './send-slots.js'

/** Key-values of one field of a response, which are produced while they are sent. */
interface KeyValueSegment {
  readonly source: KeyValueSource
  /** The protobuf field number. */
  readonly field: number
  /** The total size of what `source` will return, including tags and lengths. */
  readonly length: number
}

/** A consecutive part of an encoded message. */
export type Segment = Uint8Array | KeyValueSegment

interface ChunkedMessageOptions {
  readonly slots: SendSlots
  /** The fair-queuing key of the call. */
  readonly client: string
  /** The fields that the audit log and captures read. */
  readonly header: ResponseHeader | undefined
  readonly succeeded?: boolean | undefined
  /** Called before each chunk is produced. */
  readonly onProgress?: () => void
  readonly onClosed?: () => void
  /** For a write: turns the cause of a failure into an error that the client does not retry. */
  readonly explain?: ((cause: RpcFailure) => RpcFailure) | undefined
}

/** The cause for `explain` if a response gets no send slot. It must not suggest a retry. */
const NO_SLOT: RpcFailure = { status: 8, message: 'other large responses are not being read' }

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
  /** Set once the first chunk has been requested. */
  #releaseSlot: (() => void) | undefined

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
    const { slots, client, explain, onProgress } = this.#options
    if (this.#releaseSlot === undefined) {
      this.#releaseSlot = slots.acquire(client, (failure) =>
        failure === undefined ? this.next(done) : done(explain?.(NO_SLOT) ?? failure),
      )
      return
    }
    slots.onProgress()
    onProgress?.()
    if (this.#hasKeyValues) this.#read([], done)
    else {
      const rest = this.#segments.splice(0).reverse() as Uint8Array[]
      slots.loop.soon(() => done(rest))
    }
  }

  close(): void {
    for (const segment of this.#segments.splice(0)) if ('source' in segment) segment.source.close()
    this.#releaseSlot?.()
    this.#options.onClosed?.()
  }

  get #hasKeyValues(): boolean {
    return this.#segments.findLastIndex((segment) => 'source' in segment) >= 0
  }

  /** Appends the encoded segments and the next key-values to `parts`. */
  #read(parts: Uint8Array[], done: (parts: readonly Uint8Array[] | RpcFailure) => void): void {
    const segments = this.#segments
    while (isBytes(segments.at(-1))) parts.push(segments.pop() as Uint8Array)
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
