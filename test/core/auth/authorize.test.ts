// Goal: authorization depends on the caller and their auth revision, as in etcd 3.5. Method: the
// same requests from root, a user with one key, an unknown user and an anonymous caller; then as
// Raft log entries, which members also propose.
import { beforeEach, expect, test } from 'vitest'
import { leaseId, requestId } from '../../../src/base/ids.js'
import {
  ANONYMOUS,
  authorize,
  authorizeEntry,
  type GuardedRequest,
  type GuardedState,
} from '../../../src/core/auth/authorize.js'
import { V3AuthState } from '../../../src/core/auth/v3-auth-state.js'
import { type Operation, openOperation, type V3Request } from '../../../src/wire/raft-envelope.js'
import * as rpc from '../../../src/wire/rpc.js'
import { KeyedLessor } from '../lease/keyed-lessor.js'

const key = new Uint8Array([97])
const rangeEnd = new Uint8Array()
const LEASE = leaseId(7n)

let state: GuardedState
let leased: readonly string[]
beforeEach(() => {
  const auth = new V3AuthState({ putAuth: () => undefined, deleteAuth: () => undefined })
  for (const name of ['root', 'ann']) auth.addUser(rpc.AuthUserAddRequest.create({ name }))
  auth.grantRole('root', 'root')
  auth.addRole('r')
  auth.grantPermission({ name: 'r', perm: { permType: 'READWRITE', key, rangeEnd } })
  auth.grantRole('ann', 'r')
  auth.enable()
  leased = ['a']
  state = {
    auth,
    lessor: {
      hasKeys: () => leased.length > 0,
      keysOutside: () => leased,
      get attachedKeyCount() {
        return leased.length
      },
      attachedKeys: () => leased,
    },
  }
})

/** The results for root, ann, an unknown user and an anonymous caller; `ok` = allowed. */
const told = (asked: GuardedRequest): string =>
  ['root', 'ann', 'eve', '']
    .map((username) =>
      username === '' ? ANONYMOUS : { username, authRevision: state.auth.revision },
    )
    .map((caller) => authorize(state, caller, asked) ?? 'ok')
    .join(' ')

const byName = (operation: Operation): GuardedRequest => openOperation(operation, new Uint8Array())

const ADMIN = 'ok PERMISSION_DENIED USER_NOT_FOUND USER_EMPTY'
const USER = 'ok ok ok USER_EMPTY'
const OWN = 'ok ok PERMISSION_DENIED USER_EMPTY'

test('cluster administration requires the root role', () => {
  for (const operation of [
    ...(['compaction', 'leaseCheckpoint', 'clusterVersionSet', 'clusterMemberAttrSet'] as const),
    ...([
      'downgradeInfoSet',
      'authEnable',
      'authDisable',
      'authUserAdd',
      'authUserDelete',
    ] as const),
    ...(['authUserChangePassword', 'authUserGrantRole', 'authUserRevokeRole'] as const),
    ...(['authUserList', 'authRoleList', 'authRoleAdd', 'authRoleDelete'] as const),
    ...(['authRoleGrantPermission', 'authRoleRevokePermission'] as const),
  ])
    expect(told(byName(operation)), operation).toBe(ADMIN)
  expect(told({ operation: 'any-admin' })).toBe(ADMIN)
  const disarm = rpc.AlarmRequest.create({ action: 'DEACTIVATE' })
  expect(told({ operation: 'alarm', request: disarm })).toBe(ADMIN)
})

test('requests about the state of the cluster need a user name', () => {
  expect(told(byName('alarm'))).toBe(USER)
  expect(told(byName('leaseGrant'))).toBe(USER)
  expect(told({ operation: 'any-user' })).toBe(USER)
  expect(told(byName('authenticate'))).toBe('ok ok ok ok')
})

test('an empty transaction needs no permission', () => {
  const request = rpc.TxnRequest.create({ success: [rpc.RequestOp.create({})] })
  expect(told({ operation: 'txn', request })).toBe('ok ok ok ok')
})

test('users can read their own account and roles', () => {
  const get = (name: string) => told({ operation: 'authUserGet', request: { name } })
  const role = (name: string) => told({ operation: 'authRoleGet', request: { role: name } })
  expect(get('ann')).toBe('ok ok USER_NOT_FOUND USER_EMPTY')
  expect([get('root'), role('root')]).toEqual([ADMIN, ADMIN])
  expect(role('r')).toBe('ok ok USER_NOT_FOUND USER_EMPTY')
})

test('lease operations require permission for all attached keys', () => {
  const asks = (): string[] => [
    told({ operation: 'leaseRevoke', request: { ID: LEASE } }),
    told({ operation: 'leaseKeepAlive', request: { ID: LEASE } }),
    told({ operation: 'leaseTimeToLive', request: { ID: LEASE, keys: true } }),
    told({ operation: 'leaseLeases' }),
  ]
  expect(asks()).toEqual([OWN, OWN, OWN, OWN])
  expect(told({ operation: 'leaseTimeToLive', request: { ID: LEASE, keys: false } })).toBe(USER)
  leased = ['a', 'b']
  expect(new Set(asks())).toEqual(new Set(['ok PERMISSION_DENIED PERMISSION_DENIED USER_EMPTY']))
  leased = []
  expect(new Set(asks())).toEqual(new Set([USER]))
})

test('the check of a large lease visits few keys, and finds one in a gap of the permissions', () => {
  const { auth } = state
  const bytes = (text: string) => new TextEncoder().encode(text)
  for (const [start, end] of [
    ['k', 'k3-'],
    ['k3.', 'l'],
  ] as const) {
    const perm = { permType: 'READWRITE', key: bytes(start), rangeEnd: bytes(end) } as const
    auth.grantPermission({ name: 'r', perm })
  }
  const lessor = new KeyedLessor({ minimumTtl: 1 })
  lessor.grant(LEASE, 5, 0)
  for (let at = 0; at < 60_000; at++) lessor.attachKey(LEASE, `k${at}`)
  const caller = { username: 'ann', authRevision: auth.revision }
  const check = () => [
    authorize({ auth, lessor }, caller, { operation: 'leaseLeases' }),
    authorize({ auth, lessor }, caller, { operation: 'leaseKeepAlive', request: { ID: LEASE } }),
  ]
  let visited = 0
  const mayTouchKey = auth.mayTouchKey.bind(auth)
  auth.mayTouchKey = (...given) => ++visited > 0 && mayTouchKey(...given)
  expect(check()).toEqual([undefined, undefined])
  expect(visited / 2).toBeLessThan(25_000)
  lessor.attachKey(LEASE, 'k3-x')
  expect(check()).toEqual(['PERMISSION_DENIED', 'PERMISSION_DENIED'])
})

test('a watch that starts at the empty key is checked as a watch of all keys', () => {
  const watch = (from: Uint8Array, to: Uint8Array) =>
    told({ operation: 'watch', request: { key: from, rangeEnd: to } })
  expect(watch(key, rangeEnd)).toBe(OWN)
  expect(watch(rangeEnd, new Uint8Array([0]))).toBe(
    'ok PERMISSION_DENIED PERMISSION_DENIED USER_EMPTY',
  )
})

test('read permission for all keys allows a watch of all keys', () => {
  const everyKey = new Uint8Array([0])
  state.auth.grantPermission({
    name: 'r',
    perm: { permType: 'READ', key: everyKey, rangeEnd: everyKey },
  })
  const request = { key: rangeEnd, rangeEnd: everyKey }
  expect(told({ operation: 'watch', request })).toBe(OWN)
})

test('a query requires read permission for its whole range', () => {
  expect(told({ operation: 'query', key: 'a', end: '' })).toBe(OWN)
  expect(told({ operation: 'query', key: 'a', end: 'c' })).toBe(
    'ok PERMISSION_DENIED PERMISSION_DENIED USER_EMPTY',
  )
})

test('revoking a lease requires write permission for its keys, also in a Raft entry', () => {
  const key = new Uint8Array([98])
  state.auth.grantPermission({ name: 'r', perm: { permType: 'READ', key, rangeEnd } })
  const header = { ID: requestId(1n), username: 'ann', authRevision: state.auth.revision }
  const request = { ID: LEASE }
  const entry = { kind: 'v3', id: header.ID, header, operation: 'leaseRevoke', request } as const
  expect(authorizeEntry(state, entry)).toBeUndefined()
  leased = ['b']
  expect(authorizeEntry(state, entry)).toBe('PERMISSION_DENIED')
})

test('Authenticate and AuthStatus need no credentials', () => {
  expect([byName('authenticate'), byName('authStatus')].map(told)).toEqual([
    ...['ok ok ok ok', 'ok ok ok ok'],
  ])
})

test('a caller with an old auth revision gets AUTH_OLD_REVISION', () => {
  const request = rpc.RangeRequest.create({ key })
  const caller = { username: 'ann', authRevision: state.auth.revision - 1 }
  expect(authorize(state, caller, { operation: 'range', request })).toBe('AUTH_OLD_REVISION')
  state.auth.disable()
  expect(told({ operation: 'range', request })).toBe('ok ok ok ok')
})

test("a member's internal entries are authorized without a user", () => {
  const entry = (operation: Operation, username = ''): V3Request =>
    ({
      kind: 'v3',
      id: requestId(1n),
      header: { ID: requestId(1n), username, authRevision: username === '' ? 0 : 99 },
      ...openOperation(operation, new Uint8Array()),
    }) as V3Request
  for (const operation of [
    ...(['alarm', 'clusterMemberAttrSet', 'clusterVersionSet', 'compaction'] as const),
    ...(['downgradeInfoSet', 'leaseCheckpoint', 'leaseGrant'] as const),
  ])
    expect(authorizeEntry(state, entry(operation)), operation).toBeUndefined()
  expect(authorizeEntry(state, entry('leaseRevoke'))).toBe('USER_EMPTY')
  expect(authorizeEntry(state, entry('leaseRevoke', 'root'))).toBeUndefined()
  expect(authorizeEntry(state, { ...entry('put'), header: undefined } as V3Request)).toBe(
    'USER_EMPTY',
  )
  expect(authorizeEntry(state, entry('authUserAdd', 'ann'))).toBe('PERMISSION_DENIED')
})
