import type { Socket } from 'node:net'
import { invariant } from '../../../base/invariant.js'
import { FlushQueue } from '../framing/flush-queue.js'
import { FrameReader, type FrameSink, readStreamId, readUint32 } from '../framing/frame-reader.js'
import { Sender, type SenderOwner } from '../framing/sender.js'
import { readPeerSettings } from '../framing/settings-frame.js'
import { TrafficCounters } from '../framing/traffic-counters.js'
import { latin1Bytes, latin1Text } from '../header-text.js'
import {
  ERROR,
  FLAG,
  FRAME,
  Http2ConnectionError,
  INITIAL_WINDOW_BYTES,
  PREFACE,
  protocolError,
  SETTING,
  sizeError,
  WINDOW_BYTES_MAX,
  windowError,
} from '../protocol.js'
import { Http2Stream, type StreamHost } from '../stream.js'
import { ResponseBlocks } from './response-headers.js'
import { ClientStream, type ClientStreamHost, type ResponseConsumer } from './stream.js'

export interface ClientSessionOptions {
  /** Connected, and not read from yet. */
  readonly socket: Socket
  /** Initial receive windows of each stream and of the whole connection. */
  readonly streamWindowBytes: number
  readonly sessionWindowBytes: number
  /** The server's first SETTINGS frame has arrived. */
  readonly onReady: () => void
  /**
   * The session accepts no new streams; open ones may finish. `reason` is the GOAWAY debug data.
   */
  readonly onDraining: (reason: string) => void
  /** Runs after all streams have closed. `reason` is the server's protocol error, or EOF. */
  readonly onClosed: (reason: string) => void
  /** The id of the first stream; default 1. */
  readonly firstId?: number
}

const queue = new FlushQueue()

/** 'HTT' of `HTTP/1.1 400 Bad Request`, read as the length of a frame. */
const HTTP_1_LENGTH = 0x485454

/** One HTTP/2 connection, client side (RFC 9113). */
export class ClientSession implements FrameSink, SenderOwner, StreamHost, ClientStreamHost {
  readonly remoteAddress = ''
  readonly #options: ClientSessionOptions
  readonly #socket: Socket
  readonly #sender: Sender
  readonly #reader = new FrameReader(this, 'server')
  readonly #blocks = new ResponseBlocks()
  readonly #streams = new Map<number, ClientStream>()
  /**
   * Streams that wait because of the server's concurrency limit, in order, with their header
   * blocks.
   */
  readonly #pending = new Map<ClientStream, Uint8Array>()
  readonly #pings: (() => void)[] = []
  /** One entry per unacknowledged SETTINGS frame, starting with that of the preface. */
  readonly #settingsAcks: (() => void)[] = [() => undefined]
  #state: 'connecting' | 'ready' | 'draining' | 'closed' = 'connecting'
  #hasAnswered = false
  #streamsMax = Number.POSITIVE_INFINITY
  #nextId: number
  #ungranted = 0

  constructor(options: ClientSessionOptions) {
    const { socket, streamWindowBytes, sessionWindowBytes } = options
    this.#options = options
    this.#socket = socket
    this.#nextId = options.firstId ?? 1
    this.#sender = new Sender({
      socket,
      queue,
      owner: this,
      traffic: new TrafficCounters(),
      outputBacklogBytesMax: Number.POSITIVE_INFINITY,
    })
    this.#sender.begin().raw(PREFACE)
    this.#sender.settings([
      [SETTING.ENABLE_PUSH, 0],
      [SETTING.INITIAL_WINDOW_SIZE, streamWindowBytes],
    ])
    this.#sender.uint32Frame(FRAME.WINDOW_UPDATE, 0, sessionWindowBytes - INITIAL_WINDOW_BYTES)
    socket.on('data', (chunk: Buffer) => this.#onChunk(chunk))
    socket.on('drain', () => this.#sender.onDrain())
    socket.on('error', () => socket.destroy())
    socket.on('close', () => this.#onClosed())
  }

  /** Whether `request` may be called. */
  get isReady(): boolean {
    return this.#state === 'ready' && !this.#socket.destroyed
  }

  /** Whether the server has completed a response. */
  get hasResponded(): boolean {
    return this.#hasAnswered
  }

  /** Opens a stream with the header block of its request. */
  request(block: Uint8Array, consumer: ResponseConsumer): ClientStream {
    invariant(this.isReady, 'streams are opened only on a ready session')
    const stream = new ClientStream(this, consumer)
    this.#pending.set(stream, block)
    this.#openPending()
    return stream
  }

  /** Streams that have not ended. */
  get streamCount(): number {
    return this.#streams.size + this.#pending.size
  }

  /** Sends a PING. `onAck` also runs if the session closes first. */
  ping(onAck: () => void): void {
    this.#pings.push(onAck)
    this.#sender.frame(FRAME.PING, 0, 0, 8).raw(new Uint8Array(8))
  }

  /**
   * Sends an empty SETTINGS frame, which the server must acknowledge. Frequent PINGs would make a
   * gRPC server close the connection.
   */
  probe(onAck: () => void): void {
    this.#settingsAcks.push(onAck)
    this.#sender.settings([])
    this.#sender.flush()
  }

  /** Accepts no new streams, and closes the session after the last open one. */
  close(): void {
    if (this.#state === 'draining' || this.#state === 'closed') return
    this.#state = 'draining'
    const unsent = [...this.#pending.keys()]
    this.#pending.clear()
    for (const stream of unsent) stream.close('unsent')
    this.#closeIfIdle()
  }

  /** Closes the session immediately, with a GOAWAY frame. */
  destroy(code: number = ERROR.NO_ERROR, message = ''): void {
    if (this.#state === 'closed') return
    this.#reader.stop()
    this.#sender.goAway(0, code, latin1Bytes(message))
    this.#sender.flush()
    this.#socket.destroy()
    this.#onClosed(message)
  }

  abandon(stream: ClientStream, code: number): void {
    const { sent } = stream
    if (sent === undefined) this.#pending.delete(stream)
    else {
      this.#sender.uint32Frame(FRAME.RST_STREAM, sent.id, code)
      this.#removeStream(sent)
    }
  }

  grantStream(stream: Http2Stream, bytesMin = 0): void {
    const owner = this.#streams.get(stream.id)
    if (stream.isReadingPaused || owner === undefined) return
    const bytes = Math.max(bytesMin, this.#windowOf(owner) - stream.receiveWindow)
    if (bytes <= 0) return
    this.#sender.uint32Frame(FRAME.WINDOW_UPDATE, stream.id, bytes)
    stream.receiveWindow += bytes
  }

  #windowOf(stream: ClientStream): number {
    return stream.windowBytes ?? this.#options.streamWindowBytes
  }

  // A stream closes when its response ends, not when its request has been sent.
  onStreamSent(): void {}
  onStreamReset(): void {}
  beforeFlush(): void {}
  onBacklog(): void {}

  onFrame(
    type: number,
    flags: number,
    id: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    if (type !== FRAME.CONTINUATION && this.#blocks.isOpen)
      throw protocolError('a header block was interrupted')
    if (this.#state === 'connecting' && type !== FRAME.SETTINGS)
      throw protocolError('the first frame must be SETTINGS')
    switch (type) {
      case FRAME.DATA:
      case FRAME.HEADERS:
        this.#onPadded(type, flags, id, bytes, start, end)
        break
      case FRAME.CONTINUATION: {
        const isLast = (flags & FLAG.END_HEADERS) !== 0
        const block = this.#blocks.append(id, bytes.subarray(start, end), isLast)
        if (block !== undefined) this.#onFields(id, block.fields, block.endsStream)
        break
      }
      case FRAME.RST_STREAM:
        assertSize(end - start === 4)
        this.#onReset(id, readUint32(bytes, start))
        break
      case FRAME.SETTINGS:
        if ((flags & FLAG.ACK) === 0) this.#onSettings(bytes, start, end)
        else this.#settingsAcks.shift()?.()
        break
      case FRAME.PING:
        assertSize(end - start === 8)
        if ((flags & FLAG.ACK) !== 0) this.#pings.shift()?.()
        else this.#sender.frame(FRAME.PING, FLAG.ACK, 0, 8).raw(bytes.subarray(start, end))
        break
      case FRAME.GOAWAY:
        assertSize(end - start >= 8)
        this.#onGoAway(readStreamId(bytes, start), latin1Text(bytes, start + 8, end))
        break
      case FRAME.WINDOW_UPDATE:
        assertSize(end - start === 4)
        this.#onWindowUpdate(id, readStreamId(bytes, start))
        break
      case FRAME.PUSH_PROMISE:
        throw protocolError('a server must not push: ENABLE_PUSH is 0')
      default:
        break
    }
  }

  /** The messages are Go's. Go clients report them when a port speaks another protocol. */
  onFrameTooLarge(_type: number, _id: number, length: number): void {
    const text = 'http2: frame too large'
    if (this.#state !== 'connecting' || length !== HTTP_1_LENGTH) throw sizeError(text)
    const hint = 'note that the frame header looked like an HTTP/1.1 header'
    throw sizeError(`http2: failed reading the frame payload: ${text}, ${hint}`)
  }

  onBadPreface(): void {}

  #onChunk(chunk: Uint8Array): void {
    if (this.#state === 'closed') return
    this.#sender.isHeld = true
    try {
      this.#reader.push(chunk)
    } catch (error) {
      if (!(error instanceof Http2ConnectionError)) throw error
      this.destroy(error.code, error.message)
    } finally {
      this.#sender.isHeld = false
    }
    this.#sender.flush()
  }

  #onPadded(
    type: number,
    flags: number,
    id: number,
    bytes: Uint8Array,
    from: number,
    to: number,
  ): void {
    const isPadded = (flags & FLAG.PADDED) !== 0
    const end = isPadded ? to - (bytes[from] ?? 0) : to
    const hasPriority = type === FRAME.HEADERS && (flags & FLAG.PRIORITY) !== 0
    const start = from + (isPadded ? 1 : 0) + (hasPriority ? 5 : 0)
    if (start > end) throw protocolError('the padding is larger than its frame')
    const endsStream = (flags & FLAG.END_STREAM) !== 0
    if (type === FRAME.DATA) this.#onData({ id, endsStream, length: to - from }, bytes, start, end)
    else if ((flags & FLAG.END_HEADERS) === 0)
      this.#blocks.begin({ id, endsStream }, bytes.subarray(start, end))
    else this.#onFields(id, this.#blocks.read(bytes, start, end), endsStream)
  }

  #onData(
    frame: Readonly<{ id: number; endsStream: boolean; length: number }>,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    const { id, endsStream, length } = frame
    const { sessionWindowBytes } = this.#options
    this.#ungranted += length
    if (this.#ungranted * 2 >= sessionWindowBytes) {
      this.#sender.uint32Frame(FRAME.WINDOW_UPDATE, 0, this.#ungranted)
      this.#ungranted = 0
    }
    const stream = this.#streams.get(id)
    // The frame was in flight when the stream was reset.
    if (stream?.sent === undefined) return
    stream.sent.receiveWindow -= length
    if (end > start) stream.onData(bytes, start, end)
    if (endsStream) this.#onResponseEnd(stream, stream.sent)
    else if (stream.sent.receiveWindow * 2 <= this.#windowOf(stream)) this.grantStream(stream.sent)
  }

  #onFields(id: number, fields: readonly string[], endsStream: boolean): void {
    const stream = this.#streams.get(id)
    if (stream?.sent === undefined) return
    const isInterim = fields[0] === ':status' && fields[1]?.startsWith('1') === true
    if (!isInterim) stream.onFields(fields)
    if (endsStream) this.#onResponseEnd(stream, stream.sent)
  }

  #onResponseEnd(stream: ClientStream, sent: Http2Stream): void {
    // The response is complete, so the server needs no more of the request.
    if (!sent.isLocalClosed) this.#sender.uint32Frame(FRAME.RST_STREAM, sent.id, ERROR.NO_ERROR)
    this.#hasAnswered = true
    this.#removeStream(sent)
    stream.close('complete')
  }

  #onReset(id: number, code: number): void {
    const stream = this.#streams.get(id)
    if (stream?.sent === undefined) return
    this.#removeStream(stream.sent)
    stream.close(code)
  }

  #onSettings(bytes: Uint8Array, start: number, end: number): void {
    const { initialWindow, headerTableBytes, streamsMax } = readPeerSettings(bytes, start, end)
    const sender = this.#sender
    if (initialWindow !== undefined) {
      const change = initialWindow - sender.initialWindow
      sender.initialWindow = initialWindow
      for (const { sent } of this.#streams.values())
        if (sent !== undefined) this.#adjustWindow(sent, change)
    }
    if (headerTableBytes !== undefined) sender.limitTable(headerTableBytes)
    if (streamsMax !== undefined) this.#streamsMax = streamsMax
    sender.frame(FRAME.SETTINGS, FLAG.ACK, 0, 0)
    if (this.#state === 'connecting') {
      this.#state = 'ready'
      this.#options.onReady()
    }
    sender.pump()
    this.#openPending()
  }

  #onGoAway(lastId: number, reason: string): void {
    // Drain first, so that no pending stream takes the slot of a stream that is closed below.
    this.#drain(reason)
    for (const stream of [...this.#streams.values()]) {
      if (stream.sent !== undefined && stream.sent.id > lastId)
        this.#onReset(stream.sent.id, ERROR.REFUSED_STREAM)
    }
  }

  #drain(reason = ''): void {
    if (this.#state === 'ready') this.#options.onDraining(reason)
    this.close()
  }

  #onWindowUpdate(id: number, increment: number): void {
    if (id === 0) {
      this.#sender.window += increment
      if (this.#sender.window > WINDOW_BYTES_MAX) throw windowError()
    } else {
      const sent = this.#streams.get(id)?.sent
      if (sent !== undefined) this.#adjustWindow(sent, increment)
    }
    this.#sender.pump()
  }

  #adjustWindow(stream: Http2Stream, change: number): void {
    stream.sendWindow += change
    if (stream.sendWindow > WINDOW_BYTES_MAX) throw windowError()
    if (change > 0 && stream.queuedBytes > 0) this.#sender.schedule(stream)
  }

  #openPending(): void {
    for (const [stream, block] of this.#pending) {
      if (this.#state !== 'ready' || this.#streams.size >= this.#streamsMax) return
      this.#pending.delete(stream)
      const id = this.#nextId
      this.#nextId += 2
      this.#sender.headers(id, block, false)
      this.#streams.set(id, stream)
      stream.begin(
        new Http2Stream({
          id,
          host: this,
          sender: this.#sender,
          consumer: stream,
          receiveWindow: this.#options.streamWindowBytes,
        }),
      )
      // The stream ids are exhausted, which takes a busy client days.
      if (this.#nextId > WINDOW_BYTES_MAX) this.#drain()
    }
  }

  #removeStream(sent: Http2Stream): void {
    sent.discard()
    this.#streams.delete(sent.id)
    this.#openPending()
    this.#closeIfIdle()
  }

  #closeIfIdle(): void {
    if (this.#state === 'draining' && this.#streams.size === 0) this.destroy()
  }

  #onClosed(reason = ''): void {
    if (this.#state === 'closed') return
    this.#state = 'closed'
    this.#reader.stop()
    const lost = [...this.#streams.values()]
    const unsent = [...this.#pending.keys()]
    this.#streams.clear()
    this.#pending.clear()
    for (const stream of lost) {
      stream.sent?.discard()
      stream.close('lost')
    }
    for (const stream of unsent) stream.close('unsent')
    for (const onAck of this.#pings.splice(0)) onAck()
    this.#options.onClosed(reason || 'EOF')
  }
}

function assertSize(isValid: boolean): void {
  if (!isValid) throw sizeError('a frame does not have the size of its type')
}
