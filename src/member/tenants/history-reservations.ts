import type { TenantUsage } from './tenant-accounts.js'
import type { TenantKeys } from './tenant-demands.js'

/**
 * Reserves the history that this member's puts in flight will create. A put turns the value before
 * it into history: that of the previous put in flight, or else the stored one. A put that creates
 * its key therefore reserves nothing.
 */
export class HistoryReservations {
  /** For each key, the number of puts in flight and the size of the newest. */
  readonly #puts = new Map<string, { count: number; bytes: number }>()

  /** Reserves for puts of these sizes. Returns the function that releases the reservation. */
  reserve(sizes: ReadonlyMap<string, number>, { accounts, liveBytes }: TenantKeys): () => void {
    const reserved = new Map<TenantUsage, number>()
    for (const [key, size] of sizes) {
      const { count, bytes } = this.#puts.get(key) ?? { count: 0, bytes: liveBytes.of(key) }
      this.#puts.set(key, { count: count + 1, bytes: size })
      for (let at = accounts.of(key); at !== undefined; at = at.parent)
        reserved.set(at.usage, (reserved.get(at.usage) ?? 0) + bytes)
    }
    for (const [{ inFlight }, bytes] of reserved) inFlight.historyBytes += bytes
    return () => {
      for (const [{ inFlight }, bytes] of reserved) inFlight.historyBytes -= bytes
      for (const key of sizes.keys()) {
        const puts = this.#puts.get(key)
        if (puts !== undefined && --puts.count === 0) this.#puts.delete(key)
      }
    }
  }
}
