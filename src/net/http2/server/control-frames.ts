import { readStreamId } from '../framing/frame-reader.js'
import type { Sender } from '../framing/sender.js'
import { readPeerSettings } from '../framing/settings-frame.js'
import type { TrafficCounters } from '../framing/traffic-counters.js'
import type { Http2Limits } from '../limits.js'
import {
  ERROR,
  FLAG,
  FRAME,
  Http2ConnectionError,
  Http2LimitError,
  protocolError,
  sizeError,
  WINDOW_BYTES_MAX,
  windowError,
} from '../protocol.js'
import type { Http2Stream } from '../stream.js'
import { type BandwidthProbe, PROBE_PING } from './bandwidth-probe.js'
import type { ConnectionClock } from './connection-clock.js'
import type { FloodGuard } from './flood-guard.js'
import { PingPolicy } from './ping-policy.js'
import type { StreamTable } from './stream-table.js'

/**
 * Payload of the ping whose acknowledgement shows that the client has seen the first GOAWAY. It is
 * grpc-go's.
 */
export const DRAIN_PING = Uint8Array.of(1, 6, 1, 8, 0, 3, 3, 9)

interface ControlFramesOptions {
  readonly limits: Http2Limits
  readonly clock: ConnectionClock
  readonly sender: Sender
  readonly streams: StreamTable
  readonly flood: FloodGuard
  readonly probe: BandwidthProbe
  /** The client has acknowledged DRAIN_PING. */
  readonly onDrainSeen: () => void
  readonly onSettingsAcknowledged: () => void
}

/** Handles the control frames: PRIORITY, RST_STREAM, SETTINGS, PING, GOAWAY and WINDOW_UPDATE. */
export class ControlFrames {
  readonly #options: ControlFramesOptions
  readonly #clock: ConnectionClock
  readonly #sender: Sender
  readonly #streams: StreamTable
  readonly #flood: FloodGuard
  readonly #traffic: TrafficCounters
  readonly #pings: PingPolicy
  /**
   * Whether the client's SETTINGS, its mandatory first frame, has arrived. Only this class writes
   * it.
   */
  hasSettings = false
  /** HEADERS and DATA frames that had been sent at the client's last ping. */
  #framesAtPing = 0

  constructor(options: ControlFramesOptions) {
    this.#options = options
    this.#clock = options.clock
    this.#sender = options.sender
    this.#streams = options.streams
    this.#flood = options.flood
    this.#traffic = options.sender.traffic
    this.#pings = new PingPolicy(options.limits.keepaliveMinTimeMs)
  }

  onPriority(id: number, bytes: Uint8Array, start: number, end: number): void {
    if (id === 0) throw protocolError('PRIORITY needs a stream')
    this.#flood.count('ignored')
    const isSized = end - start === 5
    if (isSized && readStreamId(bytes, start) !== id) return
    const code = isSized ? ERROR.PROTOCOL_ERROR : ERROR.FRAME_SIZE_ERROR
    const stream = this.#streams.get(id)
    if (stream !== undefined) this.#streams.fail(stream, code)
    else if (id <= this.#streams.lastId) this.#streams.reject(id, code)
    else throw new Http2ConnectionError(code, 'PRIORITY is not valid')
  }

  onRstStream(id: number, length: number): void {
    if (length !== 4) throw sizeError('RST_STREAM has four bytes')
    if (id === 0 || id > this.#streams.lastId) throw protocolError('RST_STREAM on an idle stream')
    const stream = this.#streams.get(id)
    this.#flood.count(this.#isEarlyReset(stream) ? 'reset' : 'ignored')
    if (stream === undefined) return
    stream.discard()
    stream.isRemoteClosed = true
    this.#streams.remove(stream, false)
    stream.consumer.onReset()
  }

  /**
   * Whether the client reset a request right after opening it and before any response, which wastes
   * our work (Rapid Reset, CVE-2023-44487). Later resets are ordinary cancellations.
   */
  #isEarlyReset(stream: Http2Stream | undefined): boolean {
    if (stream === undefined || stream.hasResponse || stream.isEnded) return false
    return this.#streams.isYoung(stream.id)
  }

  onSettings(flags: number, id: number, bytes: Uint8Array, start: number, end: number): void {
    const length = end - start
    if (id !== 0) throw protocolError('SETTINGS belongs to the connection')
    if ((flags & FLAG.ACK) !== 0) {
      if (length !== 0) throw sizeError('a SETTINGS acknowledgement is empty')
      this.#options.onSettingsAcknowledged()
      return
    }
    this.#flood.count('settings')
    const { initialWindow, headerTableBytes, headerListBytesMax } = readPeerSettings(
      bytes,
      start,
      end,
    )
    if (initialWindow !== undefined) this.#setInitialWindow(initialWindow)
    if (headerTableBytes !== undefined) this.#sender.limitTable(headerTableBytes)
    if (headerListBytesMax !== undefined) this.#sender.headerListBytesMax = headerListBytesMax
    this.hasSettings = true
    this.#sender.frame(FRAME.SETTINGS, FLAG.ACK, 0, 0)
    // After the acknowledgement, so that the client already expects the larger window.
    this.#sender.pump()
  }

  /** Applies a new SETTINGS_INITIAL_WINDOW_SIZE to all open streams (RFC 9113 6.9.2). */
  #setInitialWindow(initialWindow: number): void {
    const change = initialWindow - this.#sender.initialWindow
    if (change === 0) return
    this.#sender.initialWindow = initialWindow
    for (const stream of this.#streams.all()) {
      stream.sendWindow += change
      if (stream.sendWindow > WINDOW_BYTES_MAX) throw windowError()
      if (change > 0 && stream.queuedBytes > 0) this.#sender.schedule(stream)
    }
  }

  onPing(flags: number, id: number, bytes: Uint8Array, start: number, end: number): void {
    if (id !== 0) throw protocolError('PING belongs to the connection')
    if (end - start !== 8) throw sizeError('PING has eight bytes')
    if ((flags & FLAG.ACK) !== 0) {
      if (isSame(bytes, start, DRAIN_PING)) this.#options.onDrainSeen()
      return
    }
    this.#flood.count('ping')
    if (isSame(bytes, start, PROBE_PING)) this.#options.probe.onPing()
    else this.#sender.frame(FRAME.PING, FLAG.ACK, 0, 8).raw(bytes.subarray(start, end))
    const framesSent = this.#traffic.dataFramesSent + this.#traffic.headerFramesSent
    const hasSentSince = framesSent !== this.#framesAtPing
    this.#framesAtPing = framesSent
    const hasStreams = this.#streams.size > 0
    const gapMs = this.#pings.tooEarly(this.#clock.nowMs, { hasStreams, hasSentSince })
    if (gapMs === undefined) return
    throw new Http2LimitError(ERROR.ENHANCE_YOUR_CALM, 'too_many_pings', {
      limit: 'keepaliveMinTimeMs',
      count: gapMs,
    })
  }

  /** As in grpc-go, a valid GOAWAY has no effect: the client closes the connection itself. */
  onGoAway(id: number, length: number): void {
    if (id !== 0) throw protocolError('GOAWAY belongs to the connection')
    if (length < 8) throw sizeError('GOAWAY has at least eight bytes')
    this.#flood.count('ignored')
  }

  onWindowUpdate(id: number, bytes: Uint8Array, start: number, end: number): void {
    if (end - start !== 4) throw sizeError('WINDOW_UPDATE has four bytes')
    const increment = readStreamId(bytes, start)
    this.#flood.count('window-update')
    if (id === 0) {
      if (increment === 0) throw protocolError('a window grows by more than 0')
      this.#sender.window += increment
      if (this.#sender.window > WINDOW_BYTES_MAX) throw windowError()
      this.#sender.pump()
      return
    }
    if (id > this.#streams.lastId) throw protocolError('WINDOW_UPDATE on an idle stream')
    const stream = this.#streams.get(id)
    if (stream === undefined) return
    if (increment === 0) {
      this.#streams.fail(stream, ERROR.PROTOCOL_ERROR)
      return
    }
    stream.sendWindow += increment
    if (stream.sendWindow > WINDOW_BYTES_MAX) this.#streams.fail(stream, ERROR.FLOW_CONTROL_ERROR)
    else if (stream.queuedBytes > 0) {
      this.#sender.schedule(stream)
      this.#sender.pump()
    }
  }
}

function isSame(bytes: Uint8Array, start: number, other: Uint8Array): boolean {
  for (let at = 0; at < other.length; at++) if (bytes[start + at] !== other[at]) return false
  return true
}
