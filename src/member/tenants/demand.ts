import type { TenantUsage } from './tenant-accounts.js'

/** A change of a tenant's usage. */
export interface Demand {
  readonly bytes: number
  readonly keys: number
  readonly writes: number
}

/** By the usage of each tenant, which stays the same object when limits change. */
export type Demands = ReadonlyMap<TenantUsage, Demand>

export const NO_DEMAND: Demand = { bytes: 0, keys: 0, writes: 0 }

/** A tenant, and the tenants whose prefixes enclose it. */
interface Enclosed {
  readonly usage: TenantUsage
  readonly parent: Enclosed | undefined
}

/** Adds a demand to a tenant and to the tenants that enclose it. */
export function addToAll(
  demands: Map<TenantUsage, Demand>,
  innermost: Enclosed | undefined,
  more: Demand,
): void {
  for (let at = innermost; at !== undefined; at = at.parent) {
    const { bytes, keys, writes } = demands.get(at.usage) ?? NO_DEMAND
    demands.set(at.usage, {
      bytes: bytes + more.bytes,
      keys: keys + more.keys,
      writes: writes + more.writes,
    })
  }
}

/** Reserves (1) or releases (-1) demands. Space that a request frees counts once it is applied. */
export function reserve(demands: Demands, sign: 1 | -1): void {
  for (const [{ inFlight }, { bytes, keys, writes }] of demands) {
    inFlight.bytes += sign * Math.max(bytes, 0)
    inFlight.keys += sign * Math.max(keys, 0)
    inFlight.writes += sign * writes
  }
}
