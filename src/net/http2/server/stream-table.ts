import type { Sender } from '../framing/sender.js'
import { ERROR, FRAME, WINDOW_BYTES_MAX } from '../protocol.js'
import type { Http2Stream } from '../stream.js'
import { ClosedStreams } from './closed-streams.js'
import type { FloodGuard } from './flood-guard.js'

/** How long a client may read nothing while queued output has exhausted the memory budget. */
const STALL_MS_WHEN_EXHAUSTED = 2500

interface StreamTableOptions {
  readonly sender: Sender
  readonly flood: FloodGuard
  /** The last open stream has closed. */
  readonly onEmpty: () => void
}

/** The streams of one connection: the open ones, and the ids of recently closed ones. */
export class StreamTable {
  readonly #options: StreamTableOptions
  readonly #sender: Sender
  readonly #open = new Map<number, Http2Stream>()
  readonly #closed = new ClosedStreams()
  /**
   * Streams whose response is complete while the client is still sending. They are reset at the
   * next flush.
   */
  #responded: Http2Stream[] = []
  /** The highest stream id that the client has opened. */
  lastId = 0
  /** The last stream id of the final GOAWAY. */
  #acceptedIdMax = WINDOW_BYTES_MAX
  /** `lastId` at the last tick, and at the tick before. Streams above the latter are young. */
  #lastIdAtTick = 0
  #oldIdMax = 0

  constructor(options: StreamTableOptions) {
    this.#options = options
    this.#sender = options.sender
  }

  /** Open streams. */
  get size(): number {
    return this.#open.size
  }

  /** Whether `stopAccepting` was called. */
  get isFinal(): boolean {
    return this.#acceptedIdMax !== WINDOW_BYTES_MAX
  }

  /** Ignores all streams that the client opens from now on. */
  stopAccepting(): void {
    this.#acceptedIdMax = this.lastId
  }

  isAccepted(id: number): boolean {
    return id <= this.#acceptedIdMax
  }

  get(id: number): Http2Stream | undefined {
    return this.#open.get(id)
  }

  all(): Iterable<Http2Stream> {
    return this.#open.values()
  }

  /** How a closed stream ended; undefined if it is not remembered. */
  endOf(id: number): 'ended' | 'reset' | undefined {
    return this.#closed.find(id)
  }

  add(stream: Http2Stream): void {
    this.#open.set(stream.id, stream)
  }

  remove(stream: Http2Stream, wasResetByUs: boolean): void {
    if (!this.#open.delete(stream.id)) return
    stream.onRemoved()
    this.#closed.add(stream.id, wasResetByUs)
    if (this.#open.size === 0) this.#options.onEmpty()
  }

  /** The response has been sent completely. */
  onResponseSent(stream: Http2Stream): void {
    if (stream.isRemoteClosed) {
      this.remove(stream, false)
      return
    }
    this.#responded.push(stream)
    // Schedules a flush, even if the response itself has already been written.
    this.#sender.begin()
  }

  /** Tells the client to stop sending on streams whose response is complete. */
  resetResponded(): void {
    if (this.#responded.length === 0) return
    const responded = this.#responded
    this.#responded = []
    for (const stream of responded) {
      if (stream.isRemoteClosed || !this.#open.delete(stream.id)) continue
      stream.onRemoved()
      this.#sender.uint32Frame(FRAME.RST_STREAM, stream.id, ERROR.NO_ERROR)
      this.#closed.add(stream.id, true)
    }
    if (this.#open.size === 0) this.#options.onEmpty()
  }

  /** Resets an open stream for a client error. */
  fail(stream: Http2Stream, code: number): void {
    this.#sender.uint32Frame(FRAME.RST_STREAM, stream.id, code)
    stream.discard()
    this.remove(stream, true)
    // Provoking a reset is as cheap for a client as sending one.
    this.#options.flood.count('reset')
    stream.consumer.onReset()
  }

  /** Resets a stream that is not open. */
  reject(id: number, code: number): void {
    this.#options.flood.count('reset')
    this.#sender.uint32Frame(FRAME.RST_STREAM, id, code)
    this.#closed.add(id, true)
  }

  /** Rejects a request with a headers-only response, without opening a stream. */
  rejectWith(id: number, response: Uint8Array, endsStream: boolean): void {
    this.#options.flood.count('reset')
    this.#sender.headers(id, response, true)
    if (!endsStream) this.#sender.uint32Frame(FRAME.RST_STREAM, id, ERROR.NO_ERROR)
    this.#closed.add(id, true)
  }

  /** Resets all streams, because the connection is closing. */
  abandon(): void {
    const streams = [...this.#open.values()]
    this.#open.clear()
    this.#responded = []
    for (const stream of streams) {
      stream.discard()
      stream.onRemoved()
      stream.consumer.onReset()
    }
  }

  /** Called about once a second. */
  onTick(): void {
    this.#oldIdMax = this.#lastIdAtTick
    this.#lastIdAtTick = this.lastId
  }

  /** Whether the client opened the stream within the last one or two seconds. */
  isYoung(id: number): boolean {
    return id > this.#oldIdMax
  }

  /**
   * Resets streams whose complete response the client has not read for `timeoutMs`. While queued
   * output has exhausted the memory budget, a few seconds suffice, for any stream.
   */
  resetStalled(nowMs: number, timeoutMs: number): void {
    const { output } = this.#sender
    for (const stream of this.#open.values()) {
      if (stream.queuedBytes === 0) continue
      if (stream.progressMs === 0) stream.progressMs = nowMs
      const stalledMs = nowMs - stream.progressMs
      if (stream.isEnded && stalledMs > timeoutMs) stream.reset(ERROR.CANCEL)
      else if (stalledMs > STALL_MS_WHEN_EXHAUSTED && output?.isExhausted === true) {
        output.recordRejection()
        stream.reset(ERROR.ENHANCE_YOUR_CALM)
      } else continue
      stream.consumer.onReset()
    }
  }
}
