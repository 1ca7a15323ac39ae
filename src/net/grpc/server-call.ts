import type { Part } from '../../base/bytes/buffer-pool.js'
import { isCallerGone } from '../../base/caller-gone.js'
import type { ErrorCode } from '../../base/errors.js'
import { InvariantViolation } from '../../base/invariant.js'
import type {
  ChunkedResponse,
  PeerCertificate,
  RequestListener,
  RpcFailure,
  RpcMethod,
  StreamCall,
  UnaryCall,
  UnaryMethod,
} from '../../ports/rpc.js'
import { ELEMENTS_UNLIMITED, Reader, TooManyElements } from '../../wire/reader.js'
import { CallMeter } from '../clients/call-meter.js'
import type { ClientConnection } from '../clients/client-connection.js'
import {
  DEADLINE_EXCEEDED,
  failureOfHandler,
  malformedRequest,
  NO_REQUEST,
  outOfMemory,
  SECOND_REQUEST,
  tooManyElements,
} from './call-failures.js'
import type { CallHost } from './call-host.js'
import { ELEMENT_BYTES, UNCOUNTED_REQUEST_BYTES } from './call-memory.js'
import { ChunkSender } from './chunk-sender.js'
import type { DeadlineEntry } from './deadline-wheel.js'
import { STATUS } from './status.js'

/**
 * Requests that a client may send on a stream whose responses it does not read, while queued output
 * has exhausted the memory budget.
 */
export const CONGESTED_REQUESTS_MAX = 256

const reader = new Reader(new Uint8Array(0))

/**
 * The server side of one gRPC call, on any transport. It invokes the handler, and implements
 * cancellation, deadlines, backpressure and call metrics.
 *
 * A call is open until it finishes, which happens exactly once:
 * - the handler finishes it with `reply`, `end` or `fail`, or by throwing; or
 * - it is cancelled (`abort`) by the client, by its deadline or by an invalid request. Only then
 *   does the handler's cancel listener run.
 *
 * A finished call ignores all further requests and responses. Responses that were queued before may
 * still be in flight.
 *
 * A transport is a subclass, so that a call is a single object. It reports what the client does
 * with `start`, `onRequest`, `onHalfClose`, `onWritable` and `abort`, and implements the `write`
 * methods.
 */
export abstract class ServerCall implements DeadlineEntry, UnaryCall<unknown>, StreamCall<unknown> {
  wheelTick = -1
  wheelNext: DeadlineEntry | undefined = undefined
  wheelPrevious: DeadlineEntry | undefined = undefined
  isCancelled = false
  /** Responses that were passed to `send`. Read-only for other classes. */
  sentCount = 0
  readonly deadlineMs: number
  readonly meter: CallMeter | undefined

  protected readonly host: CallHost
  protected readonly method: RpcMethod
  readonly #startedMs: number
  #isFinished = false
  #hasRequest = false
  #isHalfClosed = false
  /** Reserved for the only request of the call, which the handler may keep until it finishes. */
  #requestBytes = 0
  #needsDrain = false
  #requestListener: RequestListener<unknown> | undefined
  #cancelListener: (() => void) | undefined
  #drainListener: (() => void) | undefined
  #chunkSender: ChunkSender | undefined

  /** Both times are on the clock of `host.nowMs`. Only the observer uses `startedMs`. */
  constructor(
    host: CallHost,
    method: RpcMethod,
    startedMs: number,
    deadlineMs: number,
    client?: ClientConnection,
  ) {
    this.meter = client && new CallMeter(client, this)
    this.host = host
    this.method = method
    this.#startedMs = startedMs
    this.deadlineMs = deadlineMs
  }

  // Called by the handler.

  abstract metadata(key: string): string | undefined
  abstract readonly remoteAddress: string
  abstract readonly peerCertificate: PeerCertificate | undefined
  abstract readonly queuedBytes: number

  get isFinished(): boolean {
    return this.#isFinished
  }

  /** Whether the call can wait forever, so that a graceful shutdown does not wait for it. */
  get isUnbounded(): boolean {
    const { isUnbounded = false } = this.method
    if (this.#requestListener === undefined) return isUnbounded && this.#hasRequest
    return isUnbounded || !this.#isHalfClosed
  }

  onCancel(listener: () => void): void {
    this.#cancelListener = listener
  }

  onDrain(listener: () => void): void {
    this.#drainListener = listener
  }

  waitForThrottle(bytes: number, done: (failure: ErrorCode | undefined) => void): void {
    this.meter?.waitForThrottle({
      bytes,
      isGone: () => this.#isFinished || isCallerGone(this),
      done: (failure) => this.#notify(this.#isFinished ? undefined : () => done(failure)),
    })
  }

  reply(response: unknown): void {
    const { method } = this
    const chunks = method.kind === 'unary' ? method.inChunks?.(response) : undefined
    if (this.#isFinished) chunks?.close()
    else if (chunks !== undefined) this.writeChunkedReply(chunks)
    else {
      this.writeReply(response)
      this.#finish(undefined)
    }
  }

  send(response: unknown): boolean {
    this.sentCount++
    if (!this.#isFinished) this.writeMessage(response)
    return this.canSendMore()
  }

  sendEncoded(parts: readonly Part[]): boolean {
    if (!this.#isFinished) this.writeEncoded(parts)
    return this.canSendMore()
  }

  /** False while the call is congested. The drain listener then runs once it no longer is. */
  canSendMore(): boolean {
    if (!this.isCongested) return true
    this.#needsDrain = true
    return false
  }

  end(): void {
    this.#finish(undefined)
  }

  fail(failure: RpcFailure): void {
    this.#finish(failure)
  }

  // Called by the transport.

  /**
   * Starts the call. The handler of a method with a request stream runs now, any other handler when
   * its request arrives. With `failure`, the call is cancelled before any handler runs.
   */
  start(failure?: RpcFailure): void {
    const { host, method } = this
    host.observer?.started(method)
    if (failure !== undefined) {
      this.abort(failure)
      return
    }
    if (this.deadlineMs !== Number.POSITIVE_INFINITY) host.deadlines?.add(this, this.deadlineMs)
    if (method.kind !== 'client-stream' && method.kind !== 'bidi-stream') return
    try {
      this.#requestListener = method.handle(this)
    } catch (error) {
      this.failWithError(error)
    }
  }

  /** Decodes one uncompressed request message and passes it to the handler. */
  onRequest(bytes: Uint8Array, start: number, end: number): void {
    if (this.#isFinished) return
    if (this.#hasRequest && this.#requestListener === undefined) {
      this.abort(SECOND_REQUEST)
      return
    }
    const { method } = this
    this.#hasRequest = true
    this.host.observer?.received(method, end - start)
    const elementsMax = this.host.memory?.elementsMax ?? ELEMENTS_UNLIMITED
    let request: unknown
    try {
      reader.bytesIn = bytes
      reader.position = start
      reader.elementsLeft = elementsMax
      request = method.request.read(reader, end)
    } catch (error) {
      if (error instanceof InvariantViolation) this.failWithError(error)
      else if (error instanceof TooManyElements) this.abort(tooManyElements(elementsMax))
      else this.abort(malformedRequest(error as Error))
      return
    }
    if (!this.#reserveRequest(end - start, elementsMax - reader.elementsLeft)) {
      this.abort(outOfMemory('requests'))
      return
    }
    try {
      if (method.kind === 'unary') this.#handleUnary(method, request, viewOf(bytes, start, end))
      else if (method.kind === 'server-stream') method.handle(request, this)
      else {
        this.meter?.count()
        this.#requestListener?.onRequest(request)
      }
    } catch (error) {
      this.failWithError(error)
    }
  }

  /** The client has sent its last request. */
  onHalfClose(): void {
    if (this.#isFinished) return
    this.#isHalfClosed = true
    try {
      if (this.#requestListener !== undefined) this.#requestListener.onRequestsEnd()
      else if (!this.#hasRequest) this.fail(NO_REQUEST)
    } catch (error) {
      this.failWithError(error)
    }
  }

  /** The send queue has drained. Resumes a handler to which `send` returned false. */
  onWritable(): void {
    if (!this.#needsDrain || this.#isFinished) return
    this.#needsDrain = false
    this.#notify(this.#drainListener)
  }

  onDeadline(): void {
    this.abort(DEADLINE_EXCEEDED)
  }

  /** Cancels the call. The handler is notified, so it can release resources such as watches. */
  abort(failure: RpcFailure): void {
    if (this.#isFinished) return
    this.isCancelled = true
    this.#finish(failure)
    const listener = this.#cancelListener
    this.#cancelListener = undefined
    this.#notify(listener)
  }

  // Implemented by the transport. These methods may fail the call. Except for `writeStatus`, they
  // are called only while it is open.

  /** Writes one encoded response message, and takes over its parts. */
  protected abstract writeEncoded(parts: readonly Part[]): void

  /** Writes the response of a unary call, usually with `streamChunks`, and then ends the call. */
  protected abstract writeChunkedReply(chunks: ChunkedResponse): void

  /** Called once, when the call has finished. `failure` is undefined for status OK. */
  protected abstract writeStatus(failure: RpcFailure | undefined): void

  /** Encodes and writes one response message. */
  protected writeMessage(response: unknown): void {
    let encoded: Uint8Array
    try {
      encoded = this.method.response.encode(response)
    } catch (error) {
      this.failWithError(error)
      return
    }
    this.writeEncoded([encoded])
  }

  /** Writes the response of a unary call. `writeStatus` follows immediately. */
  protected writeReply(response: unknown): void {
    const parts = this.partsOf(response)
    if (parts === undefined) this.writeMessage(response)
    else this.writeEncoded(parts)
  }

  // Helpers for the transport.

  /**
   * Whether the client reads too slowly: the call is open and its send queue is over the limit. The
   * limit is 0 while queued output has exhausted the memory budget.
   */
  protected get isCongested(): boolean {
    const { queuedBytes } = this
    if (queuedBytes === 0 || this.#isFinished) return false
    return queuedBytes > this.host.limits.sendQueueBytesMax || this.isOutputExhausted
  }

  protected get isOutputExhausted(): boolean {
    return this.host.memory?.budget.isExhausted('output') === true
  }

  /** The encoding of a large unary response in parts; undefined if the response is small. */
  protected partsOf(response: unknown): readonly Part[] | undefined {
    return this.method.kind === 'unary' ? this.method.inParts?.(response) : undefined
  }

  /**
   * Passes each chunk to `write`, and pauses while the call is congested. After the last chunk it
   * runs `onComplete` and ends the call.
   */
  protected streamChunks(
    chunks: ChunkedResponse,
    write: (parts: readonly Part[]) => void,
    onComplete?: () => void,
  ): void {
    const sender = new ChunkSender(chunks, {
      write: (parts) => {
        write(parts)
        return this.canSendMore()
      },
      end: () => {
        onComplete?.()
        this.end()
      },
      fail: (failure) => this.fail(failure),
    })
    this.#chunkSender = sender
    this.#drainListener = () => sender.resume()
    sender.resume()
  }

  /** Reports an exception of a handler or a codec, and fails the call with INTERNAL. */
  protected failWithError(error: unknown): void {
    this.fail(failureOfHandler(error, (thrown) => this.host.onError(thrown)))
  }

  #handleUnary(method: UnaryMethod<unknown, unknown>, request: unknown, sent: Uint8Array): void {
    const bytes = method.canonicalize?.(request, sent) ?? sent
    method.handle(bytes === sent ? request : method.request.decode(bytes), this, bytes)
  }

  #reserveRequest(bytes: number, elements: number): boolean {
    const { memory } = this.host
    const decodedBytes = elements * ELEMENT_BYTES
    if (memory === undefined || bytes + decodedBytes <= UNCOUNTED_REQUEST_BYTES) return true
    // The handler of a request stream is done with each request when it returns.
    if (this.#requestListener !== undefined) return true
    const heldBytes = decodedBytes + (memory.reservesRequest(this.method) ? 0 : bytes)
    if (heldBytes <= UNCOUNTED_REQUEST_BYTES) return true
    if (!memory.budget.tryReserve('requests', heldBytes)) return false
    this.#requestBytes = heldBytes
    return true
  }

  #finish(failure: RpcFailure | undefined): void {
    if (this.#isFinished) return
    this.#isFinished = true
    const { host } = this
    host.deadlines?.remove(this)
    if (this.#requestBytes > 0) host.memory?.budget.release('requests', this.#requestBytes)
    this.#chunkSender?.close()
    const status = failure === undefined ? STATUS.OK : failure.status
    this.meter?.finish()
    host.observer?.handled(this.method, status, host.nowMs() - this.#startedMs, this)
    this.writeStatus(failure)
  }

  #notify(listener: (() => void) | undefined): void {
    try {
      listener?.()
    } catch (error) {
      this.failWithError(error)
    }
  }
}

function viewOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  if (end - start === bytes.length) return bytes
  return new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start)
}
