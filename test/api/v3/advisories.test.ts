// Goal: the attacks in etcd's published advisories fail here. Method: one test for each advisory
// about permissions, on an in-memory member. docs/reference/advisories.md lists all of them and
// their tests.
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { CalledMethod } from '../../../src/net/grpc/memory-channel.js'
import * as rpc from '../../../src/wire/rpc.js'
import { until } from '../../suites/interop/support/until.js'
import { called, type LocalMember, startLocalMember } from './local-member.js'

let local: LocalMember
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

const DENIED = 'etcdserver: permission denied'
const NO_USER = 'etcdserver: user name is empty'
const PUT = called('KV/Put', rpc.PutRequest, rpc.PutResponse)
const RANGE = called('KV/Range', rpc.RangeRequest, rpc.RangeResponse)
const TXN = called('KV/Txn', rpc.TxnRequest, rpc.TxnResponse)
const GRANT = called('Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse)
const WATCH = called('Watch/Watch', rpc.WatchRequest, rpc.WatchResponse)

/** Returns the response, or the error message. */
async function ask<Request, Response>(
  method: CalledMethod<Request, Response>,
  request: Request,
  user?: string,
): Promise<Response | string> {
  try {
    return await local.channel.unary(
      method,
      request,
      user === undefined ? {} : { metadata: { user } },
    )
  } catch (error) {
    return (error as Error).message
  }
}

/** `ann` may read `a` and write `w`; lease 8 has a key that she may not access. */
beforeEach(async () => {
  local = await startLocalMember()
  await until('the member leads', () => local.member.isLeader)
  for (const name of ['root', 'ann'])
    await ask(called('Auth/UserAdd', rpc.AuthUserAddRequest, rpc.AuthUserAddResponse), {
      name,
      password: 'p',
    })
  await ask(called('Auth/RoleAdd', rpc.AuthRoleAddRequest, rpc.AuthRoleAddResponse), { name: 'r' })
  const give = called(
    'Auth/RoleGrantPermission',
    rpc.AuthRoleGrantPermissionRequest,
    rpc.AuthRoleGrantPermissionResponse,
  )
  for (const [permType, key] of [
    ['READ', 'a'],
    ['WRITE', 'w'],
  ] as const)
    await ask(give, { name: 'r', perm: { permType, key: bytes(key), rangeEnd: bytes('') } })
  const grant = called(
    'Auth/UserGrantRole',
    rpc.AuthUserGrantRoleRequest,
    rpc.AuthUserGrantRoleResponse,
  )
  await ask(grant, { user: 'root', role: 'root' })
  await ask(grant, { user: 'ann', role: 'r' })
  await ask(GRANT, { ID: 8n as never, TTL: 600 })
  for (const key of ['a', 'b', 'w']) await ask(PUT, { key: bytes(key), value: bytes('old') })
  await ask(PUT, { key: bytes('b'), value: bytes('leased'), lease: 8n as never })
  await ask(called('Auth/AuthEnable', rpc.AuthEnableRequest, rpc.AuthEnableResponse), {})
})
afterEach(() => local.stop())

const inTxn = (put: Parameters<typeof rpc.PutRequest.create>[0]): rpc.TxnRequestInit => ({
  success: [rpc.RequestOp.create({ requestPut: rpc.PutRequest.create(put) })],
})

test('CVE-2026-44283: a put in a transaction needs permission for prevKv and for its lease', async () => {
  const put = { key: bytes('w'), value: bytes('new') }
  expect(await ask(TXN, inTxn({ ...put, prevKv: true }), 'ann')).toBe(DENIED)
  expect(await ask(TXN, inTxn({ ...put, lease: 8n as never }), 'ann')).toBe(DENIED)
  expect(await ask(TXN, inTxn(put), 'ann')).toMatchObject({ succeeded: true })
})

test("GHSA-rfx7-8w68-q57q: a nested transaction is checked against the caller's permissions", async () => {
  const requestRange = rpc.RangeRequest.create({ key: bytes('b') })
  const inner = rpc.TxnRequest.create({ success: [rpc.RequestOp.create({ requestRange })] })
  const nested = { success: [rpc.RequestOp.create({ requestTxn: inner })] }
  expect(await ask(TXN, nested, 'ann')).toBe(DENIED)
  const deeper = { failure: [rpc.RequestOp.create({ requestTxn: rpc.TxnRequest.create(nested) })] }
  expect(await ask(TXN, deeper, 'ann')).toBe(DENIED)
})

test('GHSA-xg4h-6gfc-h4m8: permission for one key does not allow a range or watch that starts there', async () => {
  for (const end of ['\0', 'b', 'c']) {
    const range = { key: bytes('a'), rangeEnd: bytes(end) }
    expect(await ask(RANGE, range, 'ann'), end).toBe(DENIED)
    const stream = local.channel.stream(WATCH, { metadata: { user: 'ann' } })
    await stream.send({ createRequest: rpc.WatchCreateRequest.create(range) })
    const { value } = await stream.responses.next()
    expect(value, end).toMatchObject({
      canceled: true,
      cancelReason: expect.stringMatching(DENIED),
    })
    stream.cancel()
  }
})

test('GHSA-q8m4-xhhv-38mg: member, alarm and lease calls require authentication', async () => {
  const answers = [
    await ask(called('Cluster/MemberList', rpc.MemberListRequest, rpc.MemberListResponse), {}),
    await ask(called('Maintenance/Alarm', rpc.AlarmRequest, rpc.AlarmResponse), {}),
    await ask(called('Maintenance/Status', rpc.StatusRequest, rpc.StatusResponse), {}),
    await ask(GRANT, { TTL: 60 }),
    await ask(called('Lease/LeaseRevoke', rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse), {
      ID: 8n as never,
    }),
    await ask(called('Lease/LeaseLeases', rpc.LeaseLeasesRequest, rpc.LeaseLeasesResponse), {}),
  ]
  expect(answers).toEqual(answers.map(() => NO_USER))
})

test('CVE-2023-32082: listing the keys of a lease requires permission to read them', async () => {
  const method = called(
    'Lease/LeaseTimeToLive',
    rpc.LeaseTimeToLiveRequest,
    rpc.LeaseTimeToLiveResponse,
  )
  expect(await ask(method, { ID: 8n as never, keys: true }, 'ann')).toBe(DENIED)
  expect(await ask(method, { ID: 8n as never }, 'ann')).toMatchObject({ keys: [] })
})

test('CVE-2021-28235: the server log contains no password', async () => {
  const login = called('Auth/Authenticate', rpc.AuthenticateRequest, rpc.AuthenticateResponse)
  await ask(login, { name: 'ann', password: 'a-secret' })
  await ask(login, { name: 'ann', password: 'p' })
  expect(JSON.stringify(local.log.lines)).not.toContain('a-secret')
  expect(local.member.auth.user('ann')?.passwordHash).toMatch(/^\$2/)
})
