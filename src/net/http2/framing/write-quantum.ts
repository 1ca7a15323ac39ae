/** Bytes written to one connection before it yields to the event loop. */
const QUANTUM_BYTES = 128 * 1024

/**
 * Limits how much is written to one connection per event-loop iteration. Otherwise a fast reader
 * receives megabytes in a row, and all other clients wait until they are copied to its socket.
 */
export class WriteQuantum {
  readonly #onResume: () => void
  #bytes = 0
  #isExhausted = false

  /** `onResume` runs when the next quantum starts. */
  constructor(onResume: () => void) {
    this.#onResume = onResume
  }

  /** While true, no DATA should be written. */
  get isExhausted(): boolean {
    return this.#isExhausted
  }

  /** Counts bytes that were written to the socket. */
  onWritten(bytes: number): void {
    this.#bytes += bytes
    if (this.#bytes < QUANTUM_BYTES || this.#isExhausted) return
    this.#isExhausted = true
    setImmediate(this.#next)
  }

  readonly #next = (): void => {
    this.#bytes = 0
    this.#isExhausted = false
    this.#onResume()
  }
}
