// Goal: doctor names the members that cannot enforce a history limit. Method: the metrics of a new and an old release.
import { expect, test } from 'vitest'
import { checkTenants } from '../../src/diagnosis/check-tenants.js'
import type { Observation } from '../../src/diagnosis/examination.js'
import { MemberMetrics } from '../../src/diagnosis/member-metrics.js'

const OLD = [
  'etcd_server_go_version{server_go_version="node20"} 1',
  'etcd_server_tenant_bytes{tenant="t"} 0',
]
const NEW = [...OLD, 'etcd_server_tenant_history_bytes{tenant="t"} 0']

function findingsFor(of: string) {
  const pages = { old: OLD, new: [...NEW, `etcd_server_tenant_limit{tenant="t",of="${of}"} 100`] }
  const observations = Object.entries(pages).map(
    ([name, lines]) => ({ name, metrics: new MemberMetrics(lines.join('\n')) }) as Observation,
  )
  return checkTenants({ observations, alarms: [], prefixes: [], unseen: [], nowMs: Date.now() })
}

test('an older release is reported only if a tenant has a history limit', () => {
  expect(findingsFor('bytes')).toEqual([])
  expect(findingsFor('history_bytes')).toMatchObject([
    { about: 'old', what: expect.stringContaining('History limits are not enforced') },
  ])
})
