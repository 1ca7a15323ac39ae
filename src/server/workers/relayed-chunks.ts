import { type Part, releaseParts } from '../../base/bytes/buffer-pool.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { ChunkedResponse, RpcFailure } from '../../ports/rpc.js'
import { lengthOf } from './frame-link.js'

type Next = (parts: readonly Part[] | RpcFailure) => void

/** A chunked response that a worker thread receives from the main thread. */
export class RelayedChunks implements ChunkedResponse {
  readonly length: number
  readonly #budget: MemoryBudget | undefined
  readonly #onClose: () => void
  /** Oldest first. Each is passed on by itself, so that a stalled client's queue holds only one. */
  readonly #chunks: (readonly Part[])[] = []
  /** The result after the last chunk: no parts, or a failure. Undefined while more may follow. */
  #ending: readonly Uint8Array[] | RpcFailure | undefined
  #isClosed = false
  #next: Next | undefined
  #whenRead: (() => void) | undefined

  /**
   * Queued chunks are reserved as output in `budget`. `onClose` runs if the response is closed
   * before the main thread has ended it.
   */
  constructor(length: number, budget: MemoryBudget | undefined, onClose: () => void) {
    this.#budget = budget
    this.length = length
    this.#onClose = onClose
  }

  /** Takes over the parts of a chunk. */
  add(parts: readonly Part[]): void {
    // The main thread sends chunks until it has seen the cancellation.
    if (this.#isClosed) {
      releaseParts(parts)
      return
    }
    if (parts.length > 0) this.#chunks.push(parts)
    this.#budget?.reserve('output', lengthOf(parts))
    this.#deliver()
  }

  /** The main thread has sent all chunks, or has failed. */
  end(failure: RpcFailure | undefined): void {
    this.#ending = failure ?? []
    this.#deliver()
  }

  /** Calls `listener` once all chunks received so far have been read. */
  whenRead(listener: () => void): void {
    if (this.#chunks.length === 0) listener()
    else this.#whenRead = listener
  }

  next(done: Next): void {
    this.#next = done
    // `done` must not be called synchronously.
    process.nextTick(() => this.#deliver())
  }

  close(): void {
    if (this.#ending === undefined) this.#onClose()
    this.#ending ??= []
    this.#isClosed = true
    const unread = this.#chunks.splice(0).flat()
    this.#budget?.release('output', lengthOf(unread))
    releaseParts(unread)
  }

  #deliver(): void {
    const next = this.#next
    if (next === undefined) return
    const chunk = this.#chunks.shift()
    if (chunk !== undefined) {
      this.#next = undefined
      this.#budget?.release('output', lengthOf(chunk))
      next(chunk)
      if (this.#chunks.length > 0) return
      const listener = this.#whenRead
      this.#whenRead = undefined
      listener?.()
    } else if (this.#ending !== undefined) {
      this.#next = undefined
      next(this.#ending)
    }
  }
}
