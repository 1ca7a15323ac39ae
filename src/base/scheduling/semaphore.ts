import { FairQueue } from './fair-queue.js'

/**
 * A counting semaphore. Clients that wait get a slot round-robin, starting in arrival order. The
 * owner bounds the number of waiters.
 */
export class Semaphore {
  readonly #waiting = new FairQueue<() => void>()
  #freeCount: number

  /** `count` may be infinite. */
  constructor(count: number) {
    this.#freeCount = count
  }

  /** Acquires a slot if one is free. */
  tryAcquire(): boolean {
    if (this.#freeCount <= 0) return false
    this.#freeCount--
    return true
  }

  /** Runs `start` once it has a slot, which must be released exactly once. */
  acquire(client: string, start: () => void): void {
    if (this.tryAcquire()) start()
    else this.#waiting.add(client, start)
  }

  /** Drops the waiters of a client. */
  cancel(client: string): void {
    this.#waiting.delete(client)
  }

  /** Releases a slot, to the next waiter if there is one. */
  release(): void {
    const start = this.#waiting.shift()
    if (start === undefined) this.#freeCount++
    else start()
  }
}
