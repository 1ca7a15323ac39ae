import type { Metrics } from '../../api/ops/metrics.js'
import { TENANT_LIMITS, type TenantLimit } from '../../core/auth/tenant-role.js'
import type { TenantMetrics } from '../../member/tenants/tenants.js'

const LAST_REFUSAL = 'etcd_server_tenant_last_refusal_timestamp_seconds'
const FAMILIES = [
  'etcd_server_tenant_bytes',
  'etcd_server_tenant_keys',
  'etcd_server_tenant_watches',
  'etcd_server_tenant_limit',
  'etcd_server_tenant_refusals_total',
  'etcd_server_tenant_history_bytes',
  LAST_REFUSAL,
] as const

/** The label value of each limit. */
const LIMITED: Readonly<Record<TenantLimit, string>> = {
  maxBytes: 'bytes',
  maxKeys: 'keys',
  maxWatches: 'watches',
  writesPerSecond: 'writes_per_second',
  maxHistoryBytes: 'history_bytes',
}

/** Returns a function that exports the tenants' usage and limits, and drops removed tenants. */
export function tenantMetricsWriter(metrics: Metrics): (tenants: readonly TenantMetrics[]) => void {
  let hasSeries = false
  return (tenants) => {
    if (hasSeries) for (const family of FAMILIES) metrics.clear(family)
    hasSeries = tenants.length > 0
    for (const { tenant, bytes, historyBytes, keys, watches, refusals, lastRefusals } of tenants) {
      const labels = { tenant: tenant.name }
      metrics.set('etcd_server_tenant_bytes', bytes, labels)
      metrics.set('etcd_server_tenant_history_bytes', historyBytes, labels)
      metrics.set('etcd_server_tenant_keys', keys, labels)
      metrics.set('etcd_server_tenant_watches', watches, labels)
      metrics.set('etcd_server_tenant_refusals_total', refusals, labels)
      for (const limit of TENANT_LIMITS) {
        const value = tenant.limits[limit]
        if (value === undefined) continue
        const limitLabels = { ...labels, of: LIMITED[limit] }
        metrics.set('etcd_server_tenant_limit', value, limitLabels)
        const last = lastRefusals.get(limit)
        if (last?.value === value) metrics.set(LAST_REFUSAL, last.wallMs / 1000, limitLabels)
      }
    }
  }
}
