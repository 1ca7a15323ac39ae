import type { DelegatedCalls } from './delegated-calls.js'

/**
 * The Lock and Campaign calls in flight. A graceful shutdown fails them while the member still
 * applies entries, so that each can remove its key from the queue before it sends the error.
 */
export class QueuedCalls {
  /** Bounded by the memory budget: see `reserveWaiter`. */
  readonly #open = new Set<DelegatedCalls>()
  #isStopped = false

  /** Whether new calls must be rejected. */
  get isStopped(): boolean {
    return this.#isStopped
  }

  get isEmpty(): boolean {
    return this.#open.size === 0
  }

  add(calls: DelegatedCalls): void {
    this.#open.add(calls)
  }

  delete(calls: DelegatedCalls): void {
    this.#open.delete(calls)
  }

  /** Fails each call that waits for another client, now or later. The other calls complete. */
  stop(): void {
    this.#isStopped = true
    for (const calls of this.#open) calls.failWatches('STOPPED')
  }
}
