import { invariant } from '../../../base/invariant.js'
import type { MemoryBudget } from '../../../base/scheduling/memory-budget.js'
import { CANCELLED, outOfMemory } from '../../../net/grpc/call-failures.js'
import { RpcError } from '../../../net/grpc/rpc-error.js'
import { setInterval } from '../../../platform/timers.js'
import type { CallContext, ChunkedResponse } from '../../../ports/rpc.js'

/** A response up to this size needs no reservation. It is also the size of a chunk. */
const SMALL_RESPONSE_BYTES = 64 * 1024
/** What the responses of one connection may hold together. A single response may be larger. */
const CONNECTION_BYTES_MAX = 64 * 1024 * 1024
/** The waiting reads fail after an interval in which no client has read anything, ms. */
const STALL_CHECK_MS = 5000

type Call = Pick<CallContext, 'isCancelled' | 'onCancel' | 'remoteAddress'>

interface Waiter {
  readonly bytes: number
  readonly resolve: () => void
  readonly reject: (error: RpcError) => void
}

/**
 * The memory of large read responses, from their first upstream byte until their client has read
 * them. A read that does not fit waits, in order with the other reads of its connection.
 */
export class LargeResponses {
  /** The reservations whose response has yet to arrive. No client can have stalled on those. */
  readonly arriving = new Set<ResponseReservation>()
  readonly #budget: MemoryBudget
  /** By connection. */
  readonly #heldBytes = new Map<string, number>()
  /** By connection. Bounded by the memory that each call reserves. */
  readonly #waiting = new Map<string, Set<Waiter>>()
  #timer: NodeJS.Timeout | undefined
  #hasProgressed = false

  constructor(budget: MemoryBudget) {
    this.#budget = budget
  }

  /** Reserves the bytes if they fit, and no earlier read of the connection is waiting. */
  tryReserve(connection: string, bytes: number): boolean {
    if (this.#waiting.has(connection) || !this.#fits(connection, bytes)) return false
    this.reserve(connection, bytes)
    return true
  }

  /** Resolves once the bytes are reserved. Rejects if the call is cancelled, or no client reads. */
  wait(call: Call, bytes: number): Promise<void> {
    return new Promise((resolve, reject) => {
      if (call.isCancelled) throw new RpcError(CANCELLED)
      const waiter = { bytes, resolve, reject }
      const waiters = this.#waiting.get(call.remoteAddress) ?? new Set()
      this.#waiting.set(call.remoteAddress, waiters.add(waiter))
      call.onCancel(() => {
        waiters.delete(waiter)
        reject(new RpcError(CANCELLED))
        this.#admit()
      })
      if (this.#timer === undefined) {
        this.#hasProgressed = true
        this.#timer = setInterval(() => this.#checkProgress(), STALL_CHECK_MS).unref()
      }
      this.#admit()
    })
  }

  /** Reserves the bytes even if they do not fit. */
  reserve(connection: string, bytes: number): void {
    this.#budget.reserve('responses', bytes)
    this.#heldBytes.set(connection, (this.#heldBytes.get(connection) ?? 0) + bytes)
  }

  release(connection: string, bytes: number): void {
    this.#budget.release('responses', bytes)
    const heldBytes = (this.#heldBytes.get(connection) ?? 0) - bytes
    invariant(heldBytes >= 0, 'a connection releases only what it has reserved')
    if (heldBytes === 0) this.#heldBytes.delete(connection)
    else this.#heldBytes.set(connection, heldBytes)
    this.#admit()
  }

  /** A client is ready for more of its response. */
  onProgress(): void {
    this.#hasProgressed = true
  }

  #fits(connection: string, bytes: number): boolean {
    const heldBytes = this.#heldBytes.get(connection)
    if (heldBytes !== undefined && heldBytes + bytes > CONNECTION_BYTES_MAX) return false
    return this.#heldBytes.size === 0 || this.#budget.fits('responses', bytes)
  }

  #admit(): void {
    for (const [connection, waiters] of [...this.#waiting]) {
      for (const waiter of waiters) {
        if (!this.#fits(connection, waiter.bytes)) break
        waiters.delete(waiter)
        this.reserve(connection, waiter.bytes)
        waiter.resolve()
        // The connections are served round-robin.
        this.#waiting.delete(connection)
        this.#waiting.set(connection, waiters)
      }
      if (waiters.size === 0) this.#waiting.delete(connection)
    }
  }

  #checkProgress(): void {
    if (!this.#hasProgressed && this.arriving.size === 0) {
      for (const waiters of this.#waiting.values())
        for (const { reject } of waiters) reject(new RpcError(outOfMemory('responses')))
      this.#waiting.clear()
    }
    this.#hasProgressed = false
    if (this.#waiting.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }
}

/** One call's share of `LargeResponses`. */
export class ResponseReservation {
  readonly #responses: LargeResponses
  readonly #call: Call
  #bytes = 0

  constructor(responses: LargeResponses, call: Call) {
    this.#responses = responses
    this.#call = call
  }

  get isEmpty(): boolean {
    return this.#bytes === 0
  }

  /** Whether the response may be received now. A call that holds memory never waits for more. */
  admit(bytes: number): boolean {
    if (bytes <= Math.max(SMALL_RESPONSE_BYTES, this.#bytes)) return true
    const { remoteAddress } = this.#call
    if (!this.isEmpty) this.#responses.reserve(remoteAddress, bytes - this.#bytes)
    else if (!this.#responses.tryReserve(remoteAddress, bytes)) return false
    this.#hold(bytes)
    return true
  }

  /** Call this after `admit` has returned false. Replaces the call's cancel listener. */
  async wait(bytes: number): Promise<void> {
    await this.#responses.wait(this.#call, bytes)
    this.#hold(bytes)
  }

  #hold(bytes: number): void {
    this.#bytes = bytes
    this.#responses.arriving.add(this)
  }

  /** Safe to call more than once. */
  release(): void {
    if (this.isEmpty) return
    const bytes = this.#bytes
    this.#bytes = 0
    this.#responses.arriving.delete(this)
    this.#responses.release(this.#call.remoteAddress, bytes)
  }

  /** The response in chunks of equal size. The reservation ends with the last one. */
  chunksOf(response: Uint8Array): ChunkedResponse {
    this.#responses.arriving.delete(this)
    let rest = response
    return {
      length: response.length,
      next: (done) => {
        this.#responses.onProgress()
        // A copy, because a queued view would retain the whole response.
        const chunk = new Uint8Array(rest.subarray(0, SMALL_RESPONSE_BYTES))
        rest = rest.subarray(chunk.length)
        queueMicrotask(() => done(chunk.length === 0 ? [] : [chunk]))
      },
      close: () => {
        rest = new Uint8Array(0)
        this.release()
      },
    }
  }
}
