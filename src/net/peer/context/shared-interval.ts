import type { PeerTimers } from '../http/peer-timers.js'

/**
 * One timer for all tasks with the same interval, because each timer costs Node.js about 50
 * function calls whenever it fires. A task's first run may come before a full interval has passed.
 */
export class SharedInterval {
  readonly #timers: PeerTimers
  readonly #intervalMs: number
  readonly #tasks = new Set<() => void>()
  #cancelTimer: (() => void) | undefined

  constructor(timers: PeerTimers, intervalMs: number) {
    this.#timers = timers
    this.#intervalMs = intervalMs
  }

  /** Runs `task` at each interval. Returns a function that cancels it. */
  add(task: () => void): () => void {
    this.#tasks.add(task)
    this.#cancelTimer ??= this.#timers.every(this.#intervalMs, () => {
      for (const each of this.#tasks) each()
    })
    return () => {
      this.#tasks.delete(task)
      if (this.#tasks.size > 0) return
      this.#cancelTimer?.()
      this.#cancelTimer = undefined
    }
  }
}
