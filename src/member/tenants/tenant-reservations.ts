import { addToAll, type Demand, type Demands, reserve } from './demand.js'
import type { TenantUsage } from './tenant-accounts.js'
import type { NetEffect, TenantKeys } from './tenant-demands.js'

/** The puts in flight for one key. */
interface KeyPuts {
  /** How many there are of each size. */
  readonly counts: Map<number, number>
  largest: number
  reserved: Demands
}

/** A key whose size a request in flight has subtracted from its demands. */
interface Credit {
  bytes: number
  readonly demands: Map<TenantUsage, Demand>
}

/**
 * Reserves quota for this member's writes in flight, so that usage stays within usage plus
 * reservations in whichever order they are applied, and whichever of them fail.
 *
 * Puts of the same key share one reservation, because only one of them remains: the amount by which
 * the largest exceeds the key's present size. A transaction that does not fit in this way reserves
 * its net effect instead. It then owns the credit for the keys that it overwrites or deletes, and
 * for all other requests these keys count as missing.
 */
export class TenantReservations {
  #keys: TenantKeys
  readonly #puts = new Map<string, KeyPuts>()
  readonly #credits = new Map<string, Credit>()

  constructor(keys: TenantKeys) {
    this.#keys = keys
  }

  /** Continues with other tenants or another MVCC store. */
  rebase(keys: TenantKeys): void {
    this.#keys = keys
    for (const key of [...this.#puts.keys(), ...this.#credits.keys()]) this.changed(key)
  }

  /** What `reservePuts` would add to the reservations. */
  growthOf(sizes: ReadonlyMap<string, number>): Demands {
    const growth = new Map<TenantUsage, Demand>()
    for (const [key, size] of sizes) {
      const covered = Math.max(this.#baseOf(key), this.#puts.get(key)?.largest ?? 0)
      addToAll(growth, this.#keys.accounts.of(key), growthFrom(covered, size))
    }
    return growth
  }

  /** Reserves for puts of these sizes. Returns the function that releases the reservation. */
  reservePuts(sizes: ReadonlyMap<string, number>): () => void {
    for (const [key, size] of sizes) this.#countPut(key, size, 1)
    return () => {
      for (const [key, size] of sizes) this.#countPut(key, size, -1)
    }
  }

  /** Whether no request in flight relies on the present size of this key. */
  mayCredit(key: string): boolean {
    return !this.#puts.has(key) && !this.#credits.has(key)
  }

  /** Reserves a net effect. Returns the function that releases the reservation. */
  reserveNet(effect: NetEffect): () => void {
    const demands = new Map(effect.demands)
    reserve(demands, 1)
    for (const [key, bytes] of effect.credits) this.#credits.set(key, { bytes, demands })
    return () => {
      reserve(demands, -1)
      for (const key of effect.credits.keys()) {
        this.#credits.delete(key)
        this.changed(key)
      }
    }
  }

  /** The key has changed. What it has lost is reserved again for the requests that relied on it. */
  changed(key: string): void {
    const puts = this.#puts.get(key)
    if (puts !== undefined) this.#update(key, puts)
    const credit = this.#credits.get(key)
    if (credit === undefined) return
    const bytes = Math.min(credit.bytes, this.#keys.liveBytes.of(key))
    reserve(credit.demands, -1)
    addToAll(credit.demands, this.#keys.accounts.of(key), growthFrom(bytes, credit.bytes))
    reserve(credit.demands, 1)
    credit.bytes = bytes
  }

  /** The size that puts of this key can count on replacing. */
  #baseOf(key: string): number {
    return this.#credits.has(key) ? 0 : this.#keys.liveBytes.of(key)
  }

  #countPut(key: string, size: number, by: 1 | -1): void {
    const puts = this.#puts.get(key) ?? { counts: new Map(), largest: 0, reserved: new Map() }
    const count = (puts.counts.get(size) ?? 0) + by
    if (count > 0) {
      puts.counts.set(size, count)
      puts.largest = Math.max(puts.largest, size)
    } else {
      puts.counts.delete(size)
      if (size === puts.largest) puts.largest = largestOf(puts.counts.keys())
    }
    if (puts.counts.size === 0) this.#puts.delete(key)
    else this.#puts.set(key, puts)
    this.#update(key, puts)
  }

  #update(key: string, puts: KeyPuts): void {
    const reserved = new Map<TenantUsage, Demand>()
    addToAll(reserved, this.#keys.accounts.of(key), growthFrom(this.#baseOf(key), puts.largest))
    reserve(puts.reserved, -1)
    reserve(reserved, 1)
    puts.reserved = reserved
  }
}

/** The growth of a key from one size to another, where 0 means that it does not exist. */
const growthFrom = (before: number, after: number): Demand => ({
  bytes: Math.max(after - before, 0),
  keys: before === 0 && after > 0 ? 1 : 0,
  writes: 0,
})

function largestOf(sizes: Iterable<number>): number {
  let largest = 0
  for (const size of sizes) largest = Math.max(largest, size)
  return largest
}
