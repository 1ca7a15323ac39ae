import type { Duplex } from 'node:stream'
import type { SharedQuantum } from '../../../base/scheduling/shared-quantum.js'

/** Bytes read from one connection before it yields to the event loop. */
const QUANTUM_BYTES = 256 * 1024

/**
 * Pauses a socket until a later event-loop iteration after each quantum. Otherwise Node.js reads
 * up to 2 MiB in a row from a fast sender, and all other clients wait until that is processed.
 */
export class ReadQuantum {
  readonly #socket: Pick<Duplex, 'pause' | 'resume'>
  readonly #shared: SharedQuantum
  readonly #onNext: (() => void) | undefined
  #bytes = 0
  /** The quantum is used up, and the next one is scheduled. */
  #isExhausted = false
  #isHeld = false
  #isPauseScheduled = false

  /** `onNext` is called at the start of each further quantum, before the socket is read again. */
  constructor(
    socket: Pick<Duplex, 'pause' | 'resume'>,
    shared: SharedQuantum,
    onNext?: () => void,
  ) {
    this.#shared = shared
    this.#socket = socket
    this.#onNext = onNext
  }

  /** Counts bytes that were read and processed. */
  onRead(bytes: number): void {
    this.#bytes += bytes
    if (this.#bytes >= QUANTUM_BYTES) this.exhaust()
  }

  /** Ends the quantum. `waitingBytes` were read, and are processed in the next one. */
  exhaust(waitingBytes = 0): void {
    if (this.#isExhausted) return
    this.#isExhausted = true
    this.#socket.pause()
    this.#shared.wait(this.#next, waitingBytes)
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
