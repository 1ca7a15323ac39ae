// Goal: each limit of a tenant holds at exactly its number, also across a restart and a snapshot. Method: whole members in
// memory, with a clock that the test moves.
import { expect, test } from 'vitest'
import { leaseId } from '../../../src/base/ids.js'
import { type Tenant, tenantChange, tenantRole } from '../../../src/core/auth/tenant-role.js'
import type { ProposalOutcome } from '../../../src/member/raft/pending-proposals.js'
import * as rpc from '../../../src/wire/rpc.js'
import { MemberGroup, wordOf } from '../member-group.js'
import { TestClient } from '../watch/test-client.js'

/** Creates tenant `t`, whose keys begin with `t`. */
async function addTenant(group: MemberGroup, limits: Tenant['limits']): Promise<MemberGroup> {
  const name = tenantRole('t')
  const { grant: perm } = tenantChange({ name: 't', prefix: 't', limits }, [])
  await group.propose(0, 'authRoleAdd', rpc.AuthRoleAddRequest.encode({ name }))
  const request = rpc.AuthRoleGrantPermissionRequest.encode({ name, perm })
  await group.propose(0, 'authRoleGrantPermission', request)
  return group
}

const limitedTo = async (limits: Tenant['limits']) => addTenant(await MemberGroup.start(1), limits)
const figuresOf = (group: MemberGroup, at = 0) => group.host(at).member.tenants[0]
const putOf = (key: string, bytes = 0) =>
  rpc.PutRequest.encode({ key: Buffer.from(key), value: new Uint8Array(bytes) })
const deletionOf = (key: string, end = '') =>
  rpc.DeleteRangeRequest.encode({ key: Buffer.from(key), rangeEnd: Buffer.from(end) })

/** Proposes all requests in one event-loop iteration. */
async function together(
  group: MemberGroup,
  ...requests: readonly ['put' | 'deleteRange', Uint8Array][]
) {
  const words = requests.map(() => 'waiting')
  for (const [at, [operation, encoded]] of requests.entries()) {
    group.host(0).member.propose(operation, encoded, (outcome) => {
      words[at] = wordOf(outcome) === 'TENANT_LIMIT' ? 'refused' : wordOf(outcome)
    })
  }
  await group.settle()
  return words.join(' ')
}

test('the byte limit is exact, and pending deletions free nothing yet', async () => {
  const group = await limitedTo({ maxBytes: 200 })
  // A row is charged its key, its value and 50 bytes.
  const outcome = await group.outcome<ProposalOutcome>((done) =>
    group.host(0).member.propose('put', putOf('t1', 149), done),
  )
  expect(outcome).toMatchObject({
    message: expect.stringContaining('tenant t has reached its limit of 200 bytes'),
  })
  expect(await together(group, ['put', putOf('t1', 148)], ['put', putOf('t2')])).toBe(
    'applied refused',
  )
  expect(await together(group, ['deleteRange', deletionOf('t1')], ['put', putOf('t2')])).toBe(
    'applied refused',
  )
  expect(await together(group, ['put', putOf('t2', 148)])).toBe('applied')
  expect(figuresOf(group)).toMatchObject({ bytes: 161, keys: 1, refusals: 3 })
})

test('the key limit is exact, and an existing key may be overwritten', async () => {
  const group = await limitedTo({ maxKeys: 2 })
  const puts = (...keys: string[]) =>
    together(group, ...keys.map((key): ['put', Uint8Array] => ['put', putOf(key)]))
  expect(await puts('t1', 't2', 't3', 'other')).toBe('applied applied refused applied')
  expect(await puts('t1', 't3')).toBe('applied refused')
  expect(await together(group, ['deleteRange', deletionOf('t1')], ['put', putOf('t3')])).toBe(
    'applied refused',
  )
  expect(await puts('t3')).toBe('applied')
})

test('a tenant that is beyond its limits may still shrink', async () => {
  const group = await MemberGroup.start(1)
  await together(group, ['put', putOf('t1', 300)], ['put', putOf('t2', 300)])
  await addTenant(group, { maxBytes: 100, maxKeys: 1 })
  const keeping = rpc.PutRequest.encode({ key: Buffer.from('t2'), ignoreValue: true })
  const outcomes = await together(
    group,
    ['put', putOf('t1')],
    ['put', keeping],
    ['put', putOf('t2', 400)],
  )
  expect(outcomes).toBe('applied applied refused')
})

test('the write limit counts a range deletion once, ignores lease expiry, and refills over time', async () => {
  const group = await MemberGroup.start(1)
  const lease = leaseId(1n)
  await group.propose(0, 'leaseGrant', rpc.LeaseGrantRequest.encode({ ID: lease, TTL: 60 }))
  for (const key of ['t1', 't2', 't3']) await group.put(0, key, key === 't3' ? { lease } : {})
  await addTenant(group, { writesPerSecond: 2 })
  await group.advance(5000)
  await group.propose(0, 'leaseRevoke', rpc.LeaseRevokeRequest.encode({ ID: lease }))
  expect(await together(group, ['deleteRange', deletionOf('t', 'u')])).toBe('applied')
  const twoPuts = () => together(group, ['put', putOf('t1')], ['put', putOf('t2')])
  expect(await twoPuts()).toBe('applied refused')
  expect(await together(group, ['deleteRange', deletionOf('t1')])).toBe('refused')
  await group.advance(500)
  expect(await twoPuts()).toBe('applied refused')
  await group.advance(1000)
  expect(await twoPuts()).toBe('applied applied')
})

test('usage is recounted after a restart and a snapshot, and watches stay counted', async () => {
  const group = await MemberGroup.start(3, { settings: { catchUpEntries: 1 } })
  await addTenant(group, { maxWatches: 1 })
  const client = new TestClient(group.host(2).member.hub)
  for (const key of ['t1', 't2']) client.create({ key })
  expect(client.take().map(({ cancelReason }) => cancelReason)).toEqual([
    '',
    expect.stringMatching(/^rpc error: code = ResourceExhausted desc = .* 1 watches at a member/),
  ])
  group.host(2).isCutOff = true
  for (const key of ['t1', 't2', 't3', 't1', 'u']) await group.put(0, key)
  group.host(2).isCutOff = false
  await group.advance(200)
  await group.restart(1)
  const used = { bytes: 3 * 13, keys: 3 }
  expect([0, 1, 2].map((at) => figuresOf(group, at))).toMatchObject([
    used,
    used,
    { ...used, watches: 1 },
  ])
})
