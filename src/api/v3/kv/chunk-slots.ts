import { FairQueue } from '../../../base/scheduling/fair-queue.js'

/**
 * Limits the chunks that have been read from the MVCC store and are not processed yet. Without a
 * limit, each of a thousand concurrent ranges would have a chunk in memory. A slot is never held
 * while waiting for a client.
 */
export class ChunkSlots {
  /** At most one item per response, round-robin among clients. */
  readonly #waiting = new FairQueue<() => void>()
  #freeCount: number

  constructor(count: number) {
    this.#freeCount = count
  }

  /** Runs `start` once a slot is free. Call `release` exactly once, after `start` has returned. */
  acquire(client: string, start: () => void): void {
    if (this.#freeCount === 0) this.#waiting.add(client, start)
    else {
      this.#freeCount--
      start()
    }
  }

  release(): void {
    const start = this.#waiting.shift()
    if (start === undefined) this.#freeCount++
    else start()
  }
}
