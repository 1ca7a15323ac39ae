import type { Http2Stream } from '../http2/stream.js'

/** Smaller request messages never wait, so they do not queue behind large ones. */
export const UPLOAD_BYTES_MIN = 64 * 1024
/** One connection gets half of this, which fills the largest in-flight window of proposals. */
const WINDOW_BYTES_MAX = 64 * 1024 * 1024
const WINDOW_BUDGET_SHARE = 1 / 4

type Stream = Pick<Http2Stream, 'host' | 'holdBack' | 'resumeReading'>

/** The large requests of one connection, with their sizes. */
interface Uploads {
  readonly admitted: Map<Stream, number>
  /** Oldest first. */
  readonly waiting: Map<Stream, number>
  admittedBytes: number
}

/**
 * Paces large unary requests. A client interleaves its streams, so without pacing all its requests
 * would be in memory before the first is complete. Instead, HTTP/2 flow control keeps most of them
 * in the client. A connection may take as many bytes as stay free in the window, and always one
 * request, so a stalled client blocks no other.
 */
export class UploadWindow {
  readonly #bytesMax: number
  readonly #connections = new Map<Stream['host'], Uploads>()
  #bytes = 0

  constructor(budgetBytes = Number.POSITIVE_INFINITY) {
    this.#bytesMax = Math.min(WINDOW_BYTES_MAX, budgetBytes * WINDOW_BUDGET_SHARE)
  }

  /** A request of this size has begun to arrive. Its stream is held back until it is admitted. */
  add(stream: Stream, bytes: number): void {
    let own = this.#connections.get(stream.host)
    if (own === undefined) {
      own = { admitted: new Map(), waiting: new Map(), admittedBytes: 0 }
      this.#connections.set(stream.host, own)
    }
    own.waiting.set(stream, bytes)
    this.#admit(own)
    if (own.waiting.has(stream)) stream.holdBack()
  }

  /** Releases the share of a request, or ends its wait. Idempotent. */
  remove(stream: Stream): void {
    const own = this.#connections.get(stream.host)
    if (own === undefined) return
    const bytes = own.admitted.get(stream) ?? 0
    own.admitted.delete(stream)
    own.waiting.delete(stream)
    own.admittedBytes -= bytes
    this.#bytes -= bytes
    this.#admit(own)
    if (own.admitted.size === 0) this.#connections.delete(stream.host)
  }

  /** Offers what other connections have released to those whose own requests take long. */
  onTick(): void {
    for (const own of this.#connections.values()) this.#admit(own)
  }

  #admit(own: Uploads): void {
    for (const [stream, bytes] of own.waiting) {
      const freeBytes = this.#bytesMax - this.#bytes - bytes
      if (own.admitted.size > 0 && own.admittedBytes + bytes > freeBytes) return
      own.waiting.delete(stream)
      own.admitted.set(stream, bytes)
      own.admittedBytes += bytes
      this.#bytes += bytes
      stream.resumeReading()
    }
  }
}
