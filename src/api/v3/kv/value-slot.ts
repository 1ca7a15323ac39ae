import type { StreamCall } from '../../../ports/rpc.js'
import { CHUNK_BYTES } from './chunk-reader.js'
import type { ResponseMemoryBudget } from './response-memory-budget.js'

/** Interval at which a large value's progress is checked, ms. */
const PROGRESS_CHECK_MS = 1000
/**
 * A stream gives up its slot after this many checks without progress. A stalled client would
 * otherwise delay other streams for as long as it stays connected.
 */
const IDLE_CHECKS_MAX = 10

/**
 * A send slot covers ordinary chunks, but any chunk may turn out to be one much larger value. A
 * stream therefore reads in one of fewer value slots, and may keep it until such a value is sent.
 */
export class ValueSlot {
  readonly #budget: ResponseMemoryBudget
  #release: (() => void) | undefined
  #cancelCheck: (() => void) | undefined
  /**
   * Whether this stream has stopped waiting for a slot, because no holder's client has read for
   * seconds. Once unread output exhausts the budget, the streams of those holders are reset.
   */
  #hasGivenUp = false

  constructor(budget: ResponseMemoryBudget) {
    this.#budget = budget
  }

  /** Releases the previous chunk's slot, and calls `read` when the next chunk may be read. */
  acquire(client: string, read: () => void): void {
    this.release()
    if (this.#hasGivenUp) read()
    else
      this.#release = this.#budget.valueSlots.acquire(client, (failure) => {
        this.#hasGivenUp = failure !== undefined
        read()
      })
  }

  /** Keeps the slot while memory is scarce, if the call queued more than its send slot covers. */
  maybeKeep(call: Pick<StreamCall<never>, 'queuedBytes'>, checksLeft = IDLE_CHECKS_MAX): boolean {
    const { queuedBytes } = call
    const isLarge = queuedBytes > 2 * CHUNK_BYTES || this.#cancelCheck !== undefined
    if (!isLarge || checksLeft === 0 || !this.#budget.isOutputScarce) {
      this.release()
      return false
    }
    this.#cancelCheck = this.#budget.valueSlots.loop.later(PROGRESS_CHECK_MS, () => {
      const hasRead = call.queuedBytes < queuedBytes
      if (hasRead) this.#budget.onProgress()
      this.maybeKeep(call, hasRead ? IDLE_CHECKS_MAX : checksLeft - 1)
    })
    return true
  }

  release(): void {
    this.#cancelCheck?.()
    this.#cancelCheck = undefined
    this.#release?.()
  }
}
