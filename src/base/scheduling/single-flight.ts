/**
 * Runs an expensive operation at most once at a time and shares its result. Callers that arrive
 * during a run share the next run, so a result is never older than the request.
 */
export class SingleFlight<T> {
  readonly #run: (done: (result: T) => void) => void
  #waiting: ((result: T) => void)[] = []
  #isRunning = false

  constructor(run: (done: (result: T) => void) => void) {
    this.#run = run
  }

  request(done: (result: T) => void): void {
    this.#waiting.push(done)
    if (!this.#isRunning) this.#begin()
  }

  #begin(): void {
    const served = this.#waiting
    this.#waiting = []
    this.#isRunning = true
    this.#run((result) => {
      this.#isRunning = false
      if (this.#waiting.length > 0) this.#begin()
      for (const done of served) done(result)
    })
  }
}
