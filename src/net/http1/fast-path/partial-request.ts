import type { MemoryBudget } from '../../../base/scheduling/memory-budget.js'

/** Initial buffer size, bytes. A client may announce a large body and send little. */
const INITIAL_CAPACITY_BYTES = 4 * 1024

/** Accumulates a request whose body has not fully arrived. */
export class PartialRequest {
  readonly #wholeLength: number
  #bytes: Buffer
  #length: number
  /** Has the whole request reserved, until `stop`. */
  #budget: MemoryBudget | undefined

  /** `length` is the size of the whole request in bytes; `start` is shorter. */
  constructor(start: Buffer, length: number, budget?: MemoryBudget) {
    budget?.reserve('requests', length)
    this.#budget = budget
    this.#wholeLength = length
    this.#bytes = Buffer.allocUnsafe(this.#capacityFor(start.length))
    this.#length = start.copy(this.#bytes)
  }

  /** Appends a chunk. Once the request is complete, returns it with any bytes that follow it. */
  add(chunk: Buffer): Buffer | undefined {
    const taken = Math.min(chunk.length, this.#wholeLength - this.#length)
    const length = this.#length + taken
    if (length > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(this.#capacityFor(length))
      this.#bytes.copy(larger, 0, 0, this.#length)
      this.#bytes = larger
    }
    chunk.copy(this.#bytes, this.#length, 0, taken)
    this.#length = length
    if (length < this.#wholeLength) return undefined
    const all = this.stop()
    return taken === chunk.length ? all : Buffer.concat([all, chunk.subarray(taken)])
  }

  /** Releases the reservation and returns the bytes received so far. */
  stop(): Buffer {
    this.#budget?.release('requests', this.#wholeLength)
    this.#budget = undefined
    return this.#bytes.subarray(0, this.#length)
  }

  /** Doubles the buffer, so that each byte is copied at most twice on average. */
  #capacityFor(length: number): number {
    return Math.min(this.#wholeLength, Math.max(INITIAL_CAPACITY_BYTES, 2 * length))
  }
}
