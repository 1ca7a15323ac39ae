import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { V2Event } from '../../core/v2store/event.js'
import { eventLine } from './key-response.js'

/** Approximate memory of an event, apart from its key and values. */
const EVENT_OVERHEAD_BYTES = 400

interface Held {
  holders: number
  readonly bytes: number
  line: string | undefined
}

/** The strings of an event, and the same again for its encoded line. */
const sizeOf = ({ node, prevNode }: V2Event): number =>
  EVENT_OVERHEAD_BYTES +
  2 * (2 * node.key.length + (node.value?.length ?? 0) + (prevNode?.value?.length ?? 0))

/** The events that wait for slow watchers. Each is reserved and encoded once for all of them. */
export class HeldEvents {
  readonly #budget: MemoryBudget
  readonly #held = new Map<V2Event, Held>()

  constructor(budget: MemoryBudget) {
    this.#budget = budget
  }

  /** Holds all of the events, or none if they do not fit in the budget. */
  tryHold(events: readonly V2Event[]): boolean {
    for (const [at, event] of events.entries()) {
      const held = this.#held.get(event) ?? { holders: 0, bytes: sizeOf(event), line: undefined }
      if (held.holders === 0 && !this.#budget.tryReserve('events', held.bytes)) {
        this.release(events.slice(0, at))
        return false
      }
      held.holders++
      this.#held.set(event, held)
    }
    return true
  }

  release(events: readonly V2Event[]): void {
    for (const event of events) {
      const held = this.#held.get(event)
      if (held === undefined || --held.holders > 0) continue
      this.#held.delete(event)
      this.#budget.release('events', held.bytes)
    }
  }

  /** The encoded line of an event; undefined if the event is not held. */
  lineOf(event: V2Event): string | undefined {
    const held = this.#held.get(event)
    if (held !== undefined) held.line ??= eventLine(event)
    return held?.line
  }
}
