import type { MemoryBudget } from '../../../base/scheduling/memory-budget.js'
import { Semaphore } from '../../../base/scheduling/semaphore.js'
import type { Scheduler } from '../../../ports/clock.js'

/** Interval at which an exhausted budget is checked again, ms. */
const CHECK_MS = 25
/** One chunk is read after this many checks in any case, because its response may free memory. */
const CHECKS_MAX = 10

/**
 * Bounds the chunks that are being read. Each may be one value of the maximum size, so the holders
 * of slots also wait while unread output has exhausted the budget of a member short of memory.
 */
export class ChunkSlots extends Semaphore {
  readonly #memory: MemoryBudget
  readonly #loop: Pick<Scheduler, 'later'>
  /** At most one per slot. A timer runs while there are any. */
  readonly #held: (() => void)[] = []

  constructor(count: number, memory: MemoryBudget, loop: Pick<Scheduler, 'later'>) {
    super(count)
    this.#memory = memory
    this.#loop = loop
  }

  override acquire(client: string, start: () => void): void {
    super.acquire(client, () => {
      if (!this.#mustWait) start()
      else if (this.#held.push(start) === 1) this.#checkLater(1)
    })
  }

  get #mustWait(): boolean {
    return this.#memory.isShortOfMemory && this.#memory.isExhausted('output')
  }

  #checkLater(count: number): void {
    this.#loop.later(CHECK_MS, () => {
      const dueCount = count % CHECKS_MAX === 0 ? 1 : 0
      const held = this.#held
      const starts = held.splice(0, this.#mustWait ? dueCount : held.length)
      if (held.length > 0) this.#checkLater(count + 1)
      for (const start of starts) start()
    })
  }
}
