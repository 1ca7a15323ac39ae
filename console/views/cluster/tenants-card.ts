import type { MemberMetrics } from '../../../src/diagnosis/member-metrics.js'
import { writeAddress } from '../../data/address.js'
import { type TenantUsage, tenantsOf } from '../../data/cluster/tenant-usage.js'
import { type Child, h, link, row, table, titleBar } from '../../page/elements.js'

/** Each tenant's usage and limits; undefined = there are no tenants. */
export function tenantsCard(metrics: MemberMetrics | undefined): HTMLElement | undefined {
  const tenants = metrics === undefined ? [] : tenantsOf(metrics)
  if (tenants.length === 0) return undefined
  const columns = [
    'Tenant',
    'Storage',
    'History',
    'Keys',
    'Watches on this member',
    'Rejected by this member',
  ]
  return h(
    'section',
    { class: 'card' },
    titleBar('Tenants', link('Manage tenants', writeAddress('users'))),
    table('Tenants', columns, tenants.map(tenantRow)),
  )
}

function tenantRow({
  name,
  bytes,
  history,
  keys,
  watches,
  refusals,
  isNearLimit,
}: TenantUsage): HTMLElement {
  const warning: Child = isNearLimit && h('span', { class: 'mark weak' }, 'near a limit')
  return row([h('span', {}, `${name} `), warning], bytes, history, keys, watches, refusals)
}
