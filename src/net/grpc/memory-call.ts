import { type Part, unpooled } from '../../base/bytes/buffer-pool.js'
import { ownedBytes } from '../../base/bytes/owned-bytes.js'
import { isCallerGone, type WaitingCaller } from '../../base/caller-gone.js'
import { invariant } from '../../base/invariant.js'
import type { ChunkedResponse, PeerCertificate, RpcFailure, RpcMethod } from '../../ports/rpc.js'
import type { ClientConnection } from '../clients/client-connection.js'
import { CANCELLED, DEADLINE_EXCEEDED, outOfMemory } from './call-failures.js'
import type { CallHost } from './call-host.js'
import type { ClientCallOptions } from './client-channel.js'
import { concatenate } from './length-prefixed-message.js'
import { RpcError } from './rpc-error.js'
import { ServerCall } from './server-call.js'
import { STATUS } from './status.js'

/** Options of an in-process call. `-bin` metadata values are latin1 strings. */
export interface MemoryCallOptions extends ClientCallOptions {
  /** The client's address, if the call is made on behalf of a client of another protocol. */
  readonly remoteAddress?: string
  readonly peerCertificate?: PeerCertificate | undefined
  /** That client. Unlike an aborted `signal`, its departure does not end the call. */
  readonly client?: WaitingCaller
  /** That client's connection, which counts the call. It counts the bytes of its socket itself. */
  readonly connection?: ClientConnection | undefined
  /** Whether responses count against the memory budget until the caller asks for the next one. */
  readonly countsOutput?: boolean
}

/** The `remoteAddress` of a call that is made on behalf of no remote client. */
export const EMBEDDED_ADDRESS = 'memory'
/** A larger response fails its call while queued output has exhausted the memory budget. */
const EXHAUSTED_RESPONSE_BYTES_MAX = 16 * 1024
/** The objects that keep one response queued, bytes. */
const RESPONSE_OVERHEAD_BYTES = 256

/** Receives one response, `undefined` after the last response, or the failure of the call. */
export interface ResponseReceiver {
  resolve(response: Uint8Array | undefined): void
  /** Receives a chunked response and must close it. If absent, `resolve` gets the whole. */
  resolveChunks?(chunks: ChunkedResponse): void
  reject(error: RpcError): void
}

/** A request that is held back by backpressure. Without `bytes`, it is the half-close. */
interface HeldRequest {
  readonly bytes: Uint8Array | undefined
  onDelivered(): void
}

/** An in-process call. The caller writes encoded requests and reads encoded responses. */
export class MemoryCall extends ServerCall {
  queuedBytes = 0
  readonly remoteAddress: string
  readonly peerCertificate: PeerCertificate | undefined

  /** Called when the call has finished. */
  onFinished: (() => void) | undefined

  readonly #options: MemoryCallOptions
  readonly #responses: Uint8Array[] = []
  readonly #held: HeldRequest[] = []
  readonly #onAbort = (): void => this.cancel(failureOfAbort(this.#options.signal?.reason))
  #receiver: ResponseReceiver | undefined
  /** Whether requests are held back until the caller has read all responses. */
  #isPaused = false
  #failure: RpcFailure | undefined
  /** Reserved for the queued responses and for the one that the caller is processing. */
  #outputBytes = 0
  /** A response was dropped, so no later one may be delivered. */
  #isDropping = false

  constructor(host: CallHost, method: RpcMethod, options: MemoryCallOptions) {
    const nowMs = host.nowMs()
    const deadlineMs = nowMs + (options.timeoutMs ?? Number.POSITIVE_INFINITY)
    super(host, method, nowMs, deadlineMs, options.connection)
    this.#options = options
    this.remoteAddress = options.remoteAddress ?? EMBEDDED_ADDRESS
    this.peerCertificate = options.peerCertificate
  }

  get isAbandoned(): boolean {
    return isCallerGone(this.#options.client)
  }

  metadata(key: string): string | undefined {
    return this.#options.metadata?.[key]
  }

  /** A call that is already aborted or has no time left never reaches its handler. */
  override start(): void {
    const { signal, timeoutMs } = this.#options
    if (signal?.aborted) super.start(failureOfAbort(signal.reason))
    else if (timeoutMs !== undefined && timeoutMs <= 0) super.start(DEADLINE_EXCEEDED)
    else {
      signal?.addEventListener('abort', this.#onAbort)
      super.start()
    }
  }

  /**
   * Sends the next request, or half-closes the call if `bytes` is undefined. Resolves once the
   * handler has received it or the call has finished, so it waits while the call is congested.
   */
  write(bytes: Uint8Array | undefined): Promise<void> {
    if (this.#isPaused && !this.isFinished) {
      return new Promise((resolve) => this.#held.push({ bytes, onDelivered: resolve }))
    }
    this.#deliver(bytes)
    return Promise.resolve()
  }

  /** Sends the only request. A request stream ends with it. */
  writeOnly(bytes: Uint8Array): void {
    this.#deliver(bytes)
    if (this.method.kind === 'bidi-stream') this.#deliver(undefined)
  }

  /** The next response; undefined after the last. Rejects if the call has failed. */
  read(): Promise<Uint8Array | undefined> {
    this.#countOutput()
    const response = this.#responses.shift()
    if (response === undefined) {
      invariant(this.#receiver === undefined, 'at most one read is pending')
      return new Promise((resolve, reject) => this.readWith({ resolve, reject }))
    }
    this.queuedBytes -= response.length
    if (this.#responses.length === 0) this.#resume()
    return Promise.resolve(response)
  }

  /** Like `read`, with callbacks. No response may be queued. */
  readWith(receiver: ResponseReceiver): void {
    invariant(this.#receiver === undefined, 'at most one read is pending')
    this.#receiver = receiver
    if (this.isFinished) this.#deliverStatus()
  }

  /** Cancels an open call and drops its unread responses. */
  cancel(failure: RpcFailure = CANCELLED): void {
    if (this.isFinished) return
    this.#responses.length = 0
    this.queuedBytes = 0
    this.abort(failure)
  }

  override onDeadline(): void {
    this.cancel(DEADLINE_EXCEEDED)
  }

  protected writeEncoded(parts: readonly Part[]): void {
    if (this.#options.countsOutput === true && this.#maybeDrop(parts)) return
    const response = concatenate(parts)
    this.host.observer?.sent(this.method, response.length)
    const receiver = this.#receiver
    if (receiver === undefined) {
      this.#responses.push(ownedBytes(response))
      this.queuedBytes += response.length
      this.#countOutput()
    } else {
      this.#countOutput(response.length)
      this.#receiver = undefined
      receiver.resolve(response)
    }
  }

  protected writeChunkedReply(chunks: ChunkedResponse): void {
    const receiver = this.#receiver
    if (receiver?.resolveChunks !== undefined) {
      this.host.observer?.sent(this.method, chunks.length)
      this.#receiver = undefined
      receiver.resolveChunks(chunks)
      this.end()
      return
    }
    const all: Uint8Array[] = []
    const collect = (parts: readonly Part[]): void => {
      for (const part of parts) all.push(unpooled(part))
    }
    this.streamChunks(chunks, collect, () => this.writeEncoded(all))
  }

  protected writeStatus(failure: RpcFailure | undefined): void {
    this.#failure = failure ?? (this.#isDropping ? outOfMemory('output') : undefined)
    this.#countOutput()
    this.#options.signal?.removeEventListener('abort', this.#onAbort)
    this.onFinished?.()
    for (const held of this.#held.splice(0)) held.onDelivered()
    this.#deliverStatus()
  }

  /** Adjusts the reservation to the queued responses and `deliveredBytes`. */
  #countOutput(deliveredBytes = 0): void {
    const budget = this.host.memory?.budget
    if (budget === undefined || this.#options.countsOutput !== true) return
    const queuedBytes = this.queuedBytes + this.#responses.length * RESPONSE_OVERHEAD_BYTES
    budget.release('output', this.#outputBytes)
    this.#outputBytes = this.isFinished ? 0 : queuedBytes + deliveredBytes
    budget.reserve('output', this.#outputBytes)
  }

  /** Each call gets its own copy of a watch event, so a large one may not fit for all of them. */
  #maybeDrop(parts: readonly Part[]): boolean {
    if (this.#isDropping) return true
    if (!this.isOutputExhausted) return false
    // The fragments of a response arrive together, and are about as large as the first one.
    const bytesMax = EXHAUSTED_RESPONSE_BYTES_MAX + this.#outputBytes
    if (parts.reduce((sum, part) => sum + part.length, 0) <= bytesMax) return false
    this.#isDropping = true
    this.host.memory?.budget.recordRejection('output')
    // A handler does not expect its cancel listener to run while it sends.
    queueMicrotask(() => this.cancel(outOfMemory('output')))
    return true
  }

  #deliver(bytes: Uint8Array | undefined): void {
    if (bytes === undefined) this.onHalfClose()
    else {
      this.onRequest(bytes, 0, bytes.length)
      this.#isPaused = this.isCongested
    }
  }

  /** The caller has read all responses: resumes the handler, and then the held requests. */
  #resume(): void {
    this.onWritable()
    this.#isPaused = this.isCongested
    while (!this.#isPaused) {
      const held = this.#held.shift()
      if (held === undefined) return
      this.#deliver(held.bytes)
      held.onDelivered()
    }
  }

  /** Completes a pending read with the status of the finished call. */
  #deliverStatus(): void {
    const receiver = this.#receiver
    if (receiver === undefined) return
    this.#receiver = undefined
    const failure = this.#failure
    if (failure === undefined || failure.status === STATUS.OK) receiver.resolve(undefined)
    else receiver.reject(new RpcError(failure))
  }
}

/** An RpcError as the abort reason becomes the status of the call. The default is CANCELLED. */
const failureOfAbort = (reason: unknown): RpcFailure =>
  reason instanceof RpcError ? reason : CANCELLED
