import { type FailpointName, failpointDefers } from '../base/fault-injection/failpoints.js'

interface Step {
  readonly name: FailpointName
  readonly run: () => void
}

/**
 * Keeps steps in order while a failpoint sleeps: later steps of this queue wait for the delayed
 * one, and the rest of the member continues. Without an active failpoint each step runs at once.
 */
export class FailpointQueue {
  /** Read-only for other classes. Unbounded, because steps are only queued in failpoint tests. */
  readonly waiting: Step[] = []
  #isHeld = false
  readonly #resume = (): void => {
    this.#isHeld = false
    this.waiting.shift()?.run()
    for (let next = this.waiting[0]; next !== undefined && !this.#isHeld; ) {
      if (this.#holds(next.name)) return
      this.waiting.shift()
      next.run()
      next = this.waiting[0]
    }
  }

  /** Whether a failpoint is sleeping now. */
  get isHeld(): boolean {
    return this.#isHeld
  }

  /** Runs a step after its failpoint, at once or when the sleep ends. */
  pass(name: FailpointName, run: () => void): void {
    if (this.waiting.length === 0) this.#isHeld = failpointDefers(name, this.#resume)
    if (this.waiting.length > 0 || this.#isHeld) this.waiting.push({ name, run })
    else run()
  }

  #holds(name: FailpointName): boolean {
    this.#isHeld = failpointDefers(name, this.#resume)
    return this.#isHeld
  }
}
