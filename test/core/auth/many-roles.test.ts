// Goal: the number of a user's roles affects neither the result nor the cost of a permission check.
// Method: a user with one role per prefix, and a count of the range lookups.
import { afterEach, expect, test, vi } from 'vitest'
import { bytesFromText as bytes } from '../../../src/base/bytes/byte-text.js'
import { KeyRanges, keyRange } from '../../../src/core/auth/key-ranges.js'
import { V3AuthState } from '../../../src/core/auth/v3-auth-state.js'
import type { Permission } from '../../../src/wire/mvccpb.js'
import { AuthUserAddRequest } from '../../../src/wire/rpc.js'

const prefixOf = (name: string) => ({ key: bytes(`${name}/`), rangeEnd: bytes(`${name}0`) })

function userWithRoles(count: number) {
  const auth = new V3AuthState({ putAuth: () => undefined, deleteAuth: () => undefined })
  const addUser = () =>
    auth.addUser(AuthUserAddRequest.create({ name: 'app', options: { noPassword: true } }))
  const grant = (name: string, prefix: string, permType: Permission['permType'] = 'READWRITE') =>
    auth.grantPermission({ name, perm: { ...prefixOf(prefix), permType } })
  addUser()
  for (let at = 0; at < count; at++) {
    auth.addRole(`r${at}`)
    grant(`r${at}`, `r${at}`)
    auth.grantRole('app', `r${at}`)
  }
  const mayWrite = (prefix: string): boolean => {
    const isAllowed = auth.mayTouchKey('app', `${prefix}/key`, 'write')
    expect(auth.mayTouchRange('app', keyRange(`${prefix}/`, `${prefix}0`), 'write')).toBe(isAllowed)
    return isAllowed
  }
  return { auth, addUser, grant, mayWrite }
}

afterEach(() => vi.restoreAllMocks())

test('a check does not visit each of many roles', () => {
  const { mayWrite } = userWithRoles(200)
  const lookup = vi.spyOn(KeyRanges.prototype, 'endAfter')
  expect(mayWrite('r99')).toBe(true)
  expect(lookup).toHaveBeenCalledTimes(2)
})

test('a user with many roles gets no copy of a large role', () => {
  const { auth, grant, mayWrite } = userWithRoles(20)
  for (let at = 0; at < 1000; at++) grant('r0', `more${at}`)
  auth.addUser(AuthUserAddRequest.create({ name: 'other', options: { noPassword: true } }))
  auth.grantRole('other', 'r0')
  expect(auth.mayTouchKey('other', 'more7/key', 'write')).toBe(true)
  const add = vi.spyOn(KeyRanges.prototype, 'add')
  expect([mayWrite('more7'), mayWrite('r19')]).toEqual([true, true])
  expect(add.mock.calls.length).toBeLessThan(100)
})

test.each([5, 200])('the checks of a user with %i roles follow every change', (count) => {
  const { auth, addUser, grant, mayWrite } = userWithRoles(count)
  const steps: [change: () => unknown, prefix: string, isAllowed: boolean][] = [
    [() => grant('r0', 'new'), 'new', true],
    [() => grant('r0', 'new', 'READ'), 'new', false],
    [() => auth.revokePermission({ role: 'r1', ...prefixOf('r1') }), 'r1', false],
    [() => auth.revokeRole('app', 'r2'), 'r2', false],
    [() => auth.grantRole('app', 'r2'), 'r2', true],
    [() => auth.deleteRole('r3'), 'r3', false],
    [() => auth.deleteUser('app'), 'r4', false],
  ]
  for (const [change, prefix, isAllowed] of steps) {
    expect(mayWrite(prefix)).toBe(!isAllowed)
    expect(change()).toBeUndefined()
    expect(mayWrite(prefix)).toBe(isAllowed)
    auth.addRole('foreign')
    grant('foreign', 'foreign')
    expect(mayWrite('foreign')).toBe(false)
  }
  addUser()
  expect(mayWrite('r4')).toBe(false)
})
