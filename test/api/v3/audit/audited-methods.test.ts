// Goal: the audit log records the caller, keys and outcome, and never a value. Method: audited
// calls to an in-memory member, at every audit level.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { auditedMethods } from '../../../../src/api/v3/audit/audited-methods.js'
import { leaseId } from '../../../../src/base/ids.js'
import { MemoryChannel } from '../../../../src/net/grpc/memory-channel.js'
import type { AuditEntry, AuditLevel } from '../../../../src/ports/audit.js'
import { auditLine } from '../../../../src/server/auth/audit-log.js'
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
const PUT = called('KV/Put', rpc.PutRequest, rpc.PutResponse)
const RANGE = called('KV/Range', rpc.RangeRequest, rpc.RangeResponse)
const TXN = called('KV/Txn', rpc.TxnRequest, rpc.TxnResponse)
const LOGIN = called('Auth/Authenticate', rpc.AuthenticateRequest, rpc.AuthenticateResponse)
const WATCH = called('Watch/Watch', rpc.WatchRequest, rpc.WatchResponse)

function audited(level: AuditLevel, isBlocked = false, table = local.methods) {
  const entries: AuditEntry[] = []
  const methods = auditedMethods(table, {
    level,
    nowMs: () => 0,
    isBlocked: () => isBlocked,
    access: { authenticate: () => ({ username: 'ann', authRevision: 1 }) },
    write: (entry, respond) => {
      entries.push(entry)
      respond?.()
    },
    checkWatchPermission: (_call, _request, done) =>
      done({ status: 7, message: 'etcdserver: permission denied' }),
  })
  const options = { remoteAddress: '10.0.0.1:5', peerCertificate: { commonName: 'host-1' } }
  return { entries, channel: new MemoryChannel({ methods }), options }
}

test('a change is recorded with its keys and without its values', async () => {
  const { entries, channel, options } = audited('write')
  await channel.unary(PUT, { key: bytes('a'), value: bytes('secret') }, options)
  const requestPut = rpc.PutRequest.create({ key: bytes('b'), value: bytes('secret') })
  const requestRange = rpc.RangeRequest.create({ key: bytes('c'), rangeEnd: bytes('d') })
  const txn = {
    success: [{ requestPut }, { requestRange }].map((one) => rpc.RequestOp.create(one)),
  }
  await channel.unary(TXN, txn, options)
  await channel.unary(RANGE, { key: bytes('a') }, options)
  const common = {
    about: [],
    user: 'ann',
    certificate: 'host-1',
    address: '10.0.0.1:5',
    durationMs: 0,
  }
  expect(entries).toEqual([
    { ...common, method: 'KV/Put', keys: [{ key: 'a' }], outcome: 'OK', error: '', revision: 2 },
    {
      ...common,
      method: 'KV/Txn',
      outcome: 'OK',
      error: '',
      revision: 3,
      keys: [{ key: 'b' }, { key: 'c', range_end: 'd' }],
    },
  ])
  expect(JSON.stringify(entries)).not.toContain('secret')
})

test('an entry names the subject of a lock or auth call', async () => {
  const { entries, channel, options } = audited('write')
  const name = bytes('lock')
  await channel.unary(
    { path: '/v3lockpb.Lock/Lock', request: LockRequest, response: LockResponse },
    { name },
    options,
  )
  const grant = called(
    'Auth/RoleGrantPermission',
    rpc.AuthRoleGrantPermissionRequest,
    rpc.AuthRoleGrantPermissionResponse,
  )
  const perm = { permType: 'READ', key: bytes('a'), rangeEnd: bytes('b') } as const
  await expect(channel.unary(grant, { name: 'r', perm }, options)).rejects.toThrow()
  const add = called('Auth/UserAdd', rpc.AuthUserAddRequest, rpc.AuthUserAddResponse)
  await channel.unary(add, { name: 'bob', password: 'secret' }, options)
  const revoke = called('Lease/LeaseRevoke', rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse)
  await expect(channel.unary(revoke, { ID: leaseId(31n) }, options)).rejects.toThrow()
  expect(entries.map(({ method, keys, about }) => [method, keys, about])).toEqual([
    ['Lock/Lock', [{ key: 'lock' }], []],
    ['Auth/RoleGrantPermission', [{ key: 'a', range_end: 'b' }], ['r']],
    ['Auth/UserAdd', [], ['bob']],
    ['Lease/LeaseRevoke', [], ['1f']],
  ])
  expect(JSON.stringify(entries)).not.toContain('secret')
})

test('denied calls and logins are recorded at level denied', async () => {
  const { entries, channel, options } = audited('denied')
  await channel.unary(RANGE, { key: bytes('a') }, options)
  await local.channel.unary(
    called('Auth/UserAdd', rpc.AuthUserAddRequest, rpc.AuthUserAddResponse),
    {
      name: 'root',
      password: 'p',
    },
  )
  const grant = called(
    'Auth/UserGrantRole',
    rpc.AuthUserGrantRoleRequest,
    rpc.AuthUserGrantRoleResponse,
  )
  await local.channel.unary(grant, { user: 'root', role: 'root' })
  await local.channel.unary(
    called('Auth/AuthEnable', rpc.AuthEnableRequest, rpc.AuthEnableResponse),
    {},
  )
  await expect(channel.unary(LOGIN, { name: 'eve', password: 'guess' }, options)).rejects.toThrow()
  await expect(channel.unary(RANGE, { key: bytes('a') }, options)).rejects.toThrow()
  await expect(channel.unary(LOGIN, { name: 'e'.repeat(999) }, options)).rejects.toThrow()
  const stream = channel.stream(WATCH, options)
  const createRequest = rpc.WatchCreateRequest.create({ key: bytes('w') })
  await stream.send({ createRequest })
  stream.cancel()
  expect(entries.map(({ method, user, outcome }) => [method, user, outcome])).toEqual([
    ['Auth/Authenticate', 'eve', 'InvalidArgument'],
    ['KV/Range', 'ann', 'PermissionDenied'],
    ['Auth/Authenticate', 'e'.repeat(128), 'InvalidArgument'],
    ['Watch/Watch', 'ann', 'PermissionDenied'],
  ])
  expect(JSON.stringify(entries)).not.toContain('guess')
})

test('in blocking mode, calls fail while the audit log cannot be written', async () => {
  const { channel, options } = audited('all', true)
  await expect(channel.unary(PUT, { key: bytes('a') }, options)).rejects.toThrow(
    'etcdserver: audit log cannot be written',
  )
  await expect(channel.stream(WATCH, options).responses.next()).rejects.toThrow(
    'etcdserver: audit log cannot be written',
  )
  expect(local.member.currentRevision).toBe(1)
})

test('control characters in names are escaped, so that an entry is one line of JSON', () => {
  const name = 'a"\n\u001b[2J\u009b\u202e\udcff'
  const line = auditLine(
    {
      method: 'KV/Put',
      user: name,
      certificate: '',
      address: '',
      keys: [{ key: name }],
      about: [name],
      outcome: 'OK',
      error: '',
      revision: 2,
      durationMs: 1.23456,
    },
    new Date(0),
  )
  expect(line).toMatch(/^[ -~]*\n$/)
  expect(JSON.parse(line)).toEqual({
    ts: '1970-01-01T00:00:00.000Z',
    method: 'KV/Put',
    outcome: 'OK',
    user: name,
    address: '',
    keys: [{ key: name }],
    about: [name],
    revision: 2,
    duration_ms: 1.235,
  })
})

test('a method of any service is recorded, as a write unless it is listed as a read', async () => {
  const table = local.methods.map((one) => ({
    ...one,
    path: one.path.replace(/.*\//, '/a.b.New/'),
  }))
  const { entries, channel } = audited(
    'write',
    false,
    table.filter(({ path }) => path.endsWith('/Range')),
  )
  await channel.unary({ ...RANGE, path: '/a.b.New/Range' }, { key: bytes('a') })
  expect(entries).toMatchObject([{ method: 'New/Range', keys: [{ key: 'a' }] }])
})
