// Goal: users, roles and permissions have etcd's behaviour, auth revisions and row bytes. Method:
// operations on a state backed by a map; the hexadecimal rows are from an etcd 3.4 database.

import { beforeEach, describe, expect, test } from 'vitest'
import { type DeferredBytes, encodedNow } from '../../../src/base/bytes/deferred-bytes.js'
import type { AuthBucket, AuthRow, StoredAuth } from '../../../src/core/auth/v3-auth-rows.js'
import { V3AuthState } from '../../../src/core/auth/v3-auth-state.js'
import type { Permission } from '../../../src/wire/mvccpb.js'
import { AuthUserAddRequest } from '../../../src/wire/rpc.js'

const HASH = '$2a$10$01Yk1A5ZXN1T12hefkzdMe6ZPCCHv/GsZ5OMXpj3nZV2EWHyf94Ga'
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const hexOf = (value: Uint8Array | undefined): string => Buffer.from(value ?? []).toString('hex')

class Rows {
  readonly buckets: Record<AuthBucket, Map<string, AuthRow>> = {
    auth: new Map(),
    authUsers: new Map(),
    authRoles: new Map(),
  }
  putAuth(bucket: AuthBucket, key: Uint8Array, given: Uint8Array | DeferredBytes): void {
    const value = encodedNow(given)
    this.buckets[bucket].set(Buffer.from(key).toString(), { key, value })
  }
  deleteAuth(bucket: AuthBucket, key: Uint8Array): void {
    this.buckets[bucket].delete(Buffer.from(key).toString())
  }
  hex(bucket: AuthBucket, key: string): string {
    return hexOf(this.buckets[bucket].get(key)?.value)
  }
  get stored(): StoredAuth {
    const { auth, authUsers, authRoles } = this.buckets
    return {
      auth: [...auth.values()],
      authUsers: [...authUsers.values()],
      authRoles: [...authRoles.values()],
    }
  }
}

let rows: Rows
let auth: V3AuthState
beforeEach(() => {
  rows = new Rows()
  auth = new V3AuthState(rows)
})

const addUser = (name: string, hash = HASH, noPassword?: boolean) =>
  auth.addUser(
    AuthUserAddRequest.create({
      name,
      hashedPassword: Buffer.from(hash).toString('base64'),
      ...(noPassword === undefined ? {} : { options: { noPassword } }),
    }),
  )
const permission = (
  key: string,
  rangeEnd = '',
  permType: Permission['permType'] = 'READWRITE',
): Permission => ({ permType, key: bytes(key), rangeEnd: bytes(rangeEnd) })
const grant = (name: string, perm?: Permission) => auth.grantPermission({ name, perm })
const revoke = (role: string, key: string, rangeEnd = '') =>
  auth.revokePermission({ role, key: bytes(key), rangeEnd: bytes(rangeEnd) })

function enabled(): void {
  addUser('root')
  auth.addRole('root')
  auth.grantRole('root', 'root')
  expect(auth.enable()).toBeUndefined()
}

test("stored rows match etcd's byte for byte", () => {
  enabled()
  expect(rows.hex('auth', 'authEnabled')).toBe('01')
  expect(rows.hex('auth', 'authRevision')).toBe('0000000000000004')
  expect(rows.hex('authRoles', 'root')).toBe('0a04726f6f74')
  expect(rows.hex('authUsers', 'root')).toBe(
    `0a04726f6f74123c${Buffer.from(HASH).toString('hex')}1a04726f6f742200`,
  )
  const again = new V3AuthState(new Rows(), rows.stored)
  expect([again.isEnabled, again.revision, again.isAdmin('root')]).toEqual([true, 4, true])
  expect(again.user('root')).toEqual({ passwordHash: HASH, noPassword: false })
})

test('a new auth store starts at revision 1, and persists it', () => {
  expect([auth.revision, rows.hex('auth', 'authRevision')]).toEqual([1, '0000000000000001'])
  expect(rows.buckets.auth.size).toBe(1)
})

describe('users', () => {
  test('need a unique, non-empty name', () => {
    expect(addUser('')).toBe('USER_EMPTY')
    expect(addUser('ann')).toBeUndefined()
    expect(addUser('ann')).toBe('USER_EXISTS')
    expect([auth.revision, auth.userNames()]).toEqual([2, ['ann']])
  })

  test('may be without a password', () => {
    addUser('cert', HASH, true)
    expect(auth.user('cert')).toEqual({ passwordHash: '', noPassword: true })
    expect(rows.hex('authUsers', 'cert')).toBe('0a046365727422020801')
    const change = { name: 'cert', password: '', hashedPassword: 'YQ==' }
    expect(auth.changePassword(change)).toBeUndefined()
    expect(auth.user('cert')?.passwordHash).toBe('')
  })

  test('keep their roles after a password change, and lose their row when deleted', () => {
    addUser('ann')
    auth.addRole('r')
    auth.grantRole('ann', 'r')
    expect(
      auth.changePassword({ name: 'ann', password: '', hashedPassword: 'YWJj' }),
    ).toBeUndefined()
    expect([auth.user('ann')?.passwordHash, auth.rolesOf('ann')]).toEqual(['abc', ['r']])
    expect(auth.deleteUser('ann')).toBeUndefined()
    expect([auth.user('ann'), rows.buckets.authUsers.size, auth.revision]).toEqual([
      undefined,
      0,
      6,
    ])
    expect(auth.deleteUser('ann')).toBe('USER_NOT_FOUND')
    expect(auth.changePassword({ name: 'ann', password: '', hashedPassword: '' })).toBe(
      'USER_NOT_FOUND',
    )
  })

  test('get a new account when recreated, which invalidates earlier logins', () => {
    addUser('ann')
    const [account, known] = [auth.accountOf('ann'), auth.revision]
    auth.addRole('r')
    auth.grantRole('ann', 'r')
    expect([auth.accountOf('ann'), auth.isAuthenticationValid('ann', known)]).toEqual([
      account,
      true,
    ])
    expect([
      auth.isAuthenticationValid('ann', known - 1),
      auth.isAuthenticationValid('bob', known),
    ]).toEqual([false, false])
    auth.deleteUser('ann')
    addUser('bob')
    addUser('ann')
    expect(new Set([account, auth.accountOf('bob'), auth.accountOf('ann')]).size).toBe(3)
    expect(auth.isAuthenticationValid('ann', known)).toBe(false)
    expect(auth.isAuthenticationValid('ann', auth.revision)).toBe(true)
  })

  test('include root, which cannot be deleted while authentication is enabled', () => {
    enabled()
    addUser('ann')
    expect(auth.deleteUser('root')).toBe('INVALID_AUTH_MANAGEMENT')
    expect(auth.deleteUser('ann')).toBeUndefined()
    auth.disable()
    expect(auth.deleteUser('root')).toBeUndefined()
  })

  test('must authenticate again after a password change', () => {
    addUser('ann')
    const before = auth.revision
    expect(auth.isAuthenticationValid('ann', before)).toBe(true)
    auth.changePassword({ name: 'ann', password: '', hashedPassword: btoa(HASH) })
    expect(auth.isAuthenticationValid('ann', before)).toBe(false)
    expect(auth.isAuthenticationValid('ann', auth.revision)).toBe(true)
  })

  test('can lose roles while authentication is enabled, except that root keeps the root role', () => {
    enabled()
    addUser('ann')
    auth.addRole('r')
    auth.grantRole('root', 'r')
    auth.grantRole('ann', 'root')
    expect(auth.revokeRole('root', 'r')).toBeUndefined()
    expect(auth.revokeRole('ann', 'root')).toBeUndefined()
    expect(auth.revokeRole('root', 'root')).toBe('INVALID_AUTH_MANAGEMENT')
  })

  test('reject a password hash that is not base64', () => {
    addUser('ann')
    const change = { name: 'ann', password: '', hashedPassword: '%' }
    expect(auth.changePassword(change)).toBe('NO_PASSWORD_USER')
    const added = AuthUserAddRequest.create({ name: 'bob', hashedPassword: 'a' })
    expect([auth.addUser(added), auth.revision]).toEqual(['NO_PASSWORD_USER', 2])
  })
})

describe('roles', () => {
  test('are listed in order, and permissions of an unknown type are dropped', () => {
    for (const role of ['z', 'b']) auth.addRole(role)
    expect(auth.roleNames()).toEqual(['b', 'z'])
    expect(auth.permissionsOf('none')).toBeUndefined()
    for (const name of ['zoe', 'ann']) addUser(name)
    expect(auth.userNames()).toEqual(['ann', 'zoe'])
    // Of the types 9 and READ, both for the key `a`.
    const value = Uint8Array.of(10, 1, 98, 18, 5, 8, 9, 18, 1, 97, 18, 3, 18, 1, 97)
    const stored = { auth: [], authUsers: [], authRoles: [{ key: bytes('b'), value }] }
    expect(new V3AuthState(new Rows(), stored).permissionsOf('b')).toEqual([
      permission('a', '', 'READ'),
    ])
  })

  test('are granted idempotently, kept sorted, and revoked', () => {
    addUser('ann')
    expect(auth.grantRole('bob', 'r')).toBe('USER_NOT_FOUND')
    expect(auth.grantRole('ann', 'r')).toBe('ROLE_NOT_FOUND')
    for (const role of ['z', 'b']) {
      auth.addRole(role)
      auth.grantRole('ann', role)
    }
    const { revision } = auth
    expect([auth.grantRole('ann', 'b'), auth.revision]).toEqual([undefined, revision])
    // etcd does not require the root role to exist.
    expect(auth.grantRole('ann', 'root')).toBeUndefined()
    expect(auth.rolesOf('ann')).toEqual(['b', 'root', 'z'])
    expect(auth.revokeRole('ann', 'b')).toBeUndefined()
    expect(auth.rolesOf('ann')).toEqual(['root', 'z'])
    expect(auth.revokeRole('ann', 'b')).toBe('ROLE_NOT_GRANTED')
    expect(auth.revokeRole('bob', 'b')).toBe('USER_NOT_FOUND')
  })

  test('are revoked from all users in one revision when deleted', () => {
    for (const name of ['ann', 'bob']) addUser(name)
    auth.addRole('r')
    auth.grantRole('ann', 'r')
    auth.grantRole('bob', 'r')
    grant('r', permission('a'))
    expect(auth.mayTouchKey('ann', 'a', 'read')).toBe(true)
    const { revision } = auth
    expect(auth.deleteRole('r')).toBeUndefined()
    expect([auth.rolesOf('ann'), auth.rolesOf('bob'), auth.revision]).toEqual([
      [],
      [],
      revision + 1,
    ])
    expect(auth.mayTouchKey('ann', 'a', 'read')).toBe(false)
    expect(auth.deleteRole('r')).toBe('ROLE_NOT_FOUND')
  })

  test('need a unique, non-empty name', () => {
    expect(auth.addRole('')).toBe('ROLE_EMPTY')
    auth.addRole('r')
    expect(auth.addRole('r')).toBe('ROLE_EXISTS')
    expect(auth.roleNames()).toEqual(['r'])
  })
})

describe('permissions', () => {
  const shown = (role: string) =>
    auth
      .permissionsOf(role)
      ?.map(
        ({ key, rangeEnd, permType }) => `${permType} ${Buffer.from(key)}-${Buffer.from(rangeEnd)}`,
      )

  test('are validated before their role is looked up', () => {
    expect(grant('r')).toBe('PERMISSION_NOT_GIVEN')
    expect(grant('r', permission('b', 'a'))).toBe('INVALID_AUTH_MANAGEMENT')
    expect(grant('r', permission(''))).toBe('INVALID_AUTH_MANAGEMENT')
    expect(grant('r', permission('a', 'b', 'UNKNOWN'))).toBe('INVALID_AUTH_MANAGEMENT')
    expect(grant('r', permission('a', '\0'))).toBe('ROLE_NOT_FOUND')
    expect(revoke('r', 'a')).toBe('ROLE_NOT_FOUND')
  })

  test('are listed by key, and replaced where etcd finds the same range', () => {
    auth.addRole('r')
    for (const key of ['m', 'a', 'z']) grant('r', permission(key, `${key}~`, 'READ'))
    grant('r', permission('m', 'm~', 'WRITE'))
    expect(shown('r')).toEqual(['READ a-a~', 'WRITE m-m~', 'READ z-z~'])
    grant('r', permission('m', '', 'READ'))
    grant('r', permission('m', '', 'WRITE'))
    expect(shown('r')).toEqual(['READ a-a~', 'WRITE m-m~', 'READ m-', 'WRITE m-', 'READ z-z~'])
    expect(revoke('r', 'm')).toBeUndefined()
    expect(shown('r')).toEqual(['READ a-a~', 'WRITE m-m~', 'READ z-z~'])
    expect(revoke('r', 'm')).toBe('PERMISSION_NOT_GRANTED')
  })

  test("change only for the role's own users, also when a grant narrows a permission", () => {
    for (const name of ['ann', 'bob']) addUser(name)
    auth.addRole('r')
    auth.grantRole('ann', 'r')
    const writers = () => ['ann', 'bob'].filter((name) => auth.mayTouchKey(name, 'a', 'write'))
    expect(writers()).toEqual([])
    grant('r', permission('a'))
    expect(writers()).toEqual(['ann'])
    grant('r', permission('a', '', 'READ'))
    expect(writers()).toEqual([])
  })

  test("apply to the role's users from the grant until the revocation", () => {
    addUser('ann')
    auth.addRole('r')
    expect(auth.mayTouchKey('ann', 'a', 'read')).toBe(false)
    grant('r', permission('a', 'c', 'READ'))
    auth.grantRole('ann', 'r')
    expect(auth.mayTouchKey('ann', 'b', 'read')).toBe(true)
    expect(auth.mayTouchKey('ann', 'b', 'write')).toBe(false)
    grant('r', permission('c', 'd'))
    expect(auth.mayTouchRange('ann', { start: 'a', end: 'd' }, 'read')).toBe(true)
    expect(auth.mayTouchRange('ann', { start: 'a', end: 'd' }, 'write')).toBe(false)
    revoke('r', 'a', 'c')
    expect(auth.mayTouchKey('ann', 'b', 'read')).toBe(false)
    expect(auth.mayTouchKey('bob', 'b', 'read')).toBe(false)
  })
})

describe('authentication', () => {
  test('can be enabled only if the root user has the root role', () => {
    expect(auth.enable()).toBe('ROOT_USER_NOT_EXIST')
    addUser('root')
    expect(auth.enable()).toBe('ROOT_ROLE_NOT_EXIST')
    auth.grantRole('root', 'root')
    expect(auth.enable()).toBeUndefined()
    expect([auth.enable(), auth.isEnabled, auth.revision]).toEqual([undefined, true, 3])
  })

  test('protects the root user and role while enabled, and disabling it increments the revision', () => {
    enabled()
    expect(auth.deleteUser('root')).toBe('INVALID_AUTH_MANAGEMENT')
    expect(auth.deleteRole('root')).toBe('INVALID_AUTH_MANAGEMENT')
    expect(auth.revokeRole('root', 'root')).toBe('INVALID_AUTH_MANAGEMENT')
    auth.disable()
    auth.disable()
    expect([auth.isEnabled, auth.revision, rows.hex('auth', 'authEnabled')]).toEqual([
      false,
      5,
      '00',
    ])
    expect(auth.deleteRole('root')).toBeUndefined()
    expect(auth.isAdmin('root')).toBe(false)
  })
})
