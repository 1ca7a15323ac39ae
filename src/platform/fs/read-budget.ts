import { ALLOWANCE_MS } from '../../base/scheduling/iteration-budget.js'

/** Upper estimate of a read from the page cache, which does not count as waiting. */
const CACHED_READ_MS = 0.02
const CACHED_BYTES_PER_MS = 512 * 1024

/** How long the synchronous reads of this event-loop iteration have waited for the disk. */
export class ReadBudget {
  #waitedMs = 0
  readonly #reset = (): void => {
    this.#waitedMs = 0
  }

  get isSpent(): boolean {
    return this.#waitedMs >= ALLOWANCE_MS.diskWait
  }

  get waitedMs(): number {
    return this.#waitedMs
  }

  onRead(bytes: number, tookMs: number): void {
    const waitedMs = tookMs - CACHED_READ_MS - bytes / CACHED_BYTES_PER_MS
    if (waitedMs <= 0) return
    if (this.#waitedMs === 0) setImmediate(this.#reset)
    this.#waitedMs += waitedMs
  }
}
