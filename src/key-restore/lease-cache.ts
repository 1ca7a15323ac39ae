import { type ConditionalWrite, type KeyStore, NO_LEASE } from './key-store.js'
import type { Tally } from './report.js'

/** With more leases than this, the cache starts again. */
const LEASES_MAX = 10_000

/** Remembers which leases have expired, so that keys with the same lease share one lookup. */
export class LeaseCache {
  readonly #store: KeyStore
  readonly #isAlive = new Map<bigint, boolean>()

  constructor(store: KeyStore) {
    this.#store = store
  }

  /** Drops and counts the writes whose lease is known to have expired. */
  withoutExpired(writes: readonly ConditionalWrite[], tally: Tally): readonly ConditionalWrite[] {
    return writes.filter(({ key, wanted }) => {
      const hasExpired = this.#isAlive.get(wanted?.lease ?? NO_LEASE) === false
      if (hasExpired) tally.add('leaseExpired', key)
      return !hasExpired
    })
  }

  markExpired(lease: bigint): void {
    this.#isAlive.set(lease, false)
  }

  /** Looks up the leases of these writes that are not known yet. */
  async lookUp(
    writes: readonly ConditionalWrite[],
    signal: AbortSignal | undefined,
  ): Promise<void> {
    if (this.#isAlive.size > LEASES_MAX) this.#isAlive.clear()
    const isNew = (lease: bigint): boolean => lease !== NO_LEASE && !this.#isAlive.has(lease)
    const leases = writes.map(({ wanted }) => wanted?.lease ?? NO_LEASE)
    const unknown = new Set(leases.filter(isNew)).values()
    const work = async (): Promise<void> => {
      for (const lease of unknown) this.#isAlive.set(lease, await this.#fetch(lease, signal))
    }
    await Promise.all(Array.from({ length: this.#store.concurrency }, work))
  }

  async #fetch(lease: bigint, signal: AbortSignal | undefined): Promise<boolean> {
    try {
      return await this.#store.isLeaseAlive(lease, signal)
    } catch (error) {
      // The write finds out: a put fails if its lease does not exist.
      if (this.#store.kindOf(error) === 'denied') return true
      throw error
    }
  }
}
