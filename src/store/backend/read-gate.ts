import { DaemonError } from '../../base/errors.js'
import { invariant } from '../../base/invariant.js'

/**
 * Coordinates reads of the engine with closing it. Once the gate is closed no read may begin, and
 * the engine stays open until the reads in flight have ended.
 */
export class ReadGate {
  readonly #defer: (task: () => void) => void
  #count = 0
  #onEnd: (() => void) | undefined
  #isClosed = false

  constructor(defer: (task: () => void) => void) {
    this.#defer = defer
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** The retryable error for work that would begin now; undefined while the gate is open. */
  rejection(): DaemonError | undefined {
    if (!this.#isClosed) return undefined
    const message = 'the backend is closed: the member is stopping or installing a snapshot'
    return new DaemonError('STOPPED', { message })
  }

  /** Keeps the engine open until the returned function is called, exactly once. */
  begin(): () => void {
    this.#count++
    return () => {
      this.#count--
      invariant(this.#count >= 0, 'a read ends once')
      if (this.#count === 0 && this.#onEnd !== undefined) this.afterReads(this.#onEnd)
    }
  }

  close(): void {
    this.#isClosed = true
  }

  /**
   * Runs the task once no read is in flight, in a later event-loop iteration: the callback of the
   * last read may still fetch single rows.
   */
  afterReads(task: () => void): void {
    this.#onEnd = task
    this.#defer(() => {
      if (this.#count > 0 || this.#onEnd !== task) return
      this.#onEnd = undefined
      task()
    })
  }
}
