import {
  type Part,
  POOLED_BYTES_MIN,
  PooledBuffer,
  releaseParts,
} from '../../base/bytes/buffer-pool.js'
import { invariant } from '../../base/invariant.js'
import { FifoQueue } from '../../base/scheduling/fifo-queue.js'
import type { MemoryAccount } from '../../base/scheduling/memory-account.js'
import type { Writer } from '../../wire/writer.js'
import { type Sender, writeFrameHeader } from './framing/sender.js'
import { ERROR, FLAG, FRAME, FRAME_BYTES_MAX, FRAME_HEADER_BYTES } from './protocol.js'

/** Receives what the client sends on one stream. */
export interface StreamConsumer {
  /**
   * A chunk of the body: `bytes` from `start` to `end`. A chunk of FRAME_BYTES_MAX is valid only
   * during the call. A shorter one never changes, but a view of it retains the whole socket read:
   * copy what is kept for long.
   */
  onData(bytes: Uint8Array, start: number, end: number): void
  /** The client sent all of its body. Trailers, if any, are checked and dropped. */
  onEnd(): void
  /**
   * The client reset the stream or caused a stream error, or the connection closed. Nothing more
   * can be sent.
   */
  onReset(): void
  /** The send queue has drained. */
  onWritable(): void
}

/** What a stream needs from its connection. */
export interface StreamHost {
  /** Everything was sent, END_STREAM included. */
  onStreamSent(stream: Http2Stream): void
  /** The stream was reset from our side. */
  onStreamReset(stream: Http2Stream): void
  /** Replenishes the stream's receive window after `pauseReading`. */
  grantStream(stream: Http2Stream): void
  /** Takes back most of the receive window of paused and new streams. Only a server does so. */
  narrowWindows?(): void
  /** Host and port of the client, or '@' on a unix socket. */
  readonly remoteAddress: string
}

const NO_PARTS: Part[] = []

/**
 * One request and its response. The two flags give the state (RFC 9113 5.1): neither = open;
 * isRemoteClosed = half-closed (remote); isLocalClosed = half-closed (local); both, or a reset =
 * closed and removed from the connection.
 *
 * Each call of `closeData`, `sendParts` or `sendLast` sends one chunk of the body, and a DATA frame
 * never carries bytes of two chunks. Like grpc-go, we thus never put two gRPC messages in one
 * frame, which the clients for Erlang and Elixir rely on.
 */
export class Http2Stream {
  readonly id: number
  /** Set by the connection right after the application has accepted the request. */
  consumer: StreamConsumer
  /**
   * The stream's send window. It can be negative after the peer lowered the initial window size.
   */
  sendWindow: number
  /** Bytes of DATA that the client may still send. */
  receiveWindow: number
  /** What the next WINDOW_UPDATE must grant to restore the full window. */
  ungranted = 0
  /** Bytes of body received, and as declared by content-length (-1 = not declared). */
  bodyBytes = 0
  contentLength = -1
  isRemoteClosed = false
  isLocalClosed = false
  /** Whether any part of the response was sent or queued. */
  hasResponse = false
  /** Bytes queued because of flow control or a full socket. */
  queuedBytes = 0
  /** When the stall check first saw the queue without progress; 0 after each frame sent. */
  progressMs = 0
  /** Backpressure: while true, the stream sends no WINDOW_UPDATE. */
  isReadingPaused = false
  /** Whether the stream has queued a pooled part, which only large responses have. */
  isBulk = false
  /** False for a watch, whose events can be pooled too, but must not yield. */
  canBeBulk = true

  readonly #host: StreamHost
  readonly #sender: Sender
  #parts: Part[] = NO_PARTS
  #partAt = 0
  #partOffset = 0
  /** The unsent bytes of the first queued chunk, and the lengths of the chunks after it. */
  #chunkBytes = 0
  #laterChunks: FifoQueue<number> | undefined
  /** The trailers that follow the queue. With NO_TRAILERS, the last DATA frame ends the stream. */
  #trailers: Uint8Array | undefined
  #dataStart = 0
  #account: MemoryAccount | undefined
  #chargedBytes = 0

  constructor(options: {
    readonly id: number
    readonly host: StreamHost
    readonly sender: Sender
    readonly receiveWindow: number
    readonly consumer: StreamConsumer
  }) {
    this.id = options.id
    this.#host = options.host
    this.#sender = options.sender
    this.consumer = options.consumer
    this.receiveWindow = options.receiveWindow
    this.sendWindow = options.sender.initialWindow
  }

  /** The connection that owns the stream. */
  get host(): StreamHost {
    return this.#host
  }

  /** The largest header list that the peer accepts. */
  get headerListBytesMax(): number {
    return this.#sender.headerListBytesMax
  }

  /** Whether the end of the response has been sent or queued. */
  get isEnded(): boolean {
    return this.isLocalClosed || this.#trailers !== undefined
  }

  /** Whether any stream of the connection has queued data. */
  get hasConnectionBacklog(): boolean {
    return this.#sender.queuedBytes > 0
  }

  /** Charges the account until the stream is closed. False if the bytes do not fit. */
  tryCharge(account: MemoryAccount, bytes: number): boolean {
    if (!account.tryCharge(bytes)) return false
    this.#account = account
    this.#chargedBytes = bytes
    return true
  }

  /** The stream has been removed from its connection. */
  onRemoved(): void {
    this.#account?.release(this.#chargedBytes)
    this.#account = undefined
  }

  /** Sends an encoded header block. */
  sendHeaders(block: Uint8Array): void {
    if (this.isEnded) return
    this.hasResponse = true
    this.#sender.headers(this.id, block, false)
  }

  /**
   * Begins a body chunk that the caller writes directly into the output buffer. `closeData` or
   * `abortData` must follow before any other use of the connection.
   */
  openData(): Writer {
    const writer = this.#sender.begin()
    writer.reserve(FRAME_HEADER_BYTES)
    this.#dataStart = writer.position
    writer.position += FRAME_HEADER_BYTES
    return writer
  }

  /** Sends the chunk begun by `openData`, or queues it if flow control or the socket blocks it. */
  closeData(): void {
    const { writer } = this.#sender
    const start = this.#dataStart
    const length = writer.position - start - FRAME_HEADER_BYTES
    invariant(length >= 0, 'a body chunk does not end before its start')
    if (this.isEnded) {
      writer.position = start
      return
    }
    if (length <= FRAME_BYTES_MAX && this.#canSend(length)) {
      writeFrameHeader(writer.buffer, start, FRAME.DATA, 0, this.id, length)
      this.#spend(length)
      this.#sender.flushIfLarge()
      return
    }
    const copy = writer.buffer.slice(start + FRAME_HEADER_BYTES, writer.position)
    writer.position = start
    this.#enqueue([copy])
    this.#sendNow()
  }

  /** Discards what was written since `openData`. */
  abortData(): void {
    this.#sender.writer.position = this.#dataStart
  }

  /**
   * Sends the parts in order, and takes them over. Large ones must not be modified afterwards.
   * Queued views of larger buffers are copied, unless the caller bounds them: `keepsViews`.
   */
  sendParts(parts: readonly Part[], keepsViews = false): void {
    if (this.isEnded) return
    this.#enqueue(parts)
    this.#sendNow()
    if (this.queuedBytes > 0 && !keepsViews) this.#ownLast(parts.length)
  }

  /** Ends the response with trailers, after all queued data. */
  sendTrailers(block: Uint8Array): void {
    if (this.isEnded) return
    if (this.queuedBytes === 0) {
      this.#sender.headers(this.id, block, true)
      this.#closeLocal()
    } else this.#trailers = block
  }

  /** Sends the last parts, with END_STREAM on their last frame. */
  sendLast(parts: readonly Uint8Array[]): void {
    if (this.isEnded) return
    this.#enqueue(parts)
    if (this.queuedBytes === 0) {
      this.sendEnd()
      return
    }
    this.#trailers = NO_TRAILERS
    this.#sendNow()
  }

  /** Ends the response without trailers, after all queued data. */
  sendEnd(): void {
    if (this.isEnded) return
    if (this.queuedBytes === 0) {
      this.#sender.frame(FRAME.DATA, FLAG.END_STREAM, this.id, 0)
      this.#closeLocal()
    } else this.#trailers = NO_TRAILERS
  }

  /** Resets the stream and drops its queue. The consumer gets no more callbacks. */
  reset(code: number = ERROR.CANCEL): void {
    if (this.isLocalClosed) return
    this.#sender.uint32Frame(FRAME.RST_STREAM, this.id, code)
    this.discard()
    this.#host.onStreamReset(this)
  }

  /** Applies backpressure: sends no WINDOW_UPDATE until `resumeReading`. */
  pauseReading(): void {
    this.isReadingPaused = true
  }

  /** Like `pauseReading`, but also takes back the window that the client has not used yet. */
  holdBack(): void {
    this.isReadingPaused = true
    this.#host.narrowWindows?.()
  }

  resumeReading(): void {
    if (!this.isReadingPaused) return
    this.isReadingPaused = false
    this.#host.grantStream(this)
  }

  /** Drops the queue; nothing can be sent afterwards. */
  discard(): void {
    this.isLocalClosed = true
    this.#sender.queuedBytes -= this.queuedBytes
    this.queuedBytes = 0
    this.#chunkBytes = 0
    this.#laterChunks = undefined
    const unsent = this.#parts.slice(this.#partAt)
    for (const part of unsent) this.#sender.output?.release(part)
    releaseParts(unsent)
    this.#parts = NO_PARTS
    this.#partAt = 0
    this.#sender.unschedule(this)
  }

  /**
   * Sends one frame of the queue. The result is false when the stream must wait or has nothing
   * left.
   */
  sendQueued(bytesMax: number): boolean {
    const length = Math.min(
      this.#chunkBytes,
      bytesMax,
      FRAME_BYTES_MAX,
      this.sendWindow,
      this.#sender.window,
    )
    if (length <= 0) return false
    const isLast = length === this.queuedBytes && this.#trailers === NO_TRAILERS
    this.#sender.frame(FRAME.DATA, isLast ? FLAG.END_STREAM : 0, this.id, length)
    let left = length
    while (left > 0) {
      const part = this.#parts[this.#partAt]
      invariant(part !== undefined, 'the queued parts hold all queued bytes')
      const take = Math.min(left, part.length - this.#partOffset)
      this.#sender.payload(part, this.#partOffset, this.#partOffset + take)
      left -= take
      this.#partOffset += take
      if (this.#partOffset < part.length) continue
      if (part instanceof PooledBuffer) part.release()
      this.#sender.output?.release(part)
      this.#nextPart()
    }
    this.#chunkBytes -= length
    if (this.#chunkBytes === 0) this.#chunkBytes = this.#laterChunks?.shift() ?? 0
    this.queuedBytes -= length
    this.#sender.queuedBytes -= length
    this.progressMs = 0
    this.#spend(length)
    this.#sender.flushIfLarge()
    if (this.queuedBytes > 0) return true
    this.#onQueueEmpty()
    return false
  }

  #nextPart(): void {
    this.#partOffset = 0
    this.#parts[this.#partAt++] = NO_TRAILERS
    if (this.#partAt === this.#parts.length) {
      this.#parts = NO_PARTS
      this.#partAt = 0
    } else if (this.#partAt >= 64 && this.#partAt * 2 >= this.#parts.length) {
      this.#parts.splice(0, this.#partAt)
      this.#partAt = 0
    }
  }

  #onQueueEmpty(): void {
    this.#sender.unschedule(this)
    const trailers = this.#trailers
    if (trailers === undefined) {
      this.consumer.onWritable()
      return
    }
    // Without trailers, the last DATA frame already had END_STREAM.
    if (trailers !== NO_TRAILERS) this.#sender.headers(this.id, trailers, true)
    this.#closeLocal()
  }

  #closeLocal(): void {
    this.isLocalClosed = true
    this.#host.onStreamSent(this)
  }

  #canSend(length: number): boolean {
    return (
      this.queuedBytes === 0 &&
      length <= this.sendWindow &&
      length <= this.#sender.window &&
      !this.#sender.isBlocked
    )
  }

  #spend(length: number): void {
    this.sendWindow -= length
    this.#sender.window -= length
    this.#sender.traffic.dataFramesSent++
  }

  #enqueue(chunk: readonly Part[]): void {
    let bytes = 0
    for (const part of chunk) {
      if (part.length === 0) continue
      if (this.#parts === NO_PARTS) this.#parts = []
      this.#parts.push(part)
      if (part instanceof PooledBuffer) this.isBulk = this.canBeBulk
      this.#sender.output?.hold(part)
      bytes += part.length
    }
    if (this.queuedBytes === 0) this.#chunkBytes = bytes
    else if (bytes > 0) {
      this.#laterChunks ??= new FifoQueue<number>((length) => length)
      this.#laterChunks.add(bytes)
    }
    this.queuedBytes += bytes
    this.#sender.queuedBytes += bytes
  }

  /**
   * Copies the last `count` parts of the queue, which have to wait, so that they retain no larger
   * buffer. Large parts already have their own or a pooled buffer.
   */
  #ownLast(count: number): void {
    const { output } = this.#sender
    if (output === undefined) return
    const parts = this.#parts
    for (let at = Math.max(this.#partAt, parts.length - count); at < parts.length; at++) {
      const part = parts[at] as Part
      if (part instanceof PooledBuffer || part.length >= POOLED_BYTES_MIN) continue
      parts[at] = output.own(part)
    }
  }

  /** Sends what flow control and the socket allow now, and schedules the rest. */
  #sendNow(): void {
    while (!this.#sender.isBlocked && this.sendQueued(FRAME_BYTES_MAX));
    if (this.queuedBytes > 0) this.#sender.schedule(this)
  }
}

const NO_TRAILERS = new Uint8Array(0)
