// Goal: a stalled list delays a compaction only while no write depends on that compaction. Method:
// an in-memory member with a response that is never read, near each of its limits.

import { expect, test } from 'vitest'
import { tenantChange, tenantRole } from '../../../src/core/auth/tenant-role.js'
import * as rpc from '../../../src/wire/rpc.js'
import { MemberGroup } from '../member-group.js'
import { withMemory } from '../memory-monitor.js'

async function addTenant(group: MemberGroup, maxHistoryBytes: number): Promise<void> {
  const name = tenantRole('t')
  const { grant } = tenantChange({ name: 't', prefix: 't/', limits: { maxHistoryBytes } }, [])
  await group.propose(0, 'authRoleAdd', rpc.AuthRoleAddRequest.encode({ name }))
  const request = rpc.AuthRoleGrantPermissionRequest.encode({ name, perm: grant })
  await group.propose(0, 'authRoleGrantPermission', request)
}

test.each([
  ['waits for a stalled list if no limit is near', 0.8, 20_000, true],
  ['aborts it if memory is nearly full', 0.9, 20_000, false],
  ["aborts it if a tenant's history is nearly full", 0.8, 10_000, false],
])('a compaction %s', async (_, memoryShare, maxHistoryBytes, waits) => {
  const group = await MemberGroup.start(1, { ports: withMemory({ usedShare: memoryShare }) })
  await addTenant(group, maxHistoryBytes)
  for (let at = 0; at < 10; at++) await group.put(0, 't/key', { value: new Uint8Array(1000) })
  const { store } = group.host(0).member
  store.hold(2).onResponseProgress()
  const revision = store.currentRevision
  await group.propose(0, 'compaction', rpc.CompactionRequest.encode({ revision }))
  await group.advance(3000)
  expect(store.isCompacting).toBe(waits)
})
