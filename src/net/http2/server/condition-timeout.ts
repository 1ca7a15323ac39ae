import type { Http2Limits } from '../limits.js'
import type { ExceededLimit } from '../protocol.js'

/** A timeout for a condition that must not last, such as an incomplete header block. */
export class ConditionTimeout {
  readonly #limit: keyof Http2Limits
  readonly #limitMs: number
  /** When the condition began; 0 while it does not hold. */
  #sinceMs: number

  constructor(limits: Http2Limits, limit: keyof Http2Limits, sinceMs = 0) {
    this.#limit = limit
    this.#limitMs = limits[limit]
    this.#sinceMs = sinceMs
  }

  /** Restarts the timeout at the next tick. */
  restart(): void {
    this.#sinceMs = 0
  }

  /** Called on each tick. Returns the limit if the condition has held for too long. */
  check(isActive: boolean, nowMs: number): ExceededLimit | undefined {
    if (!isActive) this.#sinceMs = 0
    else if (this.#sinceMs === 0) this.#sinceMs = nowMs
    const count = isActive ? nowMs - this.#sinceMs : 0
    return count > this.#limitMs ? { limit: this.#limit, count } : undefined
  }
}
