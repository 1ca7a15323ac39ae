import { DaemonError } from '../../base/errors.js'
import { invariant } from '../../base/invariant.js'
import type { OpenHold } from '../../core/mvcc/rows.js'

/**
 * Coordinates reads of the engine with closing it. Once the gate is closed, only a reader with a
 * hold may begin a read. The engine stays open until the reads in flight and the holds have ended.
 */
export class ReadGate {
  readonly #defer: (task: () => void) => void
  /**
   * The open holds, oldest first, each with its `tryFinish` callback. There is at most one per
   * response in flight.
   */
  readonly #holds = new Map<OpenHold, () => boolean>()
  #count = 0
  #onEnd: (() => void) | undefined
  #isClosed = false
  #hasFailed = false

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

  /** See `RowStore.holdOpen`. The gate must be open. */
  hold(tryFinish: () => boolean): OpenHold {
    invariant(!this.#isClosed, 'a closed backend is not held open')
    const end = this.begin()
    const hold: OpenHold = {
      isHeld: () => this.#holds.has(hold),
      release: () => {
        if (this.#holds.delete(hold)) end()
      },
    }
    this.#holds.set(hold, tryFinish)
    return hold
  }

  /**
   * Call this after a read has failed. From then on no hold delays closing, because the reader of a
   * failed read would never release its hold.
   */
  onFailure(): void {
    this.#hasFailed = true
    if (this.#isClosed) this.close()
  }

  close(): void {
    this.#isClosed = true
    for (const [hold, tryFinish] of this.#holds) if (this.#hasFailed || !tryFinish()) hold.release()
  }

  /** Ends all holds. Their readers fail at their next read. */
  revokeHolds(): void {
    for (const hold of this.#holds.keys()) hold.release()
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
