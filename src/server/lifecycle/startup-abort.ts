/**
 * Ends one run of a server: at a shutdown, or when the member fails or learns that it was removed.
 * Startup must not reach its next phase after that, because the WAL and the backend are about to be
 * closed.
 */
export class StartupAbort {
  #reason: Error | undefined
  #reject: (reason: Error) => void = () => undefined
  /** Rejects with the reason of the first `abort`. */
  readonly aborted = new Promise<never>((_resolve, reject) => {
    this.#reject = reject
  })

  constructor() {
    // An abort between two phases has no listener, and must not be an unhandled rejection.
    this.aborted.catch(() => undefined)
  }

  get isAborted(): boolean {
    return this.#reason !== undefined
  }

  abort(reason: Error): void {
    this.#reason ??= reason
    this.#reject(reason)
  }

  throwIfAborted(): void {
    if (this.#reason !== undefined) throw this.#reason
  }

  /** Runs a phase that waits for the member, and so may never finish after an abort. */
  async run<Result>(phase: () => Promise<Result>): Promise<Result> {
    this.throwIfAborted()
    const result = await Promise.race([this.aborted, phase()])
    this.throwIfAborted()
    return result
  }
}
