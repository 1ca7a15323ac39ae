import { setTimeout } from '../../../platform/timers.js'
import { ResponseScheduler } from './response-scheduler.js'

/**
 * The memory budget that the large responses of all clients share. A response that exceeds it is
 * not rejected: it is read a second time while it is sent.
 */
export class ResponseMemoryBudget {
  readonly bytesMax: number
  readonly scheduler = new ResponseScheduler()
  #bytes = 0
  /** Number of responses that are read from the MVCC store while they are sent. */
  #reading = 0
  #onIdle: (() => void) | undefined

  readonly #onChurn: ((bytes: number) => void) | undefined

  /**
   * `onChurn` is set when memory is tight. It is called with the size of data that was read or
   * released, which becomes garbage.
   */
  constructor(bytesMax = Number.POSITIVE_INFINITY, onChurn?: (bytes: number) => void) {
    this.bytesMax = bytesMax
    this.#onChurn = onChurn
  }

  get isFull(): boolean {
    return this.#bytes > this.bytesMax
  }

  /** How many values of this size may be read at once. */
  valuesThatFit(valueBytes: number): number {
    if (this.#onChurn === undefined) return Number.POSITIVE_INFINITY
    return Math.max(1, Math.floor(this.bytesMax / valueBytes))
  }

  reserve(bytes: number): void {
    this.#bytes += bytes
    this.reportChurn(bytes)
  }

  release(bytes: number): void {
    this.#bytes -= bytes
    this.reportChurn(bytes)
    this.#maybeIdle()
  }

  /** Reports bytes that are in memory only briefly. */
  reportChurn(bytes: number): void {
    this.#onChurn?.(bytes)
  }

  /**
   * Registers a response that reads from the MVCC store while it is sent. Call the result at its
   * end.
   */
  beginReading(): () => void {
    this.#reading++
    return () => {
      this.#reading--
      this.#maybeIdle()
    }
  }

  /** Resolves when no large response is in flight, or after `graceMs`. */
  async drain(graceMs: number): Promise<void> {
    const timeout = new AbortController()
    const timer = setTimeout(() => timeout.abort(), graceMs)
    // Check again: a response briefly releases its memory between being read and being sent.
    while (!this.#isIdle && !timeout.signal.aborted) await this.#nextIdle(timeout.signal)
    clearTimeout(timer)
  }

  get #isIdle(): boolean {
    return this.#bytes === 0 && this.#reading === 0
  }

  #nextIdle(timeout: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      this.#onIdle = resolve
      timeout.addEventListener('abort', () => resolve(), { once: true })
    })
  }

  #maybeIdle(): void {
    if (this.#isIdle) this.#onIdle?.()
  }
}
