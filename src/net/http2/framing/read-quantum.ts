import type { Duplex } from 'node:stream'

/** Bytes read from one connection before it yields to the event loop. */
const QUANTUM_BYTES = 256 * 1024
/** The time for the requests of one read, after which the rest waits for the next iteration. */
export const QUANTUM_MS = 20

/**
 * Pauses a socket until the next event-loop iteration after each quantum. Otherwise Node.js reads
 * up to 2 MiB in a row from a fast sender, and all other clients wait until that is processed.
 */
export class ReadQuantum {
  readonly #socket: Pick<Duplex, 'pause' | 'resume'>
  readonly #onNext: (() => void) | undefined
  #bytes = 0
  /** The quantum is used up, and the next one is scheduled. */
  #isExhausted = false
  #isHeld = false
  #isPauseScheduled = false

  /** `onNext` is called at the start of each further quantum, before the socket is read again. */
  constructor(socket: Pick<Duplex, 'pause' | 'resume'>, onNext?: () => void) {
    this.#socket = socket
    this.#onNext = onNext
  }

  /** Counts bytes that were read and processed. */
  onRead(bytes: number): void {
    this.#bytes += bytes
    if (this.#bytes >= QUANTUM_BYTES) this.exhaust()
  }

  /** Ends the quantum. */
  exhaust(): void {
    if (this.#isExhausted) return
    this.#isExhausted = true
    this.#socket.pause()
    setImmediate(this.#next)
  }

  /**
   * Pauses reading until it is called with false. The pause begins after the event loop has polled
   * the socket: large responses refill a drained socket at once, so an immediate pause would leave
   * no time to read requests.
   */
  hold(isHeld: boolean): void {
    this.#isHeld = isHeld
    if (!isHeld && !this.#isExhausted) this.#socket.resume()
    if (!isHeld || this.#isPauseScheduled) return
    this.#isPauseScheduled = true
    // A single immediate may run before the next poll phase.
    setImmediate(() => setImmediate(this.#pauseIfHeld))
  }

  readonly #pauseIfHeld = (): void => {
    this.#isPauseScheduled = false
    if (this.#isHeld) this.#socket.pause()
  }

  readonly #next = (): void => {
    this.#bytes = 0
    this.#isExhausted = false
    this.#onNext?.()
    if (!this.#isHeld && !this.#isExhausted) this.#socket.resume()
  }
}
