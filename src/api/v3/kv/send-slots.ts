import { outOfMemory } from '../../../net/grpc/call-failures.js'
import { eventLoopScheduler } from '../../../platform/system.js'
import type { Scheduler } from '../../../ports/clock.js'
import type { RpcFailure } from '../../../ports/rpc.js'

/** Waiting responses are rejected if no response has made progress for this long, ms. */
export const STALL_MS = 5000

/** Called once: with nothing when the response may be sent, or with the reason why it may not. */
type Start = (failure?: RpcFailure) => void

interface ClientSlots {
  takenCount: number
  /** Oldest first. */
  readonly waiting: Set<Start>
}

/**
 * Limits the large responses that are being sent, because each fills a send queue if its client
 * reads slowly. The others wait. A client gets a slot only while it has fewer than are still free,
 * so a client that stops reading leaves half of them to the others.
 */
export class SendSlots {
  /** Clients that have a slot or wait for one, in round-robin order. */
  readonly #clients = new Map<string, ClientSlots>()
  readonly #onRejected: () => void
  #freeCount: number
  #waitingCount = 0
  #hasProgressed = false
  /** Responses that wait for their next chunk, and not for their client. */
  #producingCount = 0
  /** Cancels the timer that runs while responses wait. */
  #cancelTimer: (() => void) | undefined
  /** The event loop on which responses are sent. */
  readonly loop: Scheduler

  constructor(count: number, onRejected: () => void, loop = eventLoopScheduler) {
    this.loop = loop
    this.#freeCount = count
    this.#onRejected = onRejected
  }

  /**
   * Calls `start`, never synchronously, unless the result is called first. The result releases the
   * slot or stops waiting, and is idempotent.
   */
  acquire(client: string, start: Start): () => void {
    const own = this.#clients.get(client) ?? { takenCount: 0, waiting: new Set() }
    this.#clients.set(client, own)
    let state: 'waiting' | 'sending' | 'ended' = 'waiting'
    const waiter: Start = (failure) => {
      state = failure === undefined ? 'sending' : 'ended'
      this.loop.next(() => {
        if (state === 'sending' || failure !== undefined) start(failure)
      })
    }
    own.waiting.add(waiter)
    this.#waitingCount++
    this.#grant(own)
    this.#watchForStall()
    return () => {
      if (state === 'ended') return
      const hadSlot = state === 'sending'
      state = 'ended'
      if (hadSlot) {
        own.takenCount--
        this.#freeCount++
      } else this.#dequeue(own, waiter)
      this.#clients.delete(client)
      if (own.takenCount > 0 || own.waiting.size > 0) this.#clients.set(client, own)
      if (hadSlot) this.#grantAll()
      this.#watchForStall()
    }
  }

  /** Records that a client has read a chunk. */
  onProgress(): void {
    this.#hasProgressed = true
  }

  /** Counts as progress until the result is called, once: a slow disk is not a stalled client. */
  beginChunk(): () => void {
    this.#producingCount++
    return () => {
      this.#producingCount--
      this.onProgress()
    }
  }

  #grant(own: ClientSlots): void {
    for (const waiter of own.waiting) {
      if (own.takenCount >= this.#freeCount) return
      this.#dequeue(own, waiter)
      own.takenCount++
      this.#freeCount--
      waiter()
    }
  }

  #grantAll(): void {
    for (const own of this.#clients.values()) {
      if (this.#waitingCount === 0 || this.#freeCount === 0) return
      this.#grant(own)
    }
  }

  #dequeue(own: ClientSlots, waiter: Start): void {
    own.waiting.delete(waiter)
    this.#waitingCount--
  }

  #watchForStall(): void {
    if (this.#waitingCount === 0) {
      this.#cancelTimer?.()
      this.#cancelTimer = undefined
    } else if (this.#cancelTimer === undefined) {
      this.#hasProgressed = false
      this.#cancelTimer = this.loop.later(STALL_MS, () => {
        this.#cancelTimer = undefined
        if (!this.#hasProgressed && this.#producingCount === 0) this.#rejectAll()
        this.#watchForStall()
      })
    }
  }

  #rejectAll(): void {
    for (const [client, own] of this.#clients) {
      for (const waiter of own.waiting) {
        this.#dequeue(own, waiter)
        this.#onRejected()
        waiter(outOfMemory('output'))
      }
      if (own.takenCount === 0) this.#clients.delete(client)
    }
  }
}
