import { MemberMetrics } from '../../../../diagnosis/member-metrics.js'
import { fetchMetrics } from '../../metrics/fetch.js'
import { endpointsOf } from '../../session/each-endpoint.js'
import { metricsToken } from '../../session/metrics-token.js'
import type { Session } from '../../session/session.js'

/** A tenant's usage, from the members' metrics. */
export interface TenantUse {
  readonly bytes: number
  readonly keys: number
  readonly historyBytes: number
  /** Summed over all endpoints that responded. */
  readonly watches: number
}

/** The last words of the metric for each field. */
const METRICS: Readonly<Record<keyof TenantUse, string>> = {
  bytes: 'bytes',
  keys: 'keys',
  watches: 'watches',
  historyBytes: 'history_bytes',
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
    fetchMetrics(endpoint, { tls, timeoutMs, token }).catch(() => ''),
  )
  const all = new Map<string, TenantUse>()
  for (const page of await Promise.all(pages)) {
    const metrics = new MemberMetrics(page)
    for (const [part, metric] of Object.entries(METRICS)) {
      for (const { labels, value } of metrics.samples(`etcd_server_tenant_${metric}`)) {
        const { tenant = '' } = labels
        const before = all.get(tenant) ?? { bytes: 0, keys: 0, watches: 0, historyBytes: 0 }
        all.set(tenant, { ...before, [part]: part === 'watches' ? before.watches + value : value })
      }
    }
  }
  return all
}
