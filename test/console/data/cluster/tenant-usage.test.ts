// Goal: the overview shows the tenants from `/metrics`, and which of them are near a limit.
import { expect, test } from 'vitest'
import { tenantsOf } from '../../../../console/data/cluster/tenant-usage.js'
import { MemberMetrics } from '../../../../src/diagnosis/member-metrics.js'

test("reads each tenant's usage and limits", () => {
  const page = [
    'etcd_server_tenant_bytes{tenant="b"} 1048576',
    'etcd_server_tenant_bytes{tenant="a"} 95',
    'etcd_server_tenant_history_bytes{tenant="b"} 10',
    'etcd_server_tenant_limit{tenant="b",of="history_bytes"} 1000000',
    'etcd_server_tenant_keys{tenant="b"} 1234',
    'etcd_server_tenant_keys{tenant="a"} 1',
    'etcd_server_tenant_watches{tenant="a"} 2',
    'etcd_server_tenant_limit{tenant="a",of="bytes"} 100',
    'etcd_server_tenant_limit{tenant="b",of="keys"} 100000',
    'etcd_server_tenant_refusals_total{tenant="a"} 3',
  ].join('\n')
  expect(tenantsOf(new MemberMetrics(page))).toEqual([
    {
      name: 'a',
      bytes: '95 B of 100 B',
      history: '0 B',
      keys: '1',
      watches: '2',
      refusals: '3',
      isNearLimit: true,
    },
    {
      name: 'b',
      bytes: '1.0 MiB',
      history: '10 B of 1 MB',
      keys: '1,234 of 100,000',
      watches: '0',
      refusals: '0',
      isNearLimit: false,
    },
  ])
  expect(tenantsOf(new MemberMetrics(''))).toEqual([])
})
