import { isBytes } from '../../base/any-realm.js'
import type { Part } from '../../base/bytes/buffer-pool.js'
import { isGoClient } from '../../base/net/go-client.js'
import type { ChunkedResponse, PeerCertificate, RpcFailure, RpcMethod } from '../../ports/rpc.js'
import { ERROR, FRAME_BYTES_MAX } from '../http2/protocol.js'
import type { Http2Stream, StreamConsumer } from '../http2/stream.js'
import {
  CANCELLED,
  messageTooLarge,
  RESPONSE_DROPPED,
  UNFINISHED_REQUEST,
} from './call-failures.js'
import type { CallConnection, CallHost } from './call-host.js'
import {
  concatenate,
  messageLength,
  PREFIX_BYTES,
  sendGzip,
  sendMessage,
  sendParts,
  withPrefix,
} from './length-prefixed-message.js'
import { PartialMessage } from './partial-message.js'
import { decompressRequest } from './request-compression.js'
import { metadataOf, type RequestHeaders } from './request-headers.js'
import {
  failureTrailers,
  failureTrailersOnly,
  OK_TRAILERS,
  RESPONSE_BLOCKS,
} from './response-headers.js'
import { CONGESTED_REQUESTS_MAX, ServerCall } from './server-call.js'
import { UPLOAD_BYTES_MIN } from './upload-window.js'

// Limits that apply only while queued output has exhausted the memory budget.
/** The largest unary response, and the largest on a connection that has queued data already. */
const EXHAUSTED_REPLY_BYTES_MAX = 64 * 1024
const BACKLOGGED_REPLY_BYTES_MAX = 512

const RANGE_PATH = '/etcdserverpb.KV/Range'

/** A call on an HTTP/2 stream: message framing, compression, size limits, headers and trailers. */
export class Http2Call extends ServerCall implements StreamConsumer {
  readonly connection: CallConnection
  /** Shared by the calls of a connection that have the same header fields. */
  readonly headers: RequestHeaders

  readonly #stream: Http2Stream
  #hasSentHeaders = false
  /** Whether the first bytes of a chunked response have been queued. */
  #hasBegunChunks = false
  /** Requests received since the send queue was last empty, while the call was congested. */
  #congestedRequests = 0
  /** A request message that has not arrived completely. */
  #partial: PartialMessage | undefined
  /** Whether the request has a share of the upload window, or waits for one. */
  #isUpload = false
  #areRequestsPaused = false

  constructor(
    host: CallHost,
    method: RpcMethod,
    connection: CallConnection,
    stream: Http2Stream,
    headers: RequestHeaders,
  ) {
    const nowMs = host.nowMs()
    super(host, method, nowMs, nowMs + headers.timeoutMs, connection.client)
    this.connection = connection
    this.headers = headers
    this.#stream = stream
    stream.canBeBulk = method.kind === 'unary' || method.kind === 'server-stream'
  }

  metadata(key: string): string | undefined {
    return metadataOf(this.headers.fields, key)
  }

  get remoteAddress(): string {
    return this.#stream.host.remoteAddress
  }

  get peerCertificate(): PeerCertificate | undefined {
    return this.connection.peerCertificate
  }

  get queuedBytes(): number {
    return this.#stream.queuedBytes
  }

  setRequestsPaused(isPaused: boolean): void {
    this.#areRequestsPaused = isPaused
    if (isPaused) this.#stream.pauseReading()
    else if (!this.isCongested) this.#stream.resumeReading()
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    let at = start
    while (at < end && !this.isFinished) {
      const from = at + PREFIX_BYTES
      const to = from + (from > end ? 0 : messageLength(bytes, at))
      if (to > end || this.#partial !== undefined) {
        at = this.#assemble(bytes, at, end)
        continue
      }
      const { receiveBytesMax } = this.host.limits
      if (to - from > receiveBytesMax) {
        this.abort(messageTooLarge('received', to - from, receiveBytesMax))
        return
      }
      const flag = bytes[at] ?? 0
      at = to
      if (end - start < FRAME_BYTES_MAX) this.#onMessage(flag, bytes, from, to)
      else this.#onMessage(flag, new Uint8Array(bytes.subarray(from, to)), 0, to - from)
    }
  }

  override onRequest(bytes: Uint8Array, start: number, end: number): void {
    this.connection.drainer?.onRequest(this.headers, bytes, start, end)
    this.meter?.addRequestBytes(end - start)
    super.onRequest(bytes, start, end)
  }

  onEnd(): void {
    if (this.#partial === undefined) this.onHalfClose()
    else this.abort(UNFINISHED_REQUEST)
  }

  onReset(): void {
    this.abort(CANCELLED)
  }

  override onWritable(): void {
    this.#congestedRequests = 0
    if (!this.#areRequestsPaused) this.#stream.resumeReading()
    super.onWritable()
  }

  /** A queued pooled buffer is a whole chunk, and keeps all its memory until its last byte. */
  protected override get isCongested(): boolean {
    return super.isCongested || (this.#stream.isBulk && this.queuedBytes > 0 && !this.isFinished)
  }

  /** Encodes directly into the connection's output buffer, unless the message is compressed. */
  protected override writeMessage(response: unknown): void {
    if (this.headers.encoding === 'gzip') {
      super.writeMessage(response)
      return
    }
    const { method } = this
    this.#sendHeaders()
    const bytesMax = this.#sendBytesMax
    let length: number
    try {
      length = sendMessage(this.#stream, method.response, response, bytesMax)
    } catch (error) {
      this.failWithError(error)
      return
    }
    if (this.#checkSendLimit(length, bytesMax)) this.#countSent(length)
  }

  get isZeroCopy(): boolean {
    return this.headers.encoding !== 'gzip'
  }

  protected writeEncoded(parts: readonly Part[]): void {
    let length = 0
    for (const part of parts) length += part.length
    if (!this.#checkSendLimit(length, this.#sendBytesMax)) return
    this.#sendHeaders()
    this.#countSent(length)
    if (this.headers.encoding === 'gzip') sendGzip(this.#stream, concatenate(parts))
    else sendParts(this.#stream, parts, length)
  }

  protected writeChunkedReply(chunks: ChunkedResponse): void {
    this.#endUpload()
    const { length } = chunks
    if (!this.#checkSendLimit(length, this.host.limits.sendBytesMax)) {
      chunks.close()
      return
    }
    this.#sendHeaders()
    const write = (parts: readonly Part[]): void => {
      // Until the message begins, every client can receive the status of a failure.
      const chunk = this.#hasBegunChunks ? parts : withPrefix(parts, length)
      this.#hasBegunChunks = true
      // A chunked response has one of few send slots, and queues one chunk at a time.
      this.#stream.sendParts(chunk, true)
    }
    this.streamChunks(chunks, write, () => this.#countSent(length))
  }

  protected writeStatus(failure: RpcFailure | undefined): void {
    if (this.#partial !== undefined) this.#dropPartial()
    this.#endUpload()
    const stream = this.#stream
    // The stream was reset.
    if (stream.isLocalClosed) return
    const { responseType } = this.headers
    if (failure === undefined) {
      stream.sendTrailers(
        this.#hasSentHeaders ? OK_TRAILERS : RESPONSE_BLOCKS[responseType].okTrailersOnly,
      )
    } else if (this.#hasBegunChunks && this.method.path === RANGE_PATH && isGoClient(this)) {
      // grpc-go replaces a status inside a message with INTERNAL, which is not retried. This code
      // means that the request had no effect, so it must never end a method that can write.
      stream.reset(ERROR.REFUSED_STREAM)
    } else if (this.#hasSentHeaders) {
      stream.sendTrailers(failureTrailers(failure, stream.headerListBytesMax))
    } else {
      stream.sendTrailers(
        failureTrailersOnly(failure, stream.headerListBytesMax, 200, responseType),
      )
    }
  }

  #countSent(bytes: number): void {
    this.host.observer?.sent(this.method, bytes)
    this.meter?.addResponseBytes(bytes)
  }

  #sendHeaders(): void {
    if (this.#hasSentHeaders) return
    this.#hasSentHeaders = true
    const { responseType, encoding } = this.headers
    this.#stream.sendHeaders(RESPONSE_BLOCKS[responseType][encoding])
  }

  /** The largest message that may be queued whole. Streams get backpressure instead. */
  get #sendBytesMax(): number {
    const { sendBytesMax } = this.host.limits
    if (this.method.kind !== 'unary' || !this.isOutputExhausted) return sendBytesMax
    const { hasConnectionBacklog } = this.#stream
    return hasConnectionBacklog ? BACKLOGGED_REPLY_BYTES_MAX : EXHAUSTED_REPLY_BYTES_MAX
  }

  /** Fails the call and returns false if a response of `length` bytes is too large. */
  #checkSendLimit(length: number, bytesMax: number): boolean {
    if (length <= bytesMax) return true
    const { limits, memory } = this.host
    if (length > limits.sendBytesMax) {
      this.fail(messageTooLarge('trying to send', length, limits.sendBytesMax))
    } else {
      memory?.budget.recordRejection('output')
      this.fail(RESPONSE_DROPPED)
    }
    return false
  }

  /** Adds bytes to a message that spans several frames. Returns the offset of the unused bytes. */
  #assemble(bytes: Uint8Array, start: number, end: number): number {
    this.#partial ??= new PartialMessage(this.host.limits, this.connection.requests, (length) =>
      this.#pace(length),
    )
    const partial = this.#partial
    const used = partial.take(bytes, start, end)
    if (typeof used !== 'number') {
      this.abort(used)
      return end
    }
    if (partial.isComplete) {
      this.#dropPartial()
      // A write keeps its share while it is queued. Other calls, such as Lock, can wait forever.
      if (this.host.memory?.reservesRequest(this.method) !== true) this.#endUpload()
      this.#onMessage(partial.flag, partial.body, 0, partial.body.length)
    }
    return used
  }

  /** Enters a large unary request in the upload window. Returns whether it is held back. */
  #pace(length: number): boolean {
    if (!this.#isUpload && length > UPLOAD_BYTES_MIN && this.method.kind === 'unary') {
      this.#isUpload = true
      this.connection.uploads.add(this.#stream, length)
    }
    return this.#stream.isReadingPaused
  }

  #endUpload(): void {
    if (!this.#isUpload) return
    this.#isUpload = false
    this.connection.uploads.remove(this.#stream)
  }

  #dropPartial(): void {
    this.#partial?.release()
    this.#partial = undefined
  }

  #onMessage(flag: number, bytes: Uint8Array, start: number, end: number): void {
    if (flag === 0) this.onRequest(bytes, start, end)
    else {
      const { receiveBytesMax } = this.host.limits
      const message = bytes.subarray(start, end)
      const plain = decompressRequest(flag, this.headers.encoding, message, receiveBytesMax)
      if (isBytes(plain)) this.onRequest(plain, 0, plain.length)
      else this.abort(plain)
    }
    // A client that does not read its responses gets no flow-control window for more requests.
    if (!this.isCongested) return
    this.#stream.pauseReading()
    // The window that it has left still fits a hundred thousand small requests.
    if (++this.#congestedRequests <= CONGESTED_REQUESTS_MAX || !this.isOutputExhausted) return
    this.host.memory?.budget.recordRejection('output')
    this.#stream.reset(ERROR.ENHANCE_YOUR_CALM)
    this.onReset()
  }
}
