import type { StreamCall } from '../../../ports/rpc.js'
import { CHUNK_BYTES } from './chunk-reader.js'
import type { ResponseMemoryBudget } from './response-memory-budget.js'

/** Interval at which a large value's progress is checked, ms. */
const PROGRESS_CHECK_MS = 1000
/** A stalled client would otherwise delay other streams for as long as it stays connected. */
const IDLE_CHECKS_MAX = 10

/**
 * A send slot covers ordinary chunks, but any chunk may turn out to be one much larger value. A
 * stream therefore reads in one of fewer value slots, and keeps it until such a value is sent.
 */
export class ValueSlot {
  readonly #budget: ResponseMemoryBudget
  #release: (() => void) | undefined
  #cancelCheck: (() => void) | undefined
  /** No holder has read for seconds. Once output exhausts the budget, the holders are reset. */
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

  /** Keeps the slot while the call has queued more than its send slot covers. */
  maybeKeep(call: Pick<StreamCall<never>, 'queuedBytes'>): boolean {
    const isLarge = call.queuedBytes > 2 * CHUNK_BYTES
    if (isLarge) this.#checkProgress(call)
    else this.release()
    return isLarge
  }

  release(): void {
    this.#cancelCheck?.()
    this.#release?.()
  }

  #checkProgress(call: Pick<StreamCall<never>, 'queuedBytes'>, checksLeft = IDLE_CHECKS_MAX): void {
    const bytesBefore = call.queuedBytes
    this.#cancelCheck = this.#budget.valueSlots.loop.later(PROGRESS_CHECK_MS, () => {
      if (call.queuedBytes < bytesBefore) {
        this.#budget.onProgress()
        this.#checkProgress(call)
      } else if (checksLeft > 1) this.#checkProgress(call, checksLeft - 1)
      else this.release()
    })
  }
}
