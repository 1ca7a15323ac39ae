/** The flow-control windows that a client gives to a server. */

export const STREAM_WINDOW_BYTES = 1 << 20
export const SESSION_WINDOW_BYTES = 16 << 20
/** The least that a stream gets of a `SharedWindow`. A larger message needs admission. */
export const SHARE_BYTES_MIN = 64 * 1024

/** A stream that receives through a `SharedWindow`. */
export interface SharingStream {
  /** Its message has waited, and may now be received. */
  onAdmitted(): void
}

/**
 * Bounds the partially received messages of many streams on one connection. A server interleaves
 * its streams, so without a bound each of them would hold a whole message at the same time.
 *
 * The streams divide the connection's window among them, and large messages are admitted in order
 * until they fill it. Neither rule lowers the total throughput, which that window limits anyway.
 * A stream that waits holds no admission, and an admitted message gets all the window that it needs
 * to complete, so streams cannot deadlock.
 */
export class SharedWindow {
  readonly #streams = new Set<SharingStream>()
  /** The length of each stream's large message, in order of arrival. */
  readonly #waiting = new Map<SharingStream, number>()
  readonly #admitted = new Map<SharingStream, number>()
  #admittedBytes = 0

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
    else this.#waiting.set(stream, bytes)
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
      next.onAdmitted()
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

  #admit(stream: SharingStream, bytes: number): void {
    this.#admitted.set(stream, bytes)
    this.#admittedBytes += bytes
  }
}
