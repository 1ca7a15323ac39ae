import { threshold } from '../../base/fault-injection/buggify.js'

/** What one event-loop iteration may read, which takes a few milliseconds from the page cache. */
const READS_MAX = 1024
const BYTES_MAX = 8 * 1024 * 1024
/** Less of the budget carries over, so that a few small reads need no further iteration. */
const CARRIED_SHARE_MAX = 1 / 64

/**
 * Limits the synchronous reads of previous key-values. They need CPU time even if the disk is
 * fast, and one revision can have any number of them.
 */
export class PreviousReadBudget {
  readonly #defer: (task: () => void) => void
  #spentShare = 0
  #isResetScheduled = false

  /** `defer` runs a task after the current step. */
  constructor(defer: (task: () => void) => void) {
    this.#defer = defer
  }

  get isSpent(): boolean {
    return this.#spentShare >= 1
  }

  onRead(bytes: number): void {
    this.#spentShare += Math.max(
      1 / threshold('watch/previous-reads', READS_MAX),
      bytes / BYTES_MAX,
    )
    if (this.#isResetScheduled || this.#spentShare <= CARRIED_SHARE_MAX) return
    this.#isResetScheduled = true
    this.#defer(this.#reset)
  }

  readonly #reset = (): void => {
    this.#spentShare = 0
    this.#isResetScheduled = false
  }
}
