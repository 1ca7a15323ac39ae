/** The flow-control windows that a client gives to a server. */
import { setInterval } from '../../platform/timers.js'

export const STREAM_WINDOW_BYTES = 1 << 20
export const SESSION_WINDOW_BYTES = 16 << 20
/** The least that a stream gets of a `SharedWindow`. A larger message needs admission. */
export const SHARE_BYTES_MIN = 64 * 1024
/** A member whose memory budget is exhausted resets a stream after 2.5 s without progress. */
const TRICKLE_INTERVAL_MS = 500

/** A stream that receives through a `SharedWindow`. */
export interface SharingStream {
  /** Raises its window to `SharedWindow.windowOf`, and by at least `bytesMin`. */
  updateWindow(bytesMin?: number): void
}

/**
 * Bounds the partially received messages of many streams on one connection. A server interleaves
 * its streams, so without a bound each of them would hold a whole message at the same time.
 *
 * The streams divide the connection's window among them, and large messages are admitted in order
 * until they fill it. Neither rule lowers the total throughput, which that window limits anyway.
 * A stream that waits holds no admission, and an admitted message gets all the window that it needs
 * to complete, so streams cannot deadlock. A waiting stream still gets a byte now and then, because
 * its server would otherwise take it for stalled.
 */
export class SharedWindow {
  readonly #streams = new Set<SharingStream>()
  /** The length of each stream's large message, in order of arrival. */
  readonly #waiting = new Map<SharingStream, number>()
  readonly #admitted = new Map<SharingStream, number>()
  #admittedBytes = 0
  #trickle: NodeJS.Timeout | undefined

  add(stream: SharingStream): void {
    this.#streams.add(stream)
  }

  remove(stream: SharingStream): void {
    this.#streams.delete(stream)
    this.endMessage(stream)
  }

  /** Ends the stream's previous message too. */
  beginMessage(stream: SharingStream, bytes: number): void {
    this.endMessage(stream)
    if (bytes <= SHARE_BYTES_MIN) return
    if (this.#admittedBytes < SESSION_WINDOW_BYTES) this.#admit(stream, bytes)
    else this.#wait(stream, bytes)
  }

  /** A waiting message can end too, if it fits into the window that its stream already had. */
  endMessage(stream: SharingStream): void {
    this.#waiting.delete(stream)
    this.#admittedBytes -= this.#admitted.get(stream) ?? 0
    if (!this.#admitted.delete(stream)) return
    for (const [next, bytes] of this.#waiting) {
      if (this.#admittedBytes >= SESSION_WINDOW_BYTES) return
      this.#waiting.delete(next)
      this.#admit(next, bytes)
      next.updateWindow()
    }
  }

  isWaiting(stream: SharingStream): boolean {
    return this.#waiting.has(stream)
  }

  /** What the server may send on a stream whose current message lacks `missingBytes`. */
  windowOf(stream: SharingStream, missingBytes: number): number {
    if (this.isWaiting(stream)) return 0
    const share = Math.floor(SESSION_WINDOW_BYTES / this.#streams.size)
    const bytes = Math.max(SHARE_BYTES_MIN, Math.min(share, STREAM_WINDOW_BYTES))
    return Math.min(bytes + missingBytes, SESSION_WINDOW_BYTES)
  }

  #wait(stream: SharingStream, bytes: number): void {
    this.#waiting.set(stream, bytes)
    this.#trickle ??= setInterval(() => {
      for (const waiting of this.#waiting.keys()) waiting.updateWindow(1)
      if (this.#waiting.size > 0) return
      clearInterval(this.#trickle)
      this.#trickle = undefined
    }, TRICKLE_INTERVAL_MS).unref()
  }

  #admit(stream: SharingStream, bytes: number): void {
    this.#admitted.set(stream, bytes)
    this.#admittedBytes += bytes
  }
}
