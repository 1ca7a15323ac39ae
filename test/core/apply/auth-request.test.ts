// Goal: each auth request returns {} on success and an error code on rejection. Method: run every
// operation twice, first in a state where it must be rejected.
import { expect, test } from 'vitest'
import { type AuthRequest, applyAuthRequest } from '../../../src/core/apply/auth-request.js'
import { V3AuthState } from '../../../src/core/auth/v3-auth-state.js'
import { Permission } from '../../../src/wire/mvccpb.js'

const stateOf = (): V3AuthState =>
  new V3AuthState({ putAuth: () => undefined, deleteAuth: () => undefined })
const run = (auth: V3AuthState, operation: AuthRequest['operation'], request: object = {}) =>
  applyAuthRequest(auth, { operation, request } as AuthRequest, () => 1)

test('each auth operation returns an error code or an empty response', () => {
  const auth = stateOf()
  const perm = Permission.create({ permType: 'READ', key: Uint8Array.of(97) })
  const key = { role: 'r', key: Uint8Array.of(97), rangeEnd: new Uint8Array(0) }
  const refused = [
    ['authEnable', {}, 'ROOT_USER_NOT_EXIST'],
    ['authUserAdd', { name: '' }, 'USER_EMPTY'],
    ['authUserDelete', { name: 'ann' }, 'USER_NOT_FOUND'],
    ['authUserChangePassword', { name: 'ann' }, 'USER_NOT_FOUND'],
    ['authUserGrantRole', { user: 'ann', role: 'r' }, 'USER_NOT_FOUND'],
    ['authUserRevokeRole', { name: 'ann', role: 'r' }, 'USER_NOT_FOUND'],
    ['authRoleAdd', { name: '' }, 'ROLE_EMPTY'],
    ['authRoleDelete', { role: 'r' }, 'ROLE_NOT_FOUND'],
    ['authRoleGrantPermission', { name: 'r', perm }, 'ROLE_NOT_FOUND'],
    ['authRoleRevokePermission', key, 'ROLE_NOT_FOUND'],
  ] as const
  for (const [operation, request, code] of refused)
    expect([operation, run(auth, operation, request)]).toEqual([operation, code])
  const done = [
    ['authUserAdd', { name: 'root', hashedPassword: '' }],
    ['authUserAdd', { name: 'ann', hashedPassword: '' }],
    ['authUserChangePassword', { name: 'ann', hashedPassword: '' }],
    ['authRoleAdd', { name: 'r' }],
    ['authRoleGrantPermission', { name: 'r', perm }],
    ['authRoleRevokePermission', key],
    ['authUserGrantRole', { user: 'ann', role: 'r' }],
    ['authUserRevokeRole', { name: 'ann', role: 'r' }],
    ['authUserGrantRole', { user: 'root', role: 'root' }],
    ['authEnable', {}],
    ['authDisable', {}],
    ['authRoleDelete', { role: 'r' }],
    ['authUserDelete', { name: 'ann' }],
  ] as const
  for (const [operation, request] of done)
    expect([operation, run(auth, operation, request)]).toEqual([operation, {}])
})

test('RoleGet reports full access for the root role, regardless of its grants', () => {
  const auth = stateOf()
  run(auth, 'authRoleAdd', { name: 'root' })
  run(auth, 'authRoleAdd', { name: 'other' })
  const everything = { permType: 'READWRITE', key: new Uint8Array(0), rangeEnd: Uint8Array.of(0) }
  expect(run(auth, 'authRoleGet', { role: 'root' })).toEqual({ perm: [everything] })
  expect(run(auth, 'authRoleGet', { role: 'other' })).toEqual({ perm: [] })
})
