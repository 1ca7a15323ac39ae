import type { MemoryBudget } from '../../../base/scheduling/memory-budget.js'

/** A stream takes no further events while it has queued this much. */
const QUEUED_BYTES_MAX = 64 * 1024 ** 2
/** A stream may always queue this much in total. */
const QUEUED_BYTES_MIN = 64 * 1024
/**
 * Backlogs grow until output has two thirds of the budget. Up to this share, streams with nothing
 * unread still take a response. They need a limit too: different users share no responses.
 */
const CAUGHT_UP_BUDGET_SHARE = 3 / 4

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
    if (this.#call.queuedBytes > 0) return false
    const budget = this.#budget
    if (budget.isShortOfMemory) return !budget.isExhausted('output')
    return budget.bytesOf('output') <= budget.bytesMax * CAUGHT_UP_BUDGET_SHARE
  }

  tryAdmit(events: Uint8Array): boolean {
    const { queuedBytes } = this.#call
    if (queuedBytes + events.length <= QUEUED_BYTES_MIN) return true
    if (events === this.#last?.deref()) return true
    // A backlog grows only while the budget could hold it twice, so the longest ones stop first.
    const mayGrow = queuedBytes <= QUEUED_BYTES_MAX && this.#budget.fits('output', queuedBytes)
    if (!mayGrow && !this.isCaughtUp) return false
    this.#last = new WeakRef(events)
    return true
  }
}
