import type { Http2Stream, StreamConsumer } from '../stream.js'

/**
 * How a stream ended: the response was complete, the connection was lost, the request was never
 * sent, or the error code of RST_STREAM.
 */
export type StreamEnding = 'complete' | 'lost' | 'unsent' | number

/** Receives what the server sends on one stream. */
export interface ResponseConsumer {
  /**
   * How much the server may send from now on. A window that was granted is not taken back.
   * Default: the session's initial window.
   */
  readonly windowBytes?: number
  /** The response headers or trailers, as a flat list of names and values. */
  onFields(fields: readonly string[]): void
  /** A chunk of the body, valid only during this call. */
  onData(bytes: Uint8Array): void
  /** The send queue has drained. */
  onWritable(): void
  /** Always the last callback. */
  onClosed(ending: StreamEnding): void
}

/** What a stream needs from its session. */
export interface ClientStreamHost {
  /** Resets and removes a stream whose response is no longer wanted. */
  abandon(stream: ClientStream, code: number): void
  /** Raises a stream's window to the `windowBytes` of its consumer, and by at least `bytesMin`. */
  grantStream(stream: Http2Stream, bytesMin?: number): void
}

/**
 * One client request and its response. Buffers the request body until the server's concurrency
 * limit allows the stream to open.
 */
export class ClientStream implements StreamConsumer {
  readonly #host: ClientStreamHost
  readonly #consumer: ResponseConsumer
  #sent: Http2Stream | undefined
  #buffered: (readonly Uint8Array[])[] = []
  #isFinished = false
  #isClosed = false

  constructor(host: ClientStreamHost, consumer: ResponseConsumer) {
    this.#host = host
    this.#consumer = consumer
  }

  /** The HTTP/2 stream; undefined until the request headers have been sent. */
  get sent(): Http2Stream | undefined {
    return this.#sent
  }

  /** Whether output is blocked by the concurrency limit, flow control or the socket. */
  get isWaiting(): boolean {
    return !this.#isClosed && (this.#sent === undefined || this.#sent.queuedBytes > 0)
  }

  get windowBytes(): number | undefined {
    return this.#consumer.windowBytes
  }

  /** The session has opened the stream. */
  begin(stream: Http2Stream): void {
    this.#sent = stream
    this.updateWindow()
    const last = this.#isFinished ? (this.#buffered.pop() ?? []) : undefined
    for (const parts of this.#buffered) stream.sendParts(parts)
    if (last !== undefined) stream.sendLast(last)
    this.#buffered = []
  }

  /** Sends parts of the body, which must not be modified afterwards. */
  send(parts: readonly Uint8Array[]): void {
    if (this.#isClosed || this.#isFinished) return
    if (this.#sent === undefined) this.#buffered.push(parts)
    else this.#sent.sendParts(parts)
  }

  /** Ends the body, optionally with its last parts. */
  finish(parts: readonly Uint8Array[] = []): void {
    if (this.#isClosed || this.#isFinished) return
    this.#isFinished = true
    if (this.#sent !== undefined) this.#sent.sendLast(parts)
    else if (parts.length > 0) this.#buffered.push(parts)
  }

  /** Resets the stream. The consumer gets no more callbacks. */
  reset(code: number): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#host.abandon(this, code)
  }

  /** Call this when the consumer's `windowBytes` has grown, other than during `onData`. */
  updateWindow(bytesMin?: number): void {
    if (this.#sent !== undefined) this.#host.grantStream(this.#sent, bytesMin)
  }

  /** Stops sending WINDOW_UPDATE frames for this stream. */
  pauseReading(): void {
    this.#sent?.pauseReading()
  }

  resumeReading(): void {
    this.#sent?.resumeReading()
  }

  /** The session has removed the stream. */
  close(ending: StreamEnding): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#consumer.onClosed(ending)
  }

  onFields(fields: readonly string[]): void {
    if (!this.#isClosed) this.#consumer.onFields(fields)
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    if (!this.#isClosed) this.#consumer.onData(bytes.subarray(start, end))
  }

  onWritable(): void {
    if (!this.#isClosed) this.#consumer.onWritable()
  }

  onEnd(): void {
    this.close('complete')
  }

  onReset(): void {
    this.close('lost')
  }
}
