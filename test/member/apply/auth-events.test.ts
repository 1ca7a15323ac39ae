// Goal: the observer is notified of each entry that creates or invalidates tokens, and each auth change
// is logged in etcd's words. Method: pass entries and outcomes to a recording observer.
import { beforeEach, expect, test } from 'vitest'
import { requestId, revision } from '../../../src/base/ids.js'
import { V3AuthState } from '../../../src/core/auth/v3-auth-state.js'
import { AuthEvents, mayRevokePermissions } from '../../../src/member/apply/auth-events.js'
import { type Operation, openOperation, type V3Request } from '../../../src/wire/raft-envelope.js'
import { InternalRaftRequest } from '../../../src/wire/raft-request.js'
import { AuthUserAddRequest } from '../../../src/wire/rpc.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

let log: MemoryLog
let told: string[]
let events: AuthEvents
beforeEach(() => {
  log = new MemoryLog()
  told = []
  events = new AuthEvents(log, {
    authenticated: (user, token) => told.push(`${user} has ${token}`),
    userChanged: (user) => told.push(`${user} changed`),
    enabled: () => told.push('enabled'),
    disabled: () => told.push('disabled'),
  })
})

function apply(operation: Operation, request: object, response: object = {}): void {
  const encoded = InternalRaftRequest.fields[operation]?.message?.().encode(request)
  const opened = openOperation(operation, encoded ?? new Uint8Array())
  const entry = { kind: 'v3', id: requestId(1n), header: undefined, ...opened } as V3Request
  events.applied(entry, { kind: 'applied', response, revision: revision(1) })
}

test('the observer is notified of logins, user changes, and enabling or disabling auth', () => {
  apply('authenticate', { name: 'ann', simpleToken: 'x' }, { token: 'x.9' })
  apply('authenticate', { name: 'ann' }, { token: '' })
  apply('authUserGrantRole', { user: 'ann', role: 'r' })
  apply('authUserChangePassword', { name: 'ann' })
  apply('authUserDelete', { name: 'ann' })
  apply('authEnable', {})
  apply('authDisable', {})
  expect(told).toEqual(['ann has x.9', 'ann changed', 'ann changed', 'enabled', 'disabled'])
})

test.each([
  ['authEnable', {}, 'enabled authentication', {}],
  ['authDisable', {}, 'disabled authentication', {}],
  ['authUserDelete', { name: 'ann' }, 'deleted a user', { 'user-name': 'ann' }],
  [
    ...(['authUserChangePassword', { name: 'ann' }] as const),
    ...(['changed a password of a user', { 'user-name': 'ann' }] as const),
  ],
  [
    ...(['authUserGrantRole', { user: 'ann', role: 'r' }] as const),
    ...(['granted a role to a user', { 'user-name': 'ann', 'added-role-name': 'r' }] as const),
  ],
  [
    ...(['authUserRevokeRole', { name: 'ann', role: 'r' }] as const),
    ...(['revoked a role from a user', { 'user-name': 'ann', 'revoked-role-name': 'r' }] as const),
  ],
  ['authRoleAdd', { name: 'r' }, 'created a role', { 'role-name': 'r' }],
  ['authRoleDelete', { role: 'r' }, 'deleted a role', { 'role-name': 'r' }],
  [
    ...(['authRoleGrantPermission', { name: 'r', perm: { permType: 'WRITE' } }] as const),
    'granted/updated a permission to a user',
    { 'user-name': 'r', 'permission-name': 'WRITE' },
  ],
] as const)('%s is logged', (operation, request, message, fields) => {
  apply(operation, request)
  expect(log.lines).toEqual([{ message, fields }])
})

test('each applied change is logged, and a rejected one is not', () => {
  apply('authUserAdd', { name: 'ann', password: 'secret' })
  apply('authRoleRevokePermission', { role: 'r', key: new Uint8Array([97]) })
  apply('authUserList', {})
  const entry = openOperation('authRoleAdd', new Uint8Array()) as V3Request
  events.applied(entry, { kind: 'failed', code: 'ROLE_EMPTY' })
  expect(log.lines).toEqual([
    { message: 'added a user', fields: { 'user-name': 'ann' } },
    {
      message: 'revoked a permission on range',
      fields: { 'role-name': 'r', key: 'a', 'range-end': '' },
    },
  ])
})

test('a snapshot invalidates tokens if the auth state may have changed', () => {
  const rows = { putAuth: () => undefined, deleteAuth: () => undefined }
  const stateWith = (...names: readonly string[]): V3AuthState => {
    const auth = new V3AuthState(rows)
    for (const name of names) auth.addUser(AuthUserAddRequest.create({ name }))
    auth.grantRole('root', 'root')
    auth.enable()
    return auth
  }
  events.replaced(stateWith('root'), stateWith('root'))
  expect(told).toEqual([])
  events.replaced(stateWith('root'), stateWith('root', 'ann'))
  events.replaced(stateWith(), stateWith())
  expect(told).toEqual(['disabled', 'disabled'])
})

test('only operations that can revoke a permission trigger a recheck of watches', () => {
  const asked = ['put', 'authUserAdd', 'authUserGrantRole', 'authRoleDelete', 'authEnable'] as const
  expect(asked.filter(mayRevokePermissions)).toEqual(['authRoleDelete', 'authEnable'])
  expect(mayRevokePermissions('authUserChangePassword')).toBe(true)
})
