import { readStreamId } from '../framing/frame-reader.js'
import type { Sender } from '../framing/sender.js'
import type { TrafficCounters } from '../framing/traffic-counters.js'
import type { Http2Limits } from '../limits.js'
import { ERROR, FLAG, FRAME, Http2ConnectionError, protocolError, SETTING } from '../protocol.js'
import { areRegularFields } from '../request-fields.js'
import { Http2Stream, type StreamConsumer, type StreamHost } from '../stream.js'
import type { Http2Application } from './application.js'
import type { FloodGuard } from './flood-guard.js'
import { HeaderBlocks, type OversizedHeaders } from './header-blocks.js'
import type { StreamTable } from './stream-table.js'

/** The consumer of a stream until the application has returned its own. */
const NO_CONSUMER: StreamConsumer = {
  onData() {},
  onEnd() {},
  onReset() {},
  onWritable() {},
}

/** `:status: 431`: literal without indexing, name of index 8. */
const STATUS_431 = Uint8Array.of(0x08, 0x03, 0x34, 0x33, 0x31)

/** The initial stream window while requests are held back: one frame. */
const NARROW_WINDOW_BYTES = 16_384

interface RequestFramesOptions<Parsed> {
  readonly limits: Http2Limits
  readonly application: Http2Application<Parsed>
  readonly sender: Sender
  readonly streams: StreamTable
  readonly flood: FloodGuard
  /** The connection that owns the streams. */
  readonly host: StreamHost
}

/**
 * Handles the frames of requests: HEADERS, CONTINUATION and DATA. Passes each request and its body
 * to the application, and manages the receive windows.
 */
export class RequestFrames<Parsed> {
  readonly #options: RequestFramesOptions<Parsed>
  readonly #limits: Http2Limits
  readonly #sender: Sender
  readonly #streams: StreamTable
  readonly #flood: FloodGuard
  readonly #traffic: TrafficCounters
  readonly #blocks: HeaderBlocks<Parsed>
  /** Bytes of DATA that the client may still send on the whole connection. */
  #receiveWindow: number
  #ungranted = 0
  /** By how much the announced initial stream window is below `streamWindowBytes`. */
  #withheldBytes = 0

  constructor(options: RequestFramesOptions<Parsed>) {
    this.#options = options
    this.#limits = options.limits
    this.#sender = options.sender
    this.#streams = options.streams
    this.#flood = options.flood
    this.#traffic = options.sender.traffic
    this.#blocks = new HeaderBlocks(options.limits, options.application)
    this.#receiveWindow = options.limits.connectionWindowBytes
  }

  /** Whether a header block has begun and not ended: only its CONTINUATION may follow. */
  get isInsideBlock(): boolean {
    return this.#blocks.isOpen
  }

  /** Opens a request, or receives its trailers. */
  onHeaders(flags: number, id: number, bytes: Uint8Array, from: number, to: number): void {
    if (id === 0 || (id & 1) === 0) throw protocolError('a request has an odd stream id')
    let start = from
    let end = to
    if ((flags & FLAG.PADDED) !== 0) {
      end -= bytes[start] ?? 0
      start++
    }
    let isBad = false
    if ((flags & FLAG.PRIORITY) !== 0) {
      isBad = start + 5 <= end && readStreamId(bytes, start) === id
      start += 5
    }
    if (start > end) throw protocolError('the padding is larger than its frame')
    const endsStream = (flags & FLAG.END_STREAM) !== 0
    if ((flags & FLAG.END_HEADERS) !== 0) {
      this.#onHeaderBlock(id, endsStream, isBad, bytes, start, end)
      return
    }
    this.#blocks.open({ id, endsStream, isBad }, bytes, start, end)
  }

  onContinuation(flags: number, id: number, bytes: Uint8Array, start: number, end: number): void {
    const open = this.#blocks.append(id, bytes, start, end)
    if ((flags & FLAG.END_HEADERS) === 0) return
    const block = this.#blocks.close()
    this.#onHeaderBlock(id, open.endsStream, open.isBad, block, 0, block.length)
  }

  #onHeaderBlock(
    id: number,
    endsStream: boolean,
    isBad: boolean,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    if (id <= this.#streams.lastId) {
      this.#onTrailers(id, endsStream, this.#blocks.decodeTrailers(bytes, start, end))
      return
    }
    const decoded = this.#blocks.decodeHeaders(bytes, start, end)
    this.#streams.lastId = id
    if (!this.#streams.isAccepted(id)) return
    if (decoded === 'malformed' || isBad) {
      this.#streams.reject(id, ERROR.PROTOCOL_ERROR)
      return
    }
    if ('excess' in decoded) {
      this.#rejectOversized(id, endsStream, decoded)
      return
    }
    if (
      this.#streams.size >= this.#limits.concurrentStreamsMax ||
      (this.#sender.output === undefined && this.#sender.queuedBytes > this.#limits.queuedBytesMax)
    ) {
      this.#streams.reject(id, ERROR.REFUSED_STREAM)
      return
    }
    if (endsStream && decoded.contentLength > 0) {
      this.#streams.reject(id, ERROR.PROTOCOL_ERROR)
      return
    }
    const stream = new Http2Stream({
      id,
      host: this.#options.host,
      sender: this.#sender,
      receiveWindow: this.#limits.streamWindowBytes,
      consumer: NO_CONSUMER,
    })
    stream.ungranted = this.#withheldBytes
    stream.contentLength = decoded.contentLength
    this.#traffic.requests++
    this.#streams.add(stream)
    stream.isRemoteClosed = endsStream
    const consumer = this.#options.application.onRequest(stream, decoded.headers, endsStream)
    stream.consumer = consumer
    if (endsStream && !stream.isLocalClosed) consumer.onEnd()
  }

  #onTrailers(id: number, endsStream: boolean, fields: readonly string[]): void {
    const stream = this.#streams.get(id)
    if (stream === undefined) {
      const was = this.#streams.endOf(id)
      if (was === 'reset') return
      throw was === 'ended'
        ? new Http2ConnectionError(ERROR.STREAM_CLOSED, 'HEADERS on a closed stream')
        : protocolError('stream ids must grow')
    }
    if (stream.isRemoteClosed) {
      this.#streams.fail(stream, ERROR.STREAM_CLOSED)
    } else if (!endsStream || !areRegularFields(fields)) {
      this.#streams.fail(stream, ERROR.PROTOCOL_ERROR)
    } else this.#onRemoteEnd(stream)
  }

  /** A chunk of a request body, or only its END_STREAM flag. */
  onData(flags: number, id: number, bytes: Uint8Array, from: number, to: number): void {
    if (id === 0) throw protocolError('DATA needs a stream')
    const length = to - from
    let start = from
    let end = to
    if ((flags & FLAG.PADDED) !== 0) {
      end -= bytes[start] ?? 0
      start++
      if (start > end) throw protocolError('the padding is larger than its frame')
    }
    const endsStream = (flags & FLAG.END_STREAM) !== 0
    if (start === end && !endsStream) this.#flood.count('empty')
    this.#takeFromWindow(length)
    const stream = this.#streams.get(id)
    if (stream === undefined || stream.isRemoteClosed) {
      this.#onDataOfClosed(id, stream)
      return
    }
    stream.receiveWindow -= length
    stream.bodyBytes += end - start
    if (end > start) this.#traffic.bodyFrames++
    if (stream.receiveWindow < 0) {
      this.#streams.fail(stream, ERROR.FLOW_CONTROL_ERROR)
      return
    }
    if (
      stream.contentLength >= 0 &&
      (stream.bodyBytes > stream.contentLength ||
        (endsStream && stream.bodyBytes !== stream.contentLength))
    ) {
      this.#streams.fail(stream, ERROR.PROTOCOL_ERROR)
      return
    }
    stream.ungranted += length
    if (end > start && !stream.isLocalClosed) stream.consumer.onData(bytes, start, end)
    if (endsStream) this.#onRemoteEnd(stream)
    else if (stream.ungranted * 2 >= this.#limits.streamWindowBytes) this.grant(stream)
  }

  #onDataOfClosed(id: number, stream: Http2Stream | undefined): void {
    if (id > this.#streams.lastId) throw protocolError('DATA on an idle stream')
    if (!this.#streams.isAccepted(id)) return
    if (stream !== undefined) {
      this.#streams.fail(stream, ERROR.STREAM_CLOSED)
    } else if (this.#streams.endOf(id) === 'ended') {
      this.#streams.reject(id, ERROR.STREAM_CLOSED)
    }
    // Otherwise we reset the stream, recently or long ago, and frames in flight are ignored.
  }

  /** Charges the connection's receive window, and replenishes it once half of it is used. */
  #takeFromWindow(length: number): void {
    this.#receiveWindow -= length
    if (this.#receiveWindow < 0) {
      throw new Http2ConnectionError(ERROR.FLOW_CONTROL_ERROR, 'more DATA than the window allows')
    }
    this.#ungranted += length
    if (this.#ungranted * 2 < this.#limits.connectionWindowBytes) return
    this.#receiveWindow += this.#ungranted
    this.#sender.uint32Frame(FRAME.WINDOW_UPDATE, 0, this.#ungranted)
    this.#ungranted = 0
  }

  #onRemoteEnd(stream: Http2Stream): void {
    stream.isRemoteClosed = true
    if (stream.isLocalClosed) this.#streams.remove(stream, false)
    else stream.consumer.onEnd()
  }

  /** Replenishes the stream's receive window, unless reading is paused for backpressure. */
  grant(stream: Http2Stream): void {
    if (stream.isReadingPaused || stream.isRemoteClosed || stream.isLocalClosed) return
    if (stream.ungranted <= 0) return
    stream.receiveWindow = Math.max(stream.receiveWindow, this.#limits.streamWindowBytes)
    this.#sender.uint32Frame(FRAME.WINDOW_UPDATE, stream.id, stream.ungranted)
    stream.ungranted = 0
  }

  /**
   * Lowers the initial stream window, which is the only way to take a window back (RFC 9113 6.9.2).
   * A stream that is not paused regains its full window with its first DATA frame.
   */
  narrowWindows(): void {
    const bytes = this.#limits.streamWindowBytes - NARROW_WINDOW_BYTES
    if (this.#withheldBytes === 0 && bytes >= NARROW_WINDOW_BYTES) this.#withhold(bytes)
  }

  /** Restores the initial window once no stream is paused, which saves requests a round trip. */
  maybeRestoreWindows(): void {
    if (this.#withheldBytes === 0) return
    for (const stream of this.#streams.all()) if (stream.isReadingPaused) return
    this.#withhold(0)
  }

  #withhold(bytes: number): void {
    const { streamWindowBytes } = this.#limits
    this.#sender.settings([[SETTING.INITIAL_WINDOW_SIZE, streamWindowBytes - bytes]])
    for (const stream of this.#streams.all()) {
      stream.ungranted += bytes - this.#withheldBytes
      // The enforced window never shrinks, because DATA frames may be in flight.
      stream.receiveWindow = Math.max(stream.receiveWindow, streamWindowBytes - stream.ungranted)
      if (stream.ungranted >= streamWindowBytes) this.grant(stream)
    }
    this.#withheldBytes = bytes
  }

  /**
   * Rejects oversized headers with the application's response, or else with 431 (RFC 9113 10.5.1).
   */
  #rejectOversized(id: number, endsStream: boolean, { fields, excess }: OversizedHeaders): void {
    const response = this.#options.application.rejectOversizedHeaders(fields, excess)
    this.#streams.rejectWith(id, response ?? STATUS_431, endsStream)
  }
}
