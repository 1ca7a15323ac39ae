// Goal: tenant limits hold for any kind of request, and usage equals the size of the tenant's keys.
// Method: an in-memory member, with tenants created as by `etcdctl tenant`.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { bytesFromText } from '../../../src/base/bytes/byte-text.js'
import { leaseId } from '../../../src/base/ids.js'
import { prefixEnd } from '../../../src/base/prefix-end.js'
import { type Tenant, tenantChange, tenantRole } from '../../../src/core/auth/tenant-role.js'
import type { TenantMetrics } from '../../../src/member/tenants/tenants.js'
import * as rpc from '../../../src/wire/rpc.js'
import {
  called,
  type LocalMember,
  startLocalMember,
  worksUntil,
} from '../../api/v3/local-member.js'

const put = called('KV/Put', rpc.PutRequest, rpc.PutResponse)
const txn = called('KV/Txn', rpc.TxnRequest, rpc.TxnResponse)
const deleteRange = called('KV/DeleteRange', rpc.DeleteRangeRequest, rpc.DeleteRangeResponse)
const grant = called('Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse)
const revoke = called('Lease/LeaseRevoke', rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse)
const roleAdd = called('Auth/RoleAdd', rpc.AuthRoleAddRequest, rpc.AuthRoleAddResponse)
const roleDelete = called('Auth/RoleDelete', rpc.AuthRoleDeleteRequest, rpc.AuthRoleDeleteResponse)
const rolePermit = called(
  'Auth/RoleGrantPermission',
  rpc.AuthRoleGrantPermissionRequest,
  rpc.AuthRoleGrantPermissionResponse,
)
const roleForbid = called(
  'Auth/RoleRevokePermission',
  rpc.AuthRoleRevokePermissionRequest,
  rpc.AuthRoleRevokePermissionResponse,
)

let local: LocalMember
beforeEach(async () => {
  local = await startLocalMember()
  await worksUntil('the member leads', () => local.member.isLeader)
})
afterEach(() => local.stop())

const bytes = bytesFromText
const NONE = new Uint8Array(0)

async function setTenant(name: string, prefix: string, limits: Tenant['limits']): Promise<void> {
  const role = tenantRole(name)
  const held = local.member.auth.permissionsOf(role)
  if (held === undefined) await local.channel.unary(roleAdd, { name: role })
  const { grant: perm, revoke: old } = tenantChange({ name, prefix, limits }, held ?? [])
  await local.channel.unary(rolePermit, { name: role, perm })
  for (const key of old) await local.channel.unary(roleForbid, { role, key, rangeEnd: NONE })
}

const putting = (key: string, size: number, more: Partial<rpc.PutRequest> = {}) =>
  rpc.PutRequest.create({ key: bytes(key), value: new Uint8Array(size), ...more })
const write = (key: string, size = 10, more: Partial<rpc.PutRequest> = {}) =>
  local.channel.unary(put, putting(key, size, more))
const remove = (key: string) =>
  local.channel.unary(
    deleteRange,
    rpc.DeleteRangeRequest.create({ key: bytes(key), rangeEnd: prefixEnd(bytes(key)) }),
  )

function figures(name: string): TenantMetrics {
  const found = local.member.tenants.find(({ tenant }) => tenant.name === name)
  if (found === undefined) throw new Error(`no tenant ${name}`)
  return found
}
/** The size of the keys with a prefix, recomputed. */
const counted = (prefix: string) =>
  local.member.store.liveBytes.within(prefix, `${prefix.slice(0, -1)}0`, 1e9)

const refused = (name: string, limit: string) =>
  expect.objectContaining({
    status: 8,
    message: expect.stringContaining(
      `etcdserver: tenant ${name} has reached its limit of ${limit}`,
    ),
  })

test('the byte limit credits the replaced value, and ignores keys of other prefixes', async () => {
  await write('/a/old', 500)
  await setTenant('a', '/a/', { maxBytes: 2000 })
  await worksUntil('what was there is counted', () => figures('a').bytes === counted('/a/').bytes)
  await write('/a/big', 1200)
  await expect(write('/a/more', 400)).rejects.toEqual(refused('a', '2000 bytes'))
  await write('/a/big', 1200)
  await write('/b/any', 4000)
  await expect(write('/a/big', 1700)).rejects.toEqual(refused('a', '2000 bytes'))
  await remove('/a/old')
  await write('/a/big', 1700)
  expect(figures('a')).toMatchObject({ bytes: counted('/a/').bytes, keys: 1, refusals: 2 })
})

test('a transaction is rejected if either branch would exceed a limit', async () => {
  await setTenant('t', '/t/', { maxBytes: 1000, maxKeys: 3 })
  const some = (...sizes: number[]) =>
    sizes.map((size, at) => ({ requestPut: putting(`/t/${at}`, size) }) as rpc.RequestOp)
  const nested = (success: rpc.RequestOp[]) =>
    ({ requestTxn: rpc.TxnRequest.create({ success }) }) as rpc.RequestOp
  const run = (success: rpc.RequestOp[], failure: rpc.RequestOp[] = []) =>
    local.channel.unary(txn, rpc.TxnRequest.create({ success, failure }))
  await expect(run(some(400, 400, 400))).rejects.toEqual(refused('t', '1000 bytes'))
  await expect(run([nested(some(400, 400, 400))])).rejects.toEqual(refused('t', '1000 bytes'))
  await expect(run([], some(1, 1, 1, 1))).rejects.toEqual(refused('t', '3 keys'))
  expect(figures('t')).toMatchObject({ bytes: 0, keys: 0 })
  await run([nested(some(300, 300))])
  // Space that a transaction frees is available within it.
  const gone = { key: bytes('/t/0'), rangeEnd: bytes('/t/2'), prevKv: false }
  const moved = { requestPut: putting('/t/7', 800) } as rpc.RequestOp
  await expect(run([moved])).rejects.toEqual(refused('t', '1000 bytes'))
  await run([{ requestDeleteRange: gone } as rpc.RequestOp, moved])
  expect(figures('t')).toMatchObject({ bytes: counted('/t/').bytes, keys: 1 })
})

test('concurrent requests cannot exceed a limit together', async () => {
  await setTenant('m', '/m/', { maxKeys: 10 })
  const all = await Promise.allSettled(Array.from({ length: 50 }, (_, at) => write(`/m/${at}`)))
  expect(all.filter(({ status }) => status === 'fulfilled')).toHaveLength(10)
  expect(figures('m').keys).toBe(10)
})

test('leased keys count until their lease is revoked', async () => {
  await setTenant('l', '/l/', { maxKeys: 2 })
  const granted = await local.channel.unary(grant, { TTL: 600, ID: leaseId(7n) })
  const lease = granted.ID
  for (const key of ['/l/1', '/l/2']) await write(key, 10, { lease })
  await expect(write('/l/3')).rejects.toEqual(refused('l', '2 keys'))
  await local.channel.unary(revoke, granted)
  await write('/l/3')
  expect(figures('l')).toMatchObject({ bytes: counted('/l/').bytes, keys: 1 })
})

test('the write rate limit refills over time', async () => {
  await setTenant('w', '/w/', { writesPerSecond: 5 })
  for (let at = 0; at < 5; at++) await write(`/w/${at}`)
  await expect(write('/w/5')).rejects.toEqual(refused('w', '5 writes per second'))
  await expect(remove('/w/')).rejects.toEqual(refused('w', '5 writes per second'))
  local.advance(400)
  await remove('/w/')
  await write('/w/5')
  await expect(write('/w/6')).rejects.toEqual(refused('w', '5 writes per second'))
})

test('a key of a nested tenant counts toward both tenants', async () => {
  await setTenant('outer', '/o/', { maxKeys: 3 })
  await setTenant('inner', '/o/i/', { maxKeys: 2 })
  for (const key of ['/o/1', '/o/i/1', '/o/i/2']) await write(key)
  await expect(write('/o/i/3')).rejects.toEqual(refused('inner', '2 keys'))
  await expect(write('/o/2')).rejects.toEqual(refused('outer', '3 keys'))
  expect([figures('outer').keys, figures('inner').keys]).toEqual([3, 2])
})

test('a limit stays enforced while it is changed under load', async () => {
  await setTenant('c', '/c/', { maxKeys: 20 })
  const results = Array.from({ length: 60 }, (_, at) =>
    write(`/c/${at}`).then(
      () => 1,
      () => 0,
    ),
  )
  await setTenant('c', '/c/', { maxKeys: 30 })
  for (let at = 60; at < 120; at++)
    results.push(
      write(`/c/${at}`).then(
        () => 1,
        () => 0,
      ),
    )
  const taken = (await Promise.all(results)).reduce<number>((sum, one) => sum + one, 0)
  expect([taken, figures('c').keys]).toEqual([30, 30])
  expect(figures('c').bytes).toBe(counted('/c/').bytes)
  await local.channel.unary(roleDelete, { role: tenantRole('c') })
  await write('/c/free')
})

test('watches are counted while they are open', async () => {
  await setTenant('v', '/v/', { maxWatches: 2 })
  const sink = { sendEncoded: () => true, queuedBytes: 0, onDrain: () => undefined }
  const answers: Uint8Array[] = []
  const open = () =>
    local.member.hub.open({
      sink: { ...sink, sendEncoded: ([part]) => answers.push(part as Uint8Array) > 0 },
    })
  const watch = (key: string, rangeEnd: Uint8Array = NONE) =>
    rpc.WatchRequest.create({
      createRequest: rpc.WatchCreateRequest.create({ key: bytes(key), rangeEnd }),
    })
  const last = () => rpc.WatchResponse.decode(answers.at(-1) ?? NONE)
  const [one, other] = [open(), open()]
  one.onRequest(watch('/v/', prefixEnd(bytes('/v/'))))
  other.onRequest(watch('/v/1'))
  other.onRequest(watch('/', prefixEnd(bytes('/'))))
  expect(last()).toMatchObject({ created: true, canceled: false })
  other.onRequest(watch('/v/2'))
  expect(last()).toMatchObject({
    canceled: true,
    cancelReason:
      'rpc error: code = ResourceExhausted desc = ' +
      'etcdserver: tenant v has reached its limit of 2 watches at a member',
  })
  one.close()
  other.onRequest(watch('/v/2'))
  expect(last()).toMatchObject({ created: true, canceled: false })
  expect(figures('v').watches).toBe(2)
  // A changed limit counts the existing watches.
  await setTenant('v', '/v/', { maxWatches: 1 })
  expect(figures('v').watches).toBe(2)
  other.close()
  expect(figures('v').watches).toBe(0)
})

test('a removed tenant is no longer counted or limited', async () => {
  await setTenant('a', '/a/', { maxBytes: 2000 })
  await local.channel.unary(roleDelete, { role: tenantRole('a') })
  expect(local.member.tenants).toEqual([])
  await write('/a/more', 4000)
})

test('a full tenant may overwrite a key, also many times at once', async () => {
  await write('/f/key', 500)
  await setTenant('f', '/f/', { maxBytes: counted('/f/').bytes, maxKeys: 1 })
  await worksUntil('the key is counted', () => figures('f').bytes > 0)
  await Promise.all(Array.from({ length: 20 }, () => write('/f/key', 500)))
  await expect(write('/f/key', 501)).rejects.toMatchObject({ status: 8 })
})
