import { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { joinHostPort } from '../../base/host-port.js'
import { InvariantViolation } from '../../base/invariant.js'
import { plainAddress } from '../../base/plain-address.js'
import { BandwidthProbe } from './bandwidth-probe.js'
import { ConnectionClock } from './connection-clock.js'
import { ControlFrames, DRAIN_PING } from './control-frames.js'
import { FloodGuard } from './flood-guard.js'
import type { FlushQueue } from './flush-queue.js'
import { FrameReader, type FrameSink } from './frame-reader.js'
import { latin1Bytes } from './header-text.js'
import type { Http2Application } from './http2-application.js'
import type { Http2Limits } from './http2-limits.js'
import {
  ERROR,
  FLAG,
  FRAME,
  Http2ConnectionError,
  Http2LimitError,
  INITIAL_WINDOW_BYTES,
  protocolError,
  type ReachedLimit,
  sizeError,
  WINDOW_BYTES_MAX,
} from './protocol.js'
import { ReadTurns } from './read-turns.js'
import { RequestFrames } from './request-frames.js'
import { Sender, type SenderOwner } from './sender.js'
import { serverSettings } from './settings-frame.js'
import { readSocket } from './socket-reader.js'
import type { Http2Stream, StreamHost } from './stream.js'
import { StreamTable } from './stream-table.js'
import { TimeLimit } from './time-limit.js'
import { Traffic } from './traffic.js'

/** Why a connection was ended, for the log. */
export interface LimitEnd extends ReachedLimit {
  readonly remoteAddress: string
  /** What the limit allows. */
  readonly allowed: number
}

export interface Http2ConnectionOptions<Head> {
  readonly socket: Duplex
  readonly application: Http2Application<Head>
  readonly limits: Http2Limits
  readonly flushQueue: FlushQueue
  /** Milliseconds of a clock that never goes back. */
  readonly nowMs: () => number
  /** The connection has ended and may be forgotten. */
  readonly onClosed: (connection: Http2Connection<Head>) => void
  /** The connection is ended because its client went beyond a limit. */
  readonly onLimit: (end: LimitEnd) => void
  /** Something threw that must not; the connection was ended for it. */
  readonly onError: (error: unknown) => void
}

/** Payload of keep-alive pings. */
const ALIVE_PING = latin1Bytes('alive???')
/**
 * How long a client may take to answer that ping; afterwards the last stream is named without it.
 */
const DRAIN_PING_TIMEOUT_MS = 5_000
/**
 * How long a connection that was ended for an error may linger, so that the client can read why.
 */
const LINGER_MS = 1_000

const NO_BYTES = new Uint8Array(0)

/**
 * After each piece Node's streams look whether they should ask for more, in a callback of their
 * own: 60 function calls. A socket of the system is read as things come, and needs no asking.
 */
function asksForNoMore(socket: Duplex): void {
  if (!(socket instanceof Socket)) return
  const state = (socket as { _readableState?: { readingMore?: boolean } })._readableState
  if (state !== undefined) state.readingMore = true
}

/**
 * One HTTP/2 connection, server side (RFC 9113). It is fed by its socket and by `onTick`;
 * everything else follows from those. Errors of a stream end the stream, errors of the connection
 * say GOAWAY and end it; neither touches another connection.
 *
 * Life: reading -> draining (GOAWAY sent, streams finish) -> closing (nothing is read) -> closed.
 */
export class Http2Connection<Head> implements FrameSink, SenderOwner, StreamHost {
  readonly #options: Http2ConnectionOptions<Head>
  readonly #limits: Http2Limits
  readonly #socket: Duplex
  readonly #clock: ConnectionClock
  readonly #traffic = new Traffic()
  readonly #sender: Sender
  readonly #reader: FrameReader
  readonly #turns: ReadTurns
  readonly #flood: FloodGuard
  readonly #streams: StreamTable
  readonly #requests: RequestFrames<Head>
  readonly #control: ControlFrames
  readonly #probe: BandwidthProbe
  readonly #unfinished: TimeLimit
  readonly #stall: TimeLimit

  #state: 'reading' | 'draining' | 'closing' | 'closed' = 'reading'
  #lastReadMs: number
  #idleSinceMs: number
  #pingSentMs = 0
  #closeAtMs = 0
  #drainingSinceMs = 0
  #remoteAddress: string | undefined

  constructor(options: Http2ConnectionOptions<Head>) {
    const { limits, socket } = options
    const nowMs = options.nowMs()
    this.#options = options
    this.#limits = limits
    this.#socket = socket
    this.#lastReadMs = nowMs
    this.#idleSinceMs = nowMs
    this.#unfinished = new TimeLimit(limits, 'headersTimeoutMs', nowMs)
    this.#stall = new TimeLimit(limits, 'stallTimeoutMs')
    const clock = new ConnectionClock(nowMs)
    const flood = new FloodGuard(limits, this.#traffic, clock)
    const sender = new Sender({
      socket,
      queue: options.flushQueue,
      owner: this,
      outputBacklogBytesMax: limits.outputBacklogBytesMax,
      traffic: this.#traffic,
    })
    const streams = new StreamTable({ sender, flood, onEmpty: () => this.#onNoStreams() })
    this.#clock = clock
    this.#flood = flood
    this.#sender = sender
    this.#streams = streams
    this.#reader = new FrameReader(this)
    this.#turns = new ReadTurns(socket)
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
      onGoAway: () => this.drain(),
      onDrainSeen: () => {
        if (this.#state === 'draining') this.#finishDrain()
      },
    })
  }

  /**
   * Sends our preface, and reads from the socket from now on; `head` is what was read from it
   * before.
   */
  start(head: Uint8Array = NO_BYTES): void {
    this.#sender.settings(serverSettings(this.#limits))
    const more = this.#limits.connectionWindowBytes - INITIAL_WINDOW_BYTES
    if (more > 0) this.#sender.number(FRAME.WINDOW_UPDATE, 0, more)
    const socket = this.#socket
    readSocket(socket, (chunk) => this.#onChunk(chunk))
    asksForNoMore(socket)
    socket.on('drain', () => this.#onDrain())
    socket.on('error', () => socket.destroy())
    socket.on('end', () => this.#onClosed())
    socket.on('close', () => this.#onClosed())
    if (head.length > 0) this.#onChunk(head)
  }

  /** Streams under way. */
  get streamCount(): number {
    return this.#streams.size
  }

  /** The socket, for questions about the client. */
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
        remoteAddress === undefined
          ? '@'
          : joinHostPort(plainAddress(remoteAddress), remotePort ?? 0)
    }
    return this.#remoteAddress
  }

  /** Ends the connection gracefully: no new streams, those under way finish (RFC 9113 6.8). */
  drain(): void {
    if (this.#state !== 'reading') return
    this.#state = 'draining'
    this.#drainingSinceMs = this.#clock.nowMs
    this.#sender.goAway(WINDOW_BYTES_MAX, ERROR.NO_ERROR, NO_BYTES)
    this.#ping(DRAIN_PING)
    if (!this.#control.hasSettings) this.#finishDrain()
  }

  /** Ends the connection now. Streams under way get the event of a reset. */
  close(code: number = ERROR.NO_ERROR, message = ''): void {
    if (this.#state === 'closing' || this.#state === 'closed') return
    this.#reader.stop()
    this.#state = 'closing'
    this.#closeAtMs = this.#clock.nowMs + LINGER_MS
    this.#sender.goAway(this.#streams.lastId, code, latin1Bytes(message))
    this.#streams.abandon()
    this.#sender.flush()
    this.#socket.end()
  }

  /** Ends the connection without a word. */
  destroy(): void {
    this.#socket.destroy()
    this.#onClosed()
  }

  /** Looks after everything that has a time limit. Called about once a second. */
  onTick(nowMs: number): void {
    this.#clock.nowMs = nowMs
    this.#streams.onTick()
    if (this.#state === 'closing') {
      if (nowMs >= this.#closeAtMs) this.destroy()
      return
    }
    if (this.#state === 'draining' && nowMs - this.#drainingSinceMs > DRAIN_PING_TIMEOUT_MS) {
      this.#finishDrain()
    }
    const isUnfinished =
      !this.#control.hasSettings || this.#reader.isInsideFrame || this.#requests.isInsideBlock
    const tooSlow = this.#unfinished.check(isUnfinished, nowMs)
    if (tooSlow !== undefined) {
      this.#reportLimit(tooSlow)
      this.close(ERROR.ENHANCE_YOUR_CALM, 'too_slow')
      return
    }
    const stalled = this.#stall.check(this.#socket.writableNeedDrain, nowMs)
    if (stalled !== undefined) {
      this.#reportLimit(stalled)
      this.destroy()
      return
    }
    const { idleTimeoutMs, stallTimeoutMs } = this.#limits
    if (this.#sender.queuedBytes > 0) this.#streams.resetStalled(nowMs, stallTimeoutMs)
    if (this.#streams.size > 0) this.#idleSinceMs = nowMs
    else if (idleTimeoutMs > 0 && nowMs - this.#idleSinceMs > idleTimeoutMs) this.drain()
    this.#keepAlive(nowMs)
    if (this.#probe.isWaiting) this.#probe.answer()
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
    // What is unfinished counts from when it began: a whole frame outside of header blocks restarts
    // the clock.
    if (!isInsideBlock) this.#unfinished.restart()
    switch (type) {
      case FRAME.DATA:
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

  beforeFlush(): void {
    this.#streams.resetAnswered()
    if (this.#probe.isWaiting) this.#probe.maybeAnswer()
  }

  onBacklog(isOver: boolean): void {
    this.#turns.hold(isOver)
  }

  onStreamSent(stream: Http2Stream): void {
    this.#traffic.answers++
    this.#streams.onAnswered(stream)
  }

  onStreamReset(stream: Http2Stream): void {
    this.#streams.remove(stream, true)
  }

  grantStream(stream: Http2Stream): void {
    this.#requests.grant(stream)
  }

  #onChunk(chunk: Uint8Array): void {
    if (this.#state === 'closing' || this.#state === 'closed') return
    this.#clock.nowMs = this.#options.nowMs()
    this.#lastReadMs = this.#clock.nowMs
    this.#pingSentMs = 0
    const sender = this.#sender
    sender.isHeld = true
    try {
      this.#reader.push(chunk)
    } catch (error) {
      this.#onFailure(error)
    } finally {
      sender.isHeld = false
    }
    if (sender.hasOutput) sender.flush()
    this.#turns.onRead(chunk.length)
  }

  #onFailure(error: unknown): void {
    if (error instanceof Http2ConnectionError) {
      if (error instanceof Http2LimitError) this.#reportLimit(error.reached)
      this.close(error.code, error.message)
      return
    }
    if (error instanceof InvariantViolation) throw error
    this.#options.onError(error)
    this.close(ERROR.INTERNAL_ERROR)
  }

  #reportLimit(reached: ReachedLimit): void {
    const { remoteAddress } = this
    this.#options.onLimit({ ...reached, remoteAddress, allowed: this.#limits[reached.limit] })
  }

  #onDrain(): void {
    if (this.#state === 'closed') return
    this.#stall.restart()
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

  /** The client has seen the first GOAWAY: now the last stream is known. */
  #finishDrain(): void {
    if (this.#streams.isFinal) return
    this.#streams.acceptNoMore()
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
      this.#ping(ALIVE_PING)
    }
  }
}
