/**
 * One timer for all tasks with the same interval, because each timer costs Node.js about 50
 * function calls whenever it fires. A task's first run may come before a full interval has passed.
 */
export class SharedInterval {
  readonly #intervalMs: number
  readonly #tasks = new Set<() => void>()
  #timer: NodeJS.Timeout | undefined

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs
  }

  /** Runs `task` at each interval. Returns a function that cancels it. */
  add(task: () => void): () => void {
    this.#tasks.add(task)
    this.#timer ??= setInterval(() => {
      for (const each of this.#tasks) each()
    }, this.#intervalMs)
    return () => {
      this.#tasks.delete(task)
      if (this.#tasks.size > 0) return
      clearInterval(this.#timer)
      this.#timer = undefined
    }
  }
}
