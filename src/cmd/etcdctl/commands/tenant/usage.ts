import { fetchMetrics } from '../../metrics/fetch.js'
import { endpointsOf } from '../../session/each-endpoint.js'
import { metricsToken } from '../../session/metrics-token.js'
import type { Session } from '../../session/session.js'

/** A tenant's usage, from the members' metrics. */
export interface TenantUse {
  readonly bytes: number
  readonly keys: number
  /** Summed over all endpoints that responded. */
  readonly watches: number
}

const LINE = /^etcd_server_tenant_(bytes|keys|watches)\{tenant="([^"]+)"\} (\S+)$/gm

/** Parses the tenant metrics of one member. */
export function readTenantUse(page: string): ReadonlyMap<string, TenantUse> {
  const found = new Map<string, TenantUse>()
  for (const [, what = '', tenant = '', text] of page.matchAll(LINE)) {
    const before = found.get(tenant) ?? { bytes: 0, keys: 0, watches: 0 }
    found.set(tenant, { ...before, [what]: Number(text) })
  }
  return found
}

/**
 * The usage of each tenant. Keys and bytes are equal on all members; watches are summed. etcd
 * members and endpoints without metrics contribute nothing.
 */
export async function tenantUsage(session: Session): Promise<ReadonlyMap<string, TenantUse>> {
  const { tls } = await session.settings()
  const timeoutMs = session.flags.number('command-timeout')
  const token = await metricsToken(session, timeoutMs)
  const pages = (await endpointsOf(session)).map((endpoint) =>
    fetchMetrics(endpoint, { tls, timeoutMs, token }).then(readTenantUse, () => undefined),
  )
  const all = new Map<string, TenantUse>()
  for (const page of await Promise.all(pages)) {
    for (const [tenant, { bytes, keys, watches }] of page ?? []) {
      const { watches: others = 0 } = all.get(tenant) ?? {}
      all.set(tenant, { bytes, keys, watches: watches + others })
    }
  }
  return all
}
