// Goal: a tenant's history stays within its limit, is counted exactly, and does not affect other tenants. Method: whole
// members in memory with a small backend quota, and a real MVCC store for the initial count and for bulk deletions.
import { expect, test } from 'vitest'
import { NO_LEASE } from '../../../src/base/ids.js'
import { type Tenant, tenantChange, tenantRole } from '../../../src/core/auth/tenant-role.js'
import type { ProposalOutcome } from '../../../src/member/raft/pending-proposals.js'
import { Tenants, type TenantsOptions } from '../../../src/member/tenants/tenants.js'
import * as rpc from '../../../src/wire/rpc.js'
import { openFixture } from '../../store/backend/store-fixture.js'
import { MemberGroup, wordOf } from '../member-group.js'

const VALUE_BYTES = 4000
const ROW_BYTES_MAX = VALUE_BYTES + 60
const LIMIT = 40_000
const value = new Uint8Array(VALUE_BYTES)

async function addTenant(group: MemberGroup, name: string, limits: Tenant['limits']) {
  const role = tenantRole(name)
  const { grant: perm } = tenantChange({ name, prefix: `${name}/`, limits }, [])
  await group.propose(0, 'authRoleAdd', rpc.AuthRoleAddRequest.encode({ name: role }))
  const request = rpc.AuthRoleGrantPermissionRequest.encode({ name: role, perm })
  await group.propose(0, 'authRoleGrantPermission', request)
}

/** Proposes all puts in one event-loop iteration. */
async function putAll(group: MemberGroup, at: number, keys: readonly string[]) {
  const outcomes: ProposalOutcome[] = []
  for (const key of keys) {
    const encoded = rpc.PutRequest.encode({ key: Buffer.from(key), value })
    group.host(at).member.propose('put', encoded, (outcome) => outcomes.push(outcome))
  }
  await group.settle()
  expect(outcomes).toHaveLength(keys.length)
  return new Set(outcomes.map(wordOf))
}

async function compact(group: MemberGroup): Promise<void> {
  const revision = group.host(0).member.store.currentRevision
  await group.propose(0, 'compaction', rpc.CompactionRequest.encode({ revision }))
  await group.advance(500)
}

const historyOf = (group: MemberGroup, at: number, name: string) =>
  group.host(at).member.tenants.find(({ tenant }) => tenant.name === name)?.historyBytes
const remove = (group: MemberGroup, key: string) =>
  group.propose(0, 'deleteRange', rpc.DeleteRangeRequest.encode({ key: Buffer.from(key) }))

test('a runaway tenant causes no errors for others, across compactions, restarts and a snapshot', async () => {
  const group = await MemberGroup.start(3, { settings: { quotaBytes: 1e6, catchUpEntries: 1 } })
  const quiet = ['a', 'b', 'z']
  for (const name of ['runaway', ...quiet]) await addTenant(group, name, { maxHistoryBytes: LIMIT })
  const flood = async (at: number): Promise<void> => {
    const outcomes = await putAll(group, at, new Array(1000).fill('runaway/key'))
    expect([...outcomes].filter((word) => word !== 'applied')).toEqual(['TENANT_LIMIT'])
    const history = historyOf(group, at, 'runaway')
    expect(history).toBeGreaterThan(LIMIT - ROW_BYTES_MAX)
    expect(history).toBeLessThan(LIMIT + ROW_BYTES_MAX)
    expect(history).toBe(historyOf(group, 0, 'runaway'))
    for (const name of quiet) expect(await group.put(at, `${name}/key`, { value })).toBe('applied')
  }
  await flood(0)
  await group.restart(1)
  await group.advance(200)
  await flood(1)
  await compact(group)
  expect([0, 1, 2].map((at) => historyOf(group, at, 'runaway'))).toEqual([0, 0, 0])

  const { store } = group.host(2).member
  group.host(2).isCutOff = true
  await flood(1)
  group.host(2).isCutOff = false
  await group.advance(200)
  expect(group.host(2).member.store).not.toBe(store)
  await flood(2)
  await compact(group)
  expect([0, 1, 2].map((at) => historyOf(group, at, 'runaway'))).toEqual([0, 0, 0])
  await flood(2)
})

test('new keys need no history, deletions always pass, and a compaction frees the space', async () => {
  const group = await MemberGroup.start(1)
  await addTenant(group, 't', { maxHistoryBytes: 1 })
  expect(await putAll(group, 0, ['t/1', 't/2', 't/3'])).toEqual(new Set(['applied']))
  for (const key of ['t/1', 't/2']) expect(await remove(group, key)).toBe('applied')
  const encoded = rpc.PutRequest.encode({ key: Buffer.from('t/new') })
  expect(
    await group.outcome<ProposalOutcome>((done) =>
      group.host(0).member.propose('put', encoded, done),
    ),
  ).toMatchObject({
    message: expect.stringContaining('limit of 1 bytes of history; a compaction frees the space'),
  })
  // The compaction keeps the last tombstone, and the value is larger than the limit.
  await compact(group)
  expect(await group.put(0, 't/3')).toBe('applied')
})

test('usage is exact if a bulk deletion and a compaction interrupt the initial count', async () => {
  const { store } = await openFixture()
  const prefixes = ['a', 'b', 'bb', 'c', 'd', 'e']
  const fill = store.begin()
  for (const prefix of prefixes) {
    const count = prefix === 'b' ? 12_000 : 500
    for (let at = 0; at < 2 * count; at++)
      fill.put(Buffer.from(`${prefix}${at % count}`), new Uint8Array(at % 7), NO_LEASE)
  }
  fill.end()
  const tasks: (() => void)[] = []
  const options = {
    clock: { monotonicMs: () => 0 },
    scheduler: { soon: (work: () => void) => tasks.push(work) },
    current: { state: { store } },
  } as unknown as TenantsOptions
  const ends: Readonly<Record<string, string>> = { b: 'c', bb: 'bc', d: 'e' }
  const all = Object.keys(ends).map((prefix) => ({ name: prefix, prefix, limits: {} }))
  const tenants = new Tenants(options, all)
  const deleteRange = (key: string, end: string): void => {
    const transaction = store.begin()
    transaction.deleteRange(key, end)
    const { events } = transaction.end()
    expect(events.parts).toBeDefined()
    tenants.changed('deleteRange', events)
  }
  const expectExact = (): void => {
    for (const { tenant, bytes, historyBytes } of tenants.figures) {
      const counted = store.liveBytes.within(tenant.prefix, `${ends[tenant.name]}`, 1e9)
      expect(counted).toMatchObject({ bytes, historyBytes })
      expect(historyBytes).toBeGreaterThan(0)
    }
  }
  tasks.shift()?.()
  const before = store.currentRevision
  deleteRange('b5', 'd2')
  store.compact(before)
  while (store.compactSome(1000) !== 'done') await new Promise((resolve) => setImmediate(resolve))
  while (tasks.length > 0) tasks.shift()?.()
  expectExact()
  deleteRange('a', 'f')
  expectExact()
})
