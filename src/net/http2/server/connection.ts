import type { Duplex } from 'node:stream'
import { InvariantViolation } from '../../../base/invariant.js'
import { joinHostPort } from '../../../base/net/host-port.js'
import { unmapIpv4 } from '../../../base/net/unmap-ipv4.js'
import { memoryRejection } from '../../../base/scheduling/memory-budget.js'
import type { SharedQuantum } from '../../../base/scheduling/shared-quantum.js'
import { readIntoSharedBuffer } from '../../../runtime/shared-read-buffer.js'
import type { FlushQueue } from '../framing/flush-queue.js'
import { FrameReader, type FrameSink } from '../framing/frame-reader.js'
import type { QueuedOutput } from '../framing/queued-output.js'
import { ReadQuantum } from '../framing/read-quantum.js'
import { Sender, type SenderOwner } from '../framing/sender.js'
import { serverSettings } from '../framing/settings-frame.js'
import { TrafficCounters } from '../framing/traffic-counters.js'
import { latin1Bytes } from '../header-text.js'
import type { Http2Limits } from '../limits.js'
import {
  ERROR,
  type ExceededLimit,
  FLAG,
  FRAME,
  FRAME_BYTES_MAX,
  Http2ConnectionError,
  Http2LimitError,
  INITIAL_WINDOW_BYTES,
  protocolError,
  sizeError,
  WINDOW_BYTES_MAX,
} from '../protocol.js'
import type { Http2Stream, StreamHost } from '../stream.js'
import type { Http2Application } from './application.js'
import { BandwidthProbe } from './bandwidth-probe.js'
import { ConditionTimeout } from './condition-timeout.js'
import { ConnectionClock } from './connection-clock.js'
import { ControlFrames, DRAIN_PING } from './control-frames.js'
import { FloodGuard } from './flood-guard.js'
import { RequestFrames } from './request-frames.js'
import { StreamTable } from './stream-table.js'

/** The limit for which a connection was closed, for the server log. */
export interface LimitViolation extends ExceededLimit {
  readonly remoteAddress: string
  /** The configured value of the limit. */
  readonly allowed: number
}

interface Http2ConnectionOptions<Parsed> {
  readonly socket: Duplex
  readonly application: Http2Application<Parsed>
  readonly limits: Http2Limits
  readonly flushQueue: FlushQueue
  readonly quantum: SharedQuantum
  /** Accounts for queued response data. Default: it is not counted. */
  readonly output?: QueuedOutput | undefined
  /** A monotonic clock. */
  readonly nowMs: () => number
  /** The connection has closed. */
  readonly onClosed: (connection: Http2Connection<Parsed>) => void
  /** The connection is being closed because its client exceeded a limit. */
  readonly onLimit: (end: LimitViolation) => void
  /** An unexpected exception, for which the connection is closed. */
  readonly onError: (error: unknown) => void
}

/** Payload of keep-alive pings, as in grpc-go. */
const KEEPALIVE_PING = new Uint8Array(8)
/**
 * How long the client may take to acknowledge DRAIN_PING before the final GOAWAY is sent anyway.
 */
const DRAIN_PING_TIMEOUT_MS = 5_000
/** How long a closing connection lingers, so that the client can read the GOAWAY frame. */
const LINGER_MS = 1_000
/** This much waiting input is covered by the connection's own reservation. */
const TOLERATED_INPUT_BYTES = 4096
/**
 * Socket buffers and tunnels can hold megabytes of a response that has been sent. It counts as in
 * transit for as long as a link of this rate needs, up to a maximum.
 */
const SLOW_LINK_BYTES_PER_MS = 10
const TRANSIT_MS_MAX = 30_000

const NO_BYTES = new Uint8Array(0)

/**
 * One HTTP/2 connection, server side (RFC 9113), driven by its socket and by `onTick`. A stream
 * error resets the stream, and a connection error sends GOAWAY and closes the connection. Neither
 * affects another connection.
 * States: reading -> draining (GOAWAY sent, streams finish) -> closing (nothing is read) -> closed.
 */
export class Http2Connection<Parsed> implements FrameSink, SenderOwner, StreamHost {
  readonly #options: Http2ConnectionOptions<Parsed>
  readonly #limits: Http2Limits
  readonly #socket: Duplex
  readonly #clock: ConnectionClock
  readonly #traffic = new TrafficCounters()
  readonly #sender: Sender
  readonly #reader: FrameReader
  readonly #readQuantum: ReadQuantum
  readonly #flood: FloodGuard
  readonly #streams: StreamTable
  readonly #requests: RequestFrames<Parsed>
  readonly #control: ControlFrames
  readonly #probe: BandwidthProbe
  readonly #frameTimeout: ConditionTimeout
  readonly #stallTimeout: ConditionTimeout

  #state: 'reading' | 'draining' | 'closing' | 'closed' = 'reading'
  /** A client that has sent a large request is read into the shared buffer from then on. */
  #sharedBuffer: 'unneeded' | 'wanted' | 'tried' = 'unneeded'
  #lastReadMs: number
  /** When the input that is being processed has used up its time. */
  #yieldAtMs = 0
  #idleSinceMs: number
  #pingSentMs = 0
  #closeAtMs = 0
  /** The output up to the last complete response, and when it arrives over a slow link. */
  #respondedBytes = 0
  #deliveredByMs = 0
  #drainingSinceMs = 0
  #remoteAddress: string | undefined

  constructor(options: Http2ConnectionOptions<Parsed>) {
    const { limits, socket } = options
    const nowMs = options.nowMs()
    this.#options = options
    this.#limits = limits
    this.#socket = socket
    this.#lastReadMs = nowMs
    this.#idleSinceMs = nowMs
    this.#frameTimeout = new ConditionTimeout(limits, 'headersTimeoutMs', nowMs)
    this.#stallTimeout = new ConditionTimeout(limits, 'stallTimeoutMs')
    const clock = new ConnectionClock(nowMs)
    const flood = new FloodGuard(limits, this.#traffic, clock)
    const sender = new Sender({
      socket,
      queue: options.flushQueue,
      owner: this,
      outputBacklogBytesMax: limits.outputBacklogBytesMax,
      queuedBytesMax: limits.queuedBytesMax,
      traffic: this.#traffic,
      output: options.output,
    })
    const streams = new StreamTable({ sender, flood, onEmpty: () => this.#onNoStreams() })
    this.#clock = clock
    this.#flood = flood
    this.#sender = sender
    this.#streams = streams
    this.#reader = new FrameReader(this)
    this.#readQuantum = new ReadQuantum(socket, options.quantum, () => {
      if (this.#reader.hasYielded) this.#onChunk(undefined)
    })
    const { application } = options
    this.#requests = new RequestFrames({ limits, application, sender, streams, flood, host: this })
    this.#probe = new BandwidthProbe(sender)
    this.#control = new ControlFrames({
      limits,
      clock,
      sender,
      streams,
      flood,
      probe: this.#probe,
      onSettingsAcknowledged: () => application.onSettingsAcknowledged?.(),
      onDrainSeen: () => {
        if (this.#state === 'draining') this.#finishDrain()
      },
    })
  }

  /**
   * Sends the server preface and starts reading. `initialBytes` were already read from the socket.
   */
  start(initialBytes: Uint8Array = NO_BYTES): void {
    this.#sender.settings(serverSettings(this.#limits))
    const more = this.#limits.connectionWindowBytes - INITIAL_WINDOW_BYTES
    if (more > 0) this.#sender.uint32Frame(FRAME.WINDOW_UPDATE, 0, more)
    const socket = this.#socket
    socket.on('data', (chunk: Buffer) => this.#onChunk(chunk))
    socket.on('drain', () => this.#onDrain())
    socket.on('error', () => socket.destroy())
    socket.on('end', () => this.#onClosed())
    socket.on('close', () => this.#onClosed())
    if (initialBytes.length > 0) this.#onChunk(initialBytes)
  }

  get socket(): Duplex {
    return this.#socket
  }

  get remoteAddress(): string {
    if (this.#remoteAddress === undefined) {
      const { remoteAddress, remotePort } = this.#socket as {
        remoteAddress?: string
        remotePort?: number
      }
      this.#remoteAddress =
        remoteAddress === undefined ? '@' : joinHostPort(unmapIpv4(remoteAddress), remotePort ?? 0)
    }
    return this.#remoteAddress
  }

  /** Whether the client may open further streams, or has not yet confirmed that it will not. */
  get acceptsStreams(): boolean {
    return (this.#state === 'reading' || this.#state === 'draining') && !this.#streams.isFinal
  }

  /**
   * Whether a complete response may still be in transit. If the socket were destroyed, the client's
   * next frame would cause a TCP reset, which discards the rest of that response.
   */
  get isDelivering(): boolean {
    return this.#options.nowMs() < this.#deliveredByMs
  }

  /** Whether an open stream satisfies `test`. A stream is open until its last frame is sent. */
  hasStream(test: (stream: Http2Stream) => boolean): boolean {
    for (const stream of this.#streams.all()) if (test(stream)) return true
    return false
  }

  /** Graceful shutdown: accepts no new streams, and lets open ones finish (RFC 9113 6.8). */
  drain(): void {
    if (this.#state !== 'reading') return
    this.#state = 'draining'
    this.#drainingSinceMs = this.#clock.nowMs
    this.#sender.goAway(WINDOW_BYTES_MAX, ERROR.NO_ERROR, NO_BYTES)
    this.#ping(DRAIN_PING)
    if (!this.#control.hasSettings) this.#finishDrain()
  }

  /** Sends GOAWAY and closes the connection now. The consumers of open streams get `onReset`. */
  close(code: number = ERROR.NO_ERROR, message = ''): void {
    if (this.#state === 'closing' || this.#state === 'closed') return
    this.#reader.stop()
    this.#state = 'closing'
    this.#closeAtMs = this.#clock.nowMs + LINGER_MS
    if (code !== ERROR.NO_ERROR) this.#deliveredByMs = 0
    this.#sender.goAway(this.#streams.lastId, code, latin1Bytes(message))
    this.#streams.abandon()
    this.#sender.flush()
    this.#socket.end()
  }

  /** Closes the connection without GOAWAY. */
  destroy(): void {
    this.#socket.destroy()
    this.#onClosed()
  }

  /** Checks all timeouts. Called about once a second. */
  onTick(nowMs: number): void {
    this.#clock.nowMs = nowMs
    this.#streams.onTick()
    if (this.#state === 'closing') {
      if (nowMs >= Math.max(this.#closeAtMs, this.#deliveredByMs)) this.destroy()
      return
    }
    if (this.#state === 'draining' && nowMs - this.#drainingSinceMs > DRAIN_PING_TIMEOUT_MS) {
      this.#finishDrain()
    }
    const isUnfinished =
      !this.#control.hasSettings || this.#reader.isInsideFrame || this.#requests.isInsideBlock
    const tooSlow = this.#frameTimeout.check(isUnfinished && !this.#reader.hasYielded, nowMs)
    if (tooSlow !== undefined) {
      this.#reportLimit(tooSlow)
      this.close(ERROR.ENHANCE_YOUR_CALM, 'too_slow')
      return
    }
    // While the server itself holds back the output, the client cannot show any progress.
    const isPaused = this.#socket.writableCorked > 0
    const stalled = this.#stallTimeout.check(this.#socket.writableNeedDrain && !isPaused, nowMs)
    if (stalled !== undefined) {
      this.#reportLimit(stalled)
      this.destroy()
      return
    }
    const { idleTimeoutMs, stallTimeoutMs } = this.#limits
    if (this.#sender.queuedBytes > 0 && !isPaused) this.#streams.resetStalled(nowMs, stallTimeoutMs)
    if (this.#streams.size > 0) this.#idleSinceMs = nowMs
    else if (idleTimeoutMs > 0 && nowMs - this.#idleSinceMs > idleTimeoutMs) this.drain()
    this.#requests.maybeRestoreWindows()
    this.#keepAlive(nowMs)
    if (this.#probe.isPending) this.#probe.acknowledge()
  }

  onFrame(
    type: number,
    flags: number,
    streamId: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    const { isInsideBlock } = this.#requests
    if (type !== FRAME.CONTINUATION && isInsideBlock) {
      throw protocolError('a header block was interrupted')
    }
    if (!this.#control.hasSettings && (type !== FRAME.SETTINGS || (flags & FLAG.ACK) !== 0)) {
      throw protocolError('the first frame must be SETTINGS')
    }
    // The timeout runs from the start of a frame or header block, so only a complete frame outside
    // a header block restarts it.
    if (!isInsideBlock) this.#frameTimeout.restart()
    switch (type) {
      case FRAME.DATA:
        if (end - start === FRAME_BYTES_MAX && this.#sharedBuffer === 'unneeded')
          this.#sharedBuffer = 'wanted'
        this.#requests.onData(flags, streamId, bytes, start, end)
        break
      case FRAME.HEADERS:
        this.#requests.onHeaders(flags, streamId, bytes, start, end)
        break
      case FRAME.PRIORITY:
        this.#control.onPriority(streamId, bytes, start, end)
        break
      case FRAME.RST_STREAM:
        this.#control.onRstStream(streamId, end - start)
        break
      case FRAME.SETTINGS:
        this.#control.onSettings(flags, streamId, bytes, start, end)
        break
      case FRAME.PUSH_PROMISE:
        throw protocolError('a client must not push')
      case FRAME.PING:
        this.#control.onPing(flags, streamId, bytes, start, end)
        if ((flags & FLAG.ACK) === 0) this.#options.application.onPing?.()
        break
      case FRAME.GOAWAY:
        this.#control.onGoAway(streamId, end - start)
        break
      case FRAME.WINDOW_UPDATE:
        this.#control.onWindowUpdate(streamId, bytes, start, end)
        break
      case FRAME.CONTINUATION:
        this.#requests.onContinuation(flags, streamId, bytes, start, end)
        break
      default:
        this.#flood.count('ignored')
    }
  }

  onFrameTooLarge(): void {
    throw sizeError('a frame is larger than the maximum')
  }

  onBadPreface(): void {
    throw protocolError('the connection preface is not valid')
  }

  shouldYield(): boolean {
    return this.#options.nowMs() > this.#yieldAtMs
  }

  beforeFlush(): void {
    this.#streams.resetResponded()
    if (this.#probe.isPending) this.#probe.maybeAcknowledge()
  }

  onBacklog(isOver: boolean): void {
    this.#readQuantum.hold(isOver)
  }

  onStreamSent(stream: Http2Stream): void {
    this.#traffic.responses++
    const { nowMs } = this.#clock
    const bytes = this.#traffic.bytesSent + this.#sender.pendingBytes
    const transitMs = (bytes - this.#respondedBytes) / SLOW_LINK_BYTES_PER_MS
    const deliveredByMs = Math.max(nowMs, this.#deliveredByMs) + transitMs
    this.#deliveredByMs = Math.min(deliveredByMs, nowMs + TRANSIT_MS_MAX)
    this.#respondedBytes = bytes
    this.#streams.onResponseSent(stream)
  }

  onStreamReset(stream: Http2Stream): void {
    this.#streams.remove(stream, true)
  }

  grantStream(stream: Http2Stream): void {
    if (this.#state === 'reading' || this.#state === 'draining') this.#requests.grant(stream)
  }

  narrowWindows(): void {
    this.#requests.narrowWindows()
  }

  /** Without a chunk, it continues with the input that the previous quantum had no time for. */
  #onChunk(chunk: Uint8Array | undefined, isBorrowed = false): void {
    if (this.#state === 'closing' || this.#state === 'closed') return
    const { nowMs, quantum } = this.#options
    const startedMs = nowMs()
    const { leftMs } = quantum
    this.#clock.nowMs = startedMs
    this.#lastReadMs = startedMs
    this.#yieldAtMs = startedMs + leftMs
    if (leftMs <= 0) this.#reader.postpone()
    this.#pingSentMs = 0
    const sender = this.#sender
    sender.isHeld = true
    try {
      if (chunk === undefined) this.#reader.resume()
      else if (isBorrowed) this.#reader.pushBorrowed(chunk)
      else this.#reader.push(chunk)
    } catch (error) {
      this.#onFailure(error)
    } finally {
      sender.isHeld = false
    }
    if (sender.hasOutput) sender.flush()
    quantum.spend(nowMs() - startedMs)
    const { hasYielded, postponedBytes } = this.#reader
    if (!hasYielded) this.#readQuantum.onRead(chunk?.length ?? 0)
    else if (quantum.isFull && postponedBytes > TOLERATED_INPUT_BYTES)
      this.close(ERROR.ENHANCE_YOUR_CALM, memoryRejection('requests'))
    else this.#readQuantum.exhaust(postponedBytes)
    if (this.#sharedBuffer !== 'wanted' || this.#socket.readableLength > 0) return
    this.#sharedBuffer = 'tried'
    readIntoSharedBuffer(this.#socket, (bytes) => this.#onChunk(bytes, true))
  }

  #onFailure(error: unknown): void {
    if (error instanceof Http2ConnectionError) {
      if (error instanceof Http2LimitError) this.#reportLimit(error.exceeded)
      this.close(error.code, error.message)
      return
    }
    if (error instanceof InvariantViolation) throw error
    this.#options.onError(error)
    this.close(ERROR.INTERNAL_ERROR)
  }

  #reportLimit(reached: ExceededLimit): void {
    const { remoteAddress } = this
    this.#options.onLimit({ ...reached, remoteAddress, allowed: this.#limits[reached.limit] })
  }

  #onDrain(): void {
    if (this.#state === 'closed') return
    this.#stallTimeout.restart()
    this.#sender.onDrain()
  }

  #onClosed(): void {
    if (this.#state === 'closed') return
    this.#reader.stop()
    this.#state = 'closed'
    this.#streams.abandon()
    if (!this.#socket.destroyed) this.#socket.end()
    this.#options.onClosed(this)
  }

  #onNoStreams(): void {
    this.#idleSinceMs = this.#clock.nowMs
    if (this.#state === 'draining' && this.#streams.isFinal) this.#endDrained()
  }

  /** Sends the final GOAWAY. The client has seen the first one, so the last stream id is known. */
  #finishDrain(): void {
    if (this.#streams.isFinal) return
    this.#streams.stopAccepting()
    this.#sender.goAway(this.#streams.lastId, ERROR.NO_ERROR, NO_BYTES)
    if (this.#streams.size === 0) this.#endDrained()
  }

  #endDrained(): void {
    this.#state = 'closing'
    this.#reader.stop()
    this.#closeAtMs = this.#clock.nowMs + LINGER_MS
    this.#sender.flush()
    this.#socket.end()
  }

  #ping(payload: Uint8Array): void {
    this.#sender.frame(FRAME.PING, 0, 0, 8).raw(payload)
  }

  #keepAlive(nowMs: number): void {
    const { keepaliveIntervalMs, keepaliveTimeoutMs } = this.#limits
    if (this.#pingSentMs > 0) {
      if (nowMs - this.#pingSentMs > keepaliveTimeoutMs) this.destroy()
    } else if (keepaliveIntervalMs > 0 && nowMs - this.#lastReadMs > keepaliveIntervalMs) {
      this.#pingSentMs = nowMs
      this.#ping(KEEPALIVE_PING)
    }
  }
}
