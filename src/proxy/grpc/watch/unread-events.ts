import type { MemoryBudget } from '../../../base/scheduling/memory-budget.js'

/** A stream takes no further events while it has queued this much, or this part of the budget. */
const QUEUED_BYTES_MAX = 64 * 1024 ** 2
const BUDGET_SHARE = 1 / 32
/** While unread output has exhausted the budget, a stream queues only this much in total. */
const EXHAUSTED_BYTES_MAX = 64 * 1024

/** Decides whether a client's stream can take more events. */
export class UnreadEvents {
  readonly #call: { readonly queuedBytes: number }
  readonly #budget: MemoryBudget
  /** The events that were admitted last. Further watches of the stream share their memory. */
  #last: WeakRef<Uint8Array> | undefined

  constructor(call: { readonly queuedBytes: number }, budget: MemoryBudget) {
    this.#call = call
    this.#budget = budget
  }

  /** Whether `tryAdmit` would succeed for events of any size. */
  get isCaughtUp(): boolean {
    return this.#call.queuedBytes === 0 && !this.#budget.isExhausted('output')
  }

  tryAdmit(events: Uint8Array): boolean {
    const { queuedBytes } = this.#call
    if (queuedBytes + events.length <= EXHAUSTED_BYTES_MAX) return true
    if (events === this.#last?.deref()) return true
    const bytesMax = Math.min(QUEUED_BYTES_MAX, this.#budget.bytesMax * BUDGET_SHARE)
    if (queuedBytes > bytesMax || this.#budget.isExhausted('output')) return false
    this.#last = new WeakRef(events)
    return true
  }
}
