import { type Part, unpooled } from '../../../base/bytes/buffer-pool.js'
import { mark } from '../../../base/fault-injection/buggify.js'
import type { ChunkedResponse, RpcFailure } from '../../../ports/rpc.js'
import { lengthOf } from './large-range.js'
import type { ResponseMemoryBudget } from './response-memory-budget.js'

type Chunk = readonly Part[] | RpcFailure

/**
 * Passes on the chunks of a source at its client's pace. After `tryStart`, it reads the rest into
 * memory without waiting for the client, so that the source can close.
 */
export class ReadAhead implements ChunkedResponse {
  readonly length: number
  readonly #source: ChunkedResponse
  readonly #budget: ResponseMemoryBudget
  /** Read and not yet passed on, oldest first. At most one, unless `#leftBytes` are reserved. */
  readonly #ready: Chunk[] = []
  /** Bytes that have not been passed on. They are reserved in the budget once started. */
  #leftBytes: number
  #waiting: ((chunk: Chunk) => void) | undefined
  #isStarted = false
  #sourceState: 'idle' | 'reading' | 'ended' = 'idle'

  constructor(source: ChunkedResponse, budget: ResponseMemoryBudget) {
    this.length = source.length
    this.#leftBytes = source.length
    this.#source = source
    this.#budget = budget
  }

  /** Starts to read ahead, if the whole rest fits the budget. Returns whether it has started. */
  tryStart(): boolean {
    if (this.#isStarted) return true
    if (!this.#budget.tryReserveReadAhead(this.#leftBytes)) return false
    mark('kv/read-ahead')
    this.#isStarted = true
    this.#read()
    return true
  }

  next(done: (chunk: Chunk) => void): void {
    this.#waiting = done
    if (this.#ready.length === 0) this.#read()
    else this.#budget.sendSlots.loop.soon(() => this.#deliver())
  }

  close(): void {
    this.#source.close()
    this.#passOn(this.#leftBytes)
    this.#isStarted = false
    // A call of `next` that is in flight still gets its result.
    if (this.#waiting === undefined) this.#ready.length = 0
  }

  #read(): void {
    if (this.#sourceState !== 'idle') return
    this.#sourceState = 'reading'
    this.#source.next((chunk) => {
      const hasParts = !('status' in chunk) && chunk.length > 0
      this.#sourceState = hasParts ? 'idle' : 'ended'
      // The budget counts the length of a part, and a pooled buffer can be twice as large.
      this.#ready.push(hasParts && this.#isStarted ? chunk.map(unpooled) : chunk)
      if (this.#isStarted) this.#read()
      this.#deliver()
    })
  }

  #deliver(): void {
    const done = this.#waiting
    const chunk = done && this.#ready.shift()
    if (done === undefined || chunk === undefined) return
    this.#waiting = undefined
    if (!('status' in chunk)) this.#passOn(lengthOf(chunk))
    done(chunk)
  }

  #passOn(bytes: number): void {
    this.#leftBytes -= bytes
    if (this.#isStarted) this.#budget.releaseReadAhead(bytes)
  }
}
