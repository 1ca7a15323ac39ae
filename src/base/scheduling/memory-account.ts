import type { MemoryBudget, MemoryUse } from './memory-budget.js'

/** Reservations are rounded up to this size, so that most charges do not touch the budget. */
const GRANULE_BYTES = 4096

/**
 * What one connection holds for one use. The first `allowanceBytes` are covered by the reservation
 * of the connection itself, so a client with a few small requests is served even while others have
 * exhausted the budget. Closing the account releases everything.
 */
export class MemoryAccount {
  readonly budget: MemoryBudget
  readonly use: MemoryUse
  readonly #allowanceBytes: number
  #bytes = 0
  #reservedBytes = 0
  #isClosed = false

  constructor(budget: MemoryBudget, use: MemoryUse, allowanceBytes = 0) {
    this.budget = budget
    this.use = use
    this.#allowanceBytes = allowanceBytes
  }

  get isEmpty(): boolean {
    return this.#bytes === 0
  }

  /** Charges the bytes if they fit. Otherwise the caller must reject the request. */
  tryCharge(bytes: number): boolean {
    if (this.#isClosed) return false
    const missingBytes = this.#bytes + bytes - this.#allowanceBytes - this.#reservedBytes
    if (missingBytes > 0) {
      const moreBytes = roundUp(missingBytes)
      if (!this.budget.tryReserve(this.use, moreBytes)) return false
      this.#reservedBytes += moreBytes
    }
    this.#bytes += bytes
    return true
  }

  /** Releases bytes that were charged. Does nothing after `close`. */
  release(bytes: number): void {
    this.#bytes -= bytes
    if (this.#reservedBytes > 0) this.#keep(Math.max(0, this.#bytes - this.#allowanceBytes))
  }

  /** Releases all charges and rejects further ones. Idempotent. */
  close(): void {
    this.#isClosed = true
    this.#keep(0)
  }

  #keep(bytes: number): void {
    const excessBytes = this.#reservedBytes - roundUp(bytes)
    if (excessBytes <= 0) return
    this.#reservedBytes -= excessBytes
    this.budget.release(this.use, excessBytes)
    // Small charges stand for objects on the heap, which V8 collects in time by itself.
    if (excessBytes > GRANULE_BYTES) this.budget.recordGarbage(excessBytes)
  }
}

const roundUp = (bytes: number): number => Math.ceil(bytes / GRANULE_BYTES) * GRANULE_BYTES
