import { invariant } from '../invariant.js'

/** The kinds of buffers, queues and streams that clients can grow. */
export const MEMORY_USES = [
  'connections',
  'streams',
  'requests',
  'proposals',
  'reads',
  'responses',
  'watches',
  'events',
  'captures',
] as const
export type MemoryUse = (typeof MEMORY_USES)[number]

/**
 * One use may hold this multiple of the bytes that are still free. Alone, it gets two thirds of the
 * budget, and whatever it takes, some capacity remains for the other uses. Network switches share
 * their buffers by the same rule (dynamic thresholds, Choudhury and Hahne).
 */
const FREE_BYTES_MULTIPLE = 2

const zeroPerUse = (): Record<MemoryUse, number> =>
  Object.fromEntries(MEMORY_USES.map((use) => [use, 0])) as Record<MemoryUse, number>

/** The memory that a member holds on behalf of its clients. Reserve bytes before holding them. */
export class MemoryBudget {
  readonly bytesMax: number
  readonly #bytesByUse = zeroPerUse()
  readonly #rejectionsByUse = zeroPerUse()
  #bytes = 0

  constructor(bytesMax = Number.POSITIVE_INFINITY) {
    this.bytesMax = bytesMax
  }

  bytesOf(use: MemoryUse): number {
    return this.#bytesByUse[use]
  }

  /** How many calls of `tryReserve` have failed. */
  rejectionsOf(use: MemoryUse): number {
    return this.#rejectionsByUse[use]
  }

  /** Whether `tryReserve` would succeed. */
  fits(use: MemoryUse, bytes: number): boolean {
    const freeBytes = this.bytesMax - this.#bytes - bytes
    return this.#bytesByUse[use] + bytes <= FREE_BYTES_MULTIPLE * freeBytes
  }

  /** Reserves the bytes if they fit. Otherwise the caller must reject the request. */
  tryReserve(use: MemoryUse, bytes: number): boolean {
    if (!this.fits(use, bytes)) {
      this.#rejectionsByUse[use]++
      return false
    }
    this.reserve(use, bytes)
    return true
  }

  /** Accounts for bytes that cannot be rejected, even if they exceed the budget. */
  reserve(use: MemoryUse, bytes: number): void {
    this.#bytesByUse[use] += bytes
    this.#bytes += bytes
  }

  release(use: MemoryUse, bytes: number): void {
    invariant(bytes <= this.#bytesByUse[use], 'released more memory than was reserved')
    this.#bytesByUse[use] -= bytes
    this.#bytes -= bytes
  }
}
