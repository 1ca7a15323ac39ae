// Goal: the Auth service manages users and roles, and unauthorized callers get no access to keys,
// leases or the cluster. Method: calls to an in-memory member with the user name in metadata; the
// error texts are those of etcd 3.5.
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import * as rpc from '../../../../src/wire/rpc.js'
import { LockRequest, LockResponse } from '../../../../src/wire/v3lockpb.js'
import { until } from '../../../suites/interop/support/until.js'
import { called, type LocalMember, startLocalMember } from '../local-member.js'

let local: LocalMember
beforeEach(async () => {
  local = await startLocalMember()
  await until('the member leads', () => local.member.isLeader)
})
afterEach(() => local.stop())

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const DENIED = 'etcdserver: permission denied'

/** Returns the response without its header, or the error message. */
async function ask(name: string, request: object = {}, user?: string): Promise<unknown> {
  const [service = '', method = ''] = name.split('/')
  const stem = service === 'Auth' ? `Auth${method}`.replace('AuthAuth', 'Auth') : method
  const codecs = rpc as unknown as Record<string, never>
  const requestCodec = codecs[`${names[method] ?? stem}Request`]
  const responseCodec = codecs[`${names[method] ?? stem}Response`]
  if (requestCodec === undefined || responseCodec === undefined) throw new Error(`no ${name}`)
  try {
    const metadata = user === undefined ? {} : { user }
    const path = called<object, object>(name, requestCodec, responseCodec)
    const { header: _header, ...response } = (await local.channel.unary(path, request, {
      metadata,
    })) as { header: unknown }
    return response
  } catch (error) {
    return (error as Error).message
  }
}
const names: Readonly<Record<string, string>> = { Compact: 'Compaction' }

async function protect(): Promise<void> {
  for (const name of ['root', 'ann']) await ask('Auth/UserAdd', { name, password: 'p' })
  await ask('Auth/UserGrantRole', { user: 'root', role: 'root' })
  await ask('Auth/RoleAdd', { name: 'r' })
  const perm = { permType: 'READWRITE', key: bytes('a'), rangeEnd: bytes('c') }
  await ask('Auth/RoleGrantPermission', { name: 'r', perm })
  await ask('Auth/UserGrantRole', { user: 'ann', role: 'r' })
  expect(await ask('Auth/AuthEnable')).toEqual({})
}

describe('without authentication', () => {
  test.each([
    ['Auth/RoleAdd', { name: 'a\udcff' }, 'string field contains invalid UTF-8'],
    [
      'Auth/RoleGrantPermission',
      { name: 'r', perm: { permType: 'UNKNOWN', key: bytes('a') } },
      'invalid auth management',
    ],
    ['Cluster/MemberUpdate', { peerURLs: [] }, 'given member URLs are invalid'],
    ['Cluster/MemberUpdate', { peerURLs: ['a:1'] }, 'given member URLs are invalid'],
  ])('a %s that would harm members of etcd is not proposed', async (name, request, error) => {
    await ask('Auth/RoleAdd', { name: 'r' })
    const { lastIndex } = local.member
    expect(await ask(name, { ID: local.member.id, ...request })).toContain(error)
    expect(local.member.lastIndex).toBe(lastIndex)
  })

  test('anyone manages users and roles', async () => {
    expect(await ask('Auth/AuthEnable')).toBe('etcdserver: root user does not exist')
    expect(await ask('Auth/UserAdd')).toBe('etcdserver: user name is empty')
    expect(await ask('Auth/UserAdd', { name: 'ann', password: 'p' })).toEqual({})
    expect(await ask('Auth/UserAdd', { name: 'ann', password: 'p' })).toBe(
      'etcdserver: user name already exists',
    )
    expect(await ask('Auth/RoleAdd', { name: 'r' })).toEqual({})
    const perm = { permType: 'READ', key: bytes('a'), rangeEnd: bytes('') }
    expect(await ask('Auth/RoleGrantPermission', { name: 'r', perm })).toEqual({})
    expect(await ask('Auth/RoleGet', { role: 'r' })).toMatchObject({ perm: [{ key: bytes('a') }] })
    expect(await ask('Auth/UserGrantRole', { user: 'ann', role: 'r' })).toEqual({})
    expect(await ask('Auth/UserGet', { name: 'ann' })).toEqual({ roles: ['r'] })
    expect(await ask('Auth/UserList')).toEqual({ users: ['ann'] })
    expect(await ask('Auth/RoleList')).toEqual({ roles: ['r'] })
    expect(await ask('Auth/AuthStatus')).toEqual({ enabled: false, authRevision: 5 })
    expect(await ask('Auth/Authenticate', { name: 'ann', password: 'p' })).toBe(
      'etcdserver: authentication is not enabled',
    )
  })

  test('a password is stored as a bcrypt hash, and is limited to 72 bytes', async () => {
    await ask('Auth/UserAdd', { name: 'ann', password: 'secret' })
    expect(local.member.auth.user('ann')?.passwordHash).toMatch(/^\$2/)
    await ask('Auth/UserChangePassword', { name: 'ann', password: 'x'.repeat(73) })
    expect(await ask('Auth/UserAdd', { name: 'bob', password: 'x'.repeat(73) })).toBe(
      'bcrypt: password length exceeds 72 bytes',
    )
  })
})

describe('with authentication', () => {
  beforeEach(protect)

  test('users can access only their permitted keys', async () => {
    const put = (key: string, user?: string, more = {}) =>
      ask('KV/Put', { key: bytes(key), value: bytes('v'), ...more }, user)
    expect(await put('a')).toBe('etcdserver: user name is empty')
    expect(await put('a', 'ann')).toMatchObject({})
    expect(await put('c', 'ann')).toBe(DENIED)
    expect(await put('c', 'root')).toMatchObject({})
    const range = (key: string, rangeEnd: string, more = {}) =>
      ask('KV/Range', { key: bytes(key), rangeEnd: bytes(rangeEnd), ...more }, 'ann')
    expect(await range('a', 'c')).toMatchObject({ count: 1 })
    expect(await range('a', 'd')).toBe(DENIED)
    expect(await range('a', 'd', { serializable: true })).toBe(DENIED)
    expect(await ask('KV/DeleteRange', { key: bytes('a'), rangeEnd: bytes('\0') }, 'ann')).toBe(
      DENIED,
    )
  })

  test('a keys-only range with a limit requires permission for the whole range', async () => {
    for (const key of ['a', 'b', 'c']) await ask('KV/Put', { key: bytes(key) }, 'root')
    const page = (rangeEnd: string, user: string): Promise<unknown> =>
      ask(
        'KV/Range',
        { key: bytes('a'), limit: 2, keysOnly: true, rangeEnd: bytes(rangeEnd) },
        user,
      )
    const kvs = [{ key: bytes('a') }, { key: bytes('b') }]
    expect(await page('c', 'ann')).toMatchObject({ kvs, more: false, count: 2 })
    expect(await page('d', 'root')).toMatchObject({ kvs, more: true, count: 3 })
    expect(await page('d', 'ann')).toBe(DENIED)
  })

  test('permissions are checked in both branches of a transaction, at any depth', async () => {
    const read = { requestRange: rpc.RangeRequest.create({ key: bytes('x') }) }
    const write = { requestPut: rpc.PutRequest.create({ key: bytes('a'), value: bytes('1') }) }
    const nested = { requestTxn: rpc.TxnRequest.create({ failure: [read as never] }) }
    for (const branch of [{ success: [read] }, { failure: [read] }, { success: [write, nested] }])
      expect(await ask('KV/Txn', branch, 'ann')).toBe(DENIED)
    expect(await ask('KV/Txn', { success: [write] }, 'ann')).toMatchObject({ succeeded: true })
    const compare = [{ key: bytes('x'), target: 'VERSION', version: 0 }]
    expect(await ask('KV/Txn', { compare, success: [write] }, 'ann')).toBe(DENIED)
  })

  test('a watch is cancelled when its permission is revoked, and not earlier', async () => {
    const seen: string[] = []
    const path = called('Watch/Watch', rpc.WatchRequest, rpc.WatchResponse)
    const stream = local.channel.stream(path, { metadata: { user: 'ann' } })
    const read = (async () => {
      for await (const { created, canceled, cancelReason, events } of stream.responses)
        seen.push(canceled ? cancelReason : created ? 'created' : `${events.length}`)
    })()
    const watch = (key: string, rangeEnd = '') => {
      const range = { key: bytes(key), rangeEnd: bytes(rangeEnd) }
      return stream.send({ createRequest: rpc.WatchCreateRequest.create(range) })
    }
    const reason = `rpc error: code = PermissionDenied desc = ${DENIED}`
    await watch('x')
    await watch('a', 'c')
    await ask('KV/Put', { key: bytes('a') }, 'ann')
    await ask('Auth/UserAdd', { name: 'bob', password: 'p' }, 'root')
    await ask('Auth/UserRevokeRole', { name: 'ann', role: 'r' }, 'root')
    await ask('KV/Put', { key: bytes('a') }, 'root')
    await until('the watch has ended', () => seen.length === 4)
    expect(seen).toEqual([reason, 'created', '1', reason])
    stream.cancel()
    await read.catch(() => undefined)
  })

  test('a user cannot use or revoke a lease that has keys outside their permissions', async () => {
    await ask('Lease/LeaseGrant', { ID: 7n, TTL: 60 }, 'ann')
    expect(await ask('Lease/LeaseGrant', { ID: 8n, TTL: 60 })).toBe(
      'etcdserver: user name is empty',
    )
    const put = (key: string, user: string) => ask('KV/Put', { key: bytes(key), lease: 7n }, user)
    expect(await put('a', 'ann')).toMatchObject({})
    expect(await ask('Lease/LeaseTimeToLive', { ID: 7n, keys: true }, 'ann')).toMatchObject({
      keys: [bytes('a')],
    })
    expect(await put('x', 'root')).toMatchObject({})
    expect(await put('b', 'ann')).toBe(DENIED)
    expect(await ask('Lease/LeaseTimeToLive', { ID: 7n, keys: true }, 'ann')).toBe(DENIED)
    expect(await ask('Lease/LeaseTimeToLive', { ID: 7n }, 'ann')).toMatchObject({ ID: 7n })
    expect(await ask('Lease/LeaseLeases', {}, 'ann')).toBe(DENIED)
    expect(await ask('Lease/LeaseRevoke', { ID: 7n }, 'ann')).toBe(DENIED)
    expect(await ask('Lease/LeaseRevoke', { ID: 7n }, 'root')).toEqual({})
  })

  test.each([
    1, 5000,
  ])('LeaseTimeToLive checks a key that was attached after %d others', async (count) => {
    const keys = [...Array.from({ length: count }, () => 'a'), 'x']
    vi.spyOn(local.member, 'leaseTimeToLive').mockImplementation((_id, _withKeys, done) =>
      done({ kind: 'found', ttlSeconds: 9, grantedTtlSeconds: 60, keys }),
    )
    const request = { ID: 7n, keys: true }
    expect(await ask('Lease/LeaseTimeToLive', request, 'ann')).toBe(DENIED)
    expect(await ask('Lease/LeaseTimeToLive', request, 'root')).toMatchObject({
      keys: keys.map((key) => bytes(key)),
    })
  })

  test('an unauthorized write cannot raise the NOSPACE alarm', async () => {
    vi.spyOn(local.member, 'hasCapacityFor').mockReturnValue(false)
    const put = rpc.PutRequest.create({ key: bytes('x') })
    expect(await ask('KV/Put', put)).toBe('etcdserver: user name is empty')
    expect(await ask('KV/Txn', { success: [{ requestPut: put }] }, 'ann')).toBe(DENIED)
    expect(await ask('Maintenance/Alarm', { action: 'GET' }, 'ann')).toEqual({ alarms: [] })
    expect(await ask('KV/Put', put, 'root')).toBe('etcdserver: mvcc: database space exceeded')
    await until('the alarm is raised', () => local.member.alarms.isActive('NOSPACE'))
  })

  test('Lock authenticates by client certificate, except for gateway requests', async () => {
    const path = '/v3lockpb.Lock/Lock'
    const method = { path, request: LockRequest, response: LockResponse }
    const lock = (metadata: Record<string, string>) =>
      local.channel.unary(
        method,
        { name: bytes('x') },
        { metadata, peerCertificate: { commonName: 'root' } },
      )
    await expect(lock({ 'grpcgateway-accept': '*/*' })).rejects.toThrow('user name is empty')
    expect((await lock({})).key.length).toBeGreaterThan(0)
  })

  test('managing users, members and compaction requires the root role', async () => {
    expect(await ask('Auth/UserList')).toBe('etcdserver: user name is empty')
    expect(await ask('Auth/UserList', {}, 'ann')).toBe(DENIED)
    expect(await ask('Auth/UserAdd', { name: 'eve', password: 'p' }, 'ann')).toBe(DENIED)
    expect(await ask('Auth/UserGet', { name: 'ann' }, 'ann')).toEqual({ roles: ['r'] })
    expect(await ask('Auth/UserGet', { name: 'root' }, 'ann')).toBe(DENIED)
    expect(await ask('Auth/RoleGet', { role: 'r' }, 'ann')).toMatchObject({ perm: [{}] })
    expect(await ask('Auth/UserList', {}, 'root')).toEqual({ users: ['ann', 'root'] })
    expect(await ask('KV/Compact', { revision: 1 }, 'ann')).toBe(DENIED)
    expect(await ask('Cluster/MemberList')).toBe('etcdserver: user name is empty')
    expect(await ask('Cluster/MemberList', {}, 'ann')).toMatchObject({ members: [{}] })
    expect(await ask('Auth/AuthDisable', {}, 'ann')).toBe(DENIED)
    expect(await ask('Auth/AuthDisable', {}, 'root')).toEqual({})
    expect(await ask('KV/Range', { key: bytes('x') })).toMatchObject({ count: 0 })
  })
})
