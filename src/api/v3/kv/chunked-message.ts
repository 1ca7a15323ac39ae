import { isBytes } from '../../../base/any-realm.js'
import type { Part } from '../../../base/bytes/buffer-pool.js'
import { invariant } from '../../../base/invariant.js'
import type { ChunkedResponse, RpcFailure } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import { RangeResponse, type ResponseHeader } from '../../../wire/rpc.js'
import { lengthOf } from './large-range.js'
import type { SendSlots } from './send-slots.js'

/** A consecutive part of a message: encoded, or key-values that are read as they are sent. */
export type Segment = Uint8Array | ChunkedResponse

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
  #sentBytes = 0
  #isClosed = false

  constructor(segments: readonly Segment[], options: ChunkedMessageOptions) {
    this.header = options.header
    this.succeeded = options.succeeded
    this.length = lengthOf(segments)
    this.#options = options
    this.#segments = segments.filter(({ length }) => length > 0).reverse()
    for (const segment of segments) {
      if (segment.length === 0 && !isBytes(segment)) segment.close()
    }
  }

  next(done: (parts: readonly Part[] | RpcFailure) => void): void {
    const { slots, client, explain, onProgress } = this.#options
    if (this.#releaseSlot === undefined) {
      this.#releaseSlot = slots.acquire(client, (failure) =>
        failure === undefined ? this.next(done) : done(explain?.(NO_SLOT) ?? failure),
      )
      return
    }
    onProgress?.()
    const endChunk = slots.beginChunk()
    const deliver: typeof done = (parts) => {
      endChunk()
      if (!('status' in parts) && !this.#isClosed) this.#count(lengthOf(parts))
      done(parts)
    }
    if (this.#hasKeyValues) this.#read([], deliver)
    else {
      const rest = this.#segments.splice(0).reverse() as Uint8Array[]
      slots.loop.soon(() => deliver(rest))
    }
  }

  close(): void {
    this.#isClosed = true
    for (const segment of this.#segments.splice(0)) if (!isBytes(segment)) segment.close()
    this.#releaseSlot?.()
    this.#options.onClosed?.()
  }

  /** The length precedes the message, so a client would misread any other number of bytes. */
  #count(chunkBytes: number): void {
    this.#sentBytes += chunkBytes
    invariant(
      chunkBytes === 0 ? this.#sentBytes === this.length : this.#sentBytes <= this.length,
      'a chunked message sends exactly its announced length',
    )
  }

  get #hasKeyValues(): boolean {
    return this.#segments.findLastIndex((segment) => !isBytes(segment)) >= 0
  }

  /** Appends the encoded segments and the next key-values to `parts`. */
  #read(parts: Part[], done: (parts: readonly Part[] | RpcFailure) => void): void {
    const segments = this.#segments
    while (isBytes(segments.at(-1))) parts.push(segments.pop() as Uint8Array)
    const segment = segments.at(-1) as ChunkedResponse | undefined
    if (segment === undefined) {
      done(parts)
      return
    }
    segment.next((kvs) => {
      if ('status' in kvs) done(this.#options.explain?.(kvs) ?? kvs)
      else if (kvs.length > 0) done(parts.concat(kvs))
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
  kvs: ChunkedResponse,
): Segment[] {
  return [RangeResponse.encode({ header }), kvs, RangeResponse.encode({ more, count })]
}

/** For the method table: the chunked form of a response, if it has one. Most do not. */
export const asChunkedMessage = (response: object): ChunkedResponse | undefined =>
  response instanceof ChunkedMessage ? response : undefined
