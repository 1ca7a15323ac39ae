import type { Clock } from '../../ports/clock.js'

/** The shortest pause between two inspections. */
const PAUSE_MS_MIN = 1000
/**
 * A pause lasts this many times as long as the last inspection, so that the member has time to
 * vote.
 */
const PAUSE_FACTOR = 9

/**
 * Inspects a member's files repeatedly while it waits for a repair, because the fault may be
 * temporary.
 */
export class FaultWatch {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #findsFault: () => Promise<boolean>
  #inspection: Promise<void> | undefined
  /** Infinite during an inspection. */
  #dueMs: number
  #hasPersisted = true
  #isClosed = false

  constructor(clock: Pick<Clock, 'monotonicMs'>, findsFault: () => Promise<boolean>) {
    this.#clock = clock
    this.#findsFault = findsFault
    this.#dueMs = clock.monotonicMs() + PAUSE_MS_MIN
  }

  /** Whether every inspection so far has found the fault. */
  get hasPersisted(): boolean {
    return this.#hasPersisted
  }

  /** Whether the wait must continue. Starts an inspection if one is due. */
  readonly persists = (): boolean => {
    if (this.#isClosed || !this.#hasPersisted) return false
    if (this.#clock.monotonicMs() >= this.#dueMs) this.#inspection = this.#inspect()
    return true
  }

  /** Resolves once no inspection is running. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#inspection
  }

  async #inspect(): Promise<void> {
    const startMs = this.#clock.monotonicMs()
    this.#dueMs = Number.POSITIVE_INFINITY
    // An error ends the wait. If it repeats, the inspection that follows the wait reports it.
    this.#hasPersisted = await this.#findsFault().catch(() => false)
    const endMs = this.#clock.monotonicMs()
    this.#dueMs = endMs + Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * (endMs - startMs))
  }
}
