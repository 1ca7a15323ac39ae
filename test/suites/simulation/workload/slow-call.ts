import { type Part, unpooled } from '../../../../src/base/bytes/buffer-pool.js'
import type {
  ChunkedResponse,
  RpcFailure,
  RpcMethod,
  StreamCall,
  UnaryCall,
} from '../../../../src/ports/rpc.js'
import type { SimulatedNode } from '../node.js'

/** The encoded messages that the client has received, and the status if it is not OK. */
export interface CallResult {
  readonly messages: readonly Uint8Array[]
  readonly failure: RpcFailure | undefined
  /** Whether the response came in several steps, with other events in between. */
  readonly isChunked: boolean
}

export interface SlowCallOptions {
  readonly node: SimulatedNode
  readonly method: RpcMethod
  readonly remoteAddress: string
  /** How long the client pauses before it reads on, microseconds; 0 = no backpressure. */
  readonly stallUs: () => number
  /** Not called if the process exits first. */
  readonly done: (result: CallResult) => void
}

const CANCELLED: RpcFailure = { status: 1, message: 'the client cancelled the call' }

const joined = (parts: readonly Part[]): Uint8Array => Buffer.concat(parts.map(unpooled))

/** The server's side of a call, as a transport provides it, with a client that may read slowly. */
export class SlowCall implements UnaryCall<unknown>, StreamCall<unknown> {
  readonly remoteAddress: string
  readonly peerCertificate = undefined
  readonly deadlineMs = Number.POSITIVE_INFINITY
  readonly queuedBytes = 0
  isCancelled = false
  readonly #options: SlowCallOptions
  readonly #messages: Uint8Array[] = []
  #chunked: ChunkedResponse | undefined
  #isOver = false
  #isBlocked = false
  #onCancel: (() => void) | undefined
  #onDrain: (() => void) | undefined

  constructor(options: SlowCallOptions) {
    this.#options = options
    this.remoteAddress = options.remoteAddress
  }

  /** Runs the handler. Call it on the node, like every other method. */
  start(encoded: Uint8Array): void {
    const { method } = this.#options
    const request = method.request.decode(encoded)
    if (method.kind === 'unary') method.handle(request, this, encoded)
    else if (method.kind === 'server-stream') method.handle(request, this)
    // A transport reuses the bytes of a request once its handler has returned.
    encoded.fill(0xff)
  }

  cancel(): void {
    if (this.#isOver) return
    this.isCancelled = true
    this.#finish(CANCELLED)
    this.#onCancel?.()
  }

  metadata(): undefined {
    return undefined
  }

  onCancel(listener: () => void): void {
    this.#onCancel = listener
  }

  onDrain(listener: () => void): void {
    this.#onDrain = listener
  }

  reply(response: unknown): void {
    const { method } = this.#options
    if (method.kind !== 'unary') throw new Error('only a unary method replies')
    const chunked = method.inChunks?.(response)
    if (this.#isOver) chunked?.close()
    else if (chunked !== undefined) {
      this.#chunked = chunked
      this.#pull(chunked, [])
    } else {
      this.#messages.push(joined(method.inParts?.(response) ?? [method.response.encode(response)]))
      this.#finish(undefined)
    }
  }

  send(response: unknown): boolean {
    return this.sendEncoded([this.#options.method.response.encode(response)])
  }

  sendEncoded(parts: readonly Part[]): boolean {
    if (this.#isOver) return true
    this.#messages.push(joined(parts))
    if (this.#isBlocked) return false
    const stallUs = this.#options.stallUs()
    if (stallUs === 0) return true
    this.#isBlocked = true
    this.#options.node.defer(stallUs, () => {
      this.#isBlocked = false
      if (!this.#isOver) this.#onDrain?.()
    })
    return false
  }

  end(): void {
    this.#finish(undefined)
  }

  fail(failure: RpcFailure): void {
    this.#finish(failure)
  }

  #pull(chunked: ChunkedResponse, received: Uint8Array[]): void {
    chunked.next((parts) => {
      if (this.#isOver) return
      if ('status' in parts) this.#finish(parts)
      else if (parts.length > 0) {
        received.push(joined(parts))
        this.#options.node.defer(this.#options.stallUs(), () => {
          if (!this.#isOver) this.#pull(chunked, received)
        })
      } else {
        const message = Buffer.concat(received)
        if (message.length !== chunked.length)
          throw new Error(`a response of ${message.length} bytes announced ${chunked.length}`)
        this.#messages.push(message)
        this.#finish(undefined)
      }
    })
  }

  #finish(failure: RpcFailure | undefined): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#chunked?.close()
    const isChunked = this.#chunked !== undefined || this.#messages.length > 1
    this.#options.done({ messages: this.#messages, failure, isChunked })
  }
}
