import type { LogIndex } from '../../../base/ids.js'
import { invariant } from '../../../base/invariant.js'

const INITIAL_CAPACITY = 8

/**
 * The MsgApp in flight to one follower, oldest first, bounded by count and by payload bytes. The
 * ring buffer grows on demand by doubling, because most followers never use the whole window.
 */
export class Inflights {
  readonly countMax: number
  readonly bytesMax: number
  #start = 0
  #count = 0
  #bytes = 0
  /** Last entry's index, and payload bytes, of each message. */
  #indexes: LogIndex[] = []
  #sizes: number[] = []

  constructor(limits: Readonly<{ countMax: number; bytesMax: number }>) {
    this.countMax = limits.countMax
    this.bytesMax = limits.bytesMax
  }

  /** Number of messages in flight. */
  get count(): number {
    return this.#count
  }

  /** Payload in flight. */
  get bytes(): number {
    return this.#bytes
  }

  /** Whether no more may be sent. The last message may have exceeded the byte limit. */
  isFull(): boolean {
    return this.#count >= this.countMax || this.#bytes >= this.bytesMax
  }

  /** Records a message whose last entry is at `index`. Indexes must not decrease. */
  add(index: LogIndex, bytes: number): void {
    invariant(!this.isFull(), 'the in-flight window has a free slot')
    if (this.#count === this.#indexes.length) this.#grow()
    const at = (this.#start + this.#count) % this.#indexes.length
    this.#indexes[at] = index
    this.#sizes[at] = bytes
    this.#count += 1
    this.#bytes += bytes
  }

  /**
   * Frees the messages whose last entry is at or below `index`, which the follower has
   * acknowledged.
   */
  freeUpTo(index: LogIndex): void {
    while (this.#count > 0 && (this.#indexes[this.#start] as LogIndex) <= index) {
      this.#bytes -= this.#sizes[this.#start] as number
      this.#count -= 1
      this.#start += 1
      if (this.#start === this.#indexes.length) this.#start = 0
    }
    invariant(this.#count > 0 || this.#bytes === 0, 'an empty window has no bytes in flight')
  }

  /** Frees all messages, but keeps the buffer. */
  reset(): void {
    this.#start = 0
    this.#count = 0
    this.#bytes = 0
  }

  #grow(): void {
    const capacity = Math.min(Math.max(INITIAL_CAPACITY, this.#count * 2), this.countMax)
    const indexes: LogIndex[] = new Array(capacity).fill(0)
    const sizes: number[] = new Array(capacity).fill(0)
    for (let i = 0; i < this.#count; i++) {
      const at = (this.#start + i) % this.#count
      indexes[i] = this.#indexes[at] as LogIndex
      sizes[i] = this.#sizes[at] as number
    }
    this.#indexes = indexes
    this.#sizes = sizes
    this.#start = 0
  }
}
