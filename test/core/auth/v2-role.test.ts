// Goal: v2 roles are updated and enforced as in etcd. Method: cases observed on etcd 3.4.23, and a
// reference implementation of pattern matching.
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  allows,
  DEFAULT_GUEST_ROLE,
  encodeRole,
  isEmptyPermissions,
  ROOT_ROLE,
  sameRole,
  updateRole,
  type V2Permissions,
  type V2Role,
} from '../../../src/core/auth/v2-role.js'

const kv = (read: V2Permissions['read'], write: V2Permissions['write']): V2Permissions => ({
  read,
  write,
})
const role = (permissions: V2Permissions, rest: Partial<V2Role> = {}): V2Role => ({
  role: 'r',
  permissions,
  ...rest,
})
const NONE = kv(null, null)

describe('the JSON of a role', () => {
  test('differs for a missing list and an empty one', () => {
    expect(encodeRole(role(kv(['/<'], [])))).toBe(
      '{"role":"r","permissions":{"kv":{"read":["/\\u003c"],"write":[]}}}',
    )
    expect(encodeRole(role(NONE, { grant: NONE, revoke: kv([], null) }))).toBe(
      '{"role":"r","permissions":{"kv":{"read":null,"write":null}},' +
        '"grant":{"kv":{"read":null,"write":null}},"revoke":{"kv":{"read":[],"write":null}}}',
    )
  })

  test('the root role covers all keys, and the default guest role none', () => {
    expect(ROOT_ROLE.permissions).toEqual(kv(['/*'], ['/*']))
    expect(DEFAULT_GUEST_ROLE.permissions).toEqual({ read: null, write: null })
  })
})

describe('a change', () => {
  test('grants, then revokes, and sorts by bytes', () => {
    const change = role(NONE, { grant: kv(['/z', '/\u{1f600}', '/\uffff'], ['/w']) })
    const updated = updateRole(role(kv(['/z*'], null)), change)
    expect(updated).toEqual({
      kind: 'role',
      role: role(kv(['/z', '/z*', '/\uffff', '/\u{1f600}'], ['/w'])),
    })
    const back = role(NONE, { grant: kv(['/n'], null), revoke: kv(['/n', '/none'], ['/w']) })
    expect(updateRole(role(kv(['/a'], ['/w'])), back)).toEqual({
      kind: 'role',
      role: role(kv(['/a'], [])),
    })
    expect(updateRole(role(kv(['/a'], null)), role(NONE, { revoke: NONE }))).toEqual({
      kind: 'role',
      role: role(kv(['/a'], [])),
    })
  })

  test('that grants a duplicate pattern is rejected', () => {
    const stored = role(kv(['/a'], ['/b']))
    const refusal = (grant: V2Permissions): unknown => {
      const outcome = updateRole(stored, role(NONE, { grant }))
      return outcome.kind === 'refused' ? outcome.refusal : outcome
    }
    expect(refusal(kv(['/x', '/a'], null))).toEqual({
      code: 'READ_GRANTED',
      httpStatus: 409,
      message: 'auth: Granting duplicate read permission /a',
    })
    expect(refusal(kv(['/x'], ['/y', '/y']))).toMatchObject({
      message: 'auth: Granting duplicate write permission /y',
    })
  })

  test('without effect is rejected, unless it removes stray fields from the stored role', () => {
    const stored = role(kv(['/a'], []))
    expect(updateRole(stored, role(NONE, { revoke: kv(['/none'], null) }))).toMatchObject({
      kind: 'refused',
      refusal: { code: 'ROLE_NOT_UPDATED', httpStatus: 400 },
    })
    const odd = { ...stored, grant: NONE }
    expect(updateRole(odd, role(NONE))).toEqual({ kind: 'role', role: stored })
  })

  test('role equality compares all lists, and distinguishes missing from empty', () => {
    const one = role(kv(['/a'], null), { grant: kv([], null) })
    expect(sameRole(one, { ...one, grant: kv([], null) })).toBe(true)
    for (const other of [
      { ...one, role: 's' },
      { ...one, permissions: kv(['/a'], []) },
      { ...one, permissions: kv(['/b'], null) },
      { ...one, permissions: kv(['/a', '/b'], null) },
      { ...one, grant: NONE },
      { ...one, grant: undefined },
      { ...one, revoke: NONE },
    ])
      expect(sameRole(one, other)).toBe(false)
  })

  test('permissions without any pattern are empty', () => {
    for (const none of [undefined, NONE, kv([], []), kv(null, [])])
      expect(isEmptyPermissions(none)).toBe(true)
    expect(isEmptyPermissions(kv(['/a'], null))).toBe(false)
    expect(isEmptyPermissions(kv(null, ['']))).toBe(false)
  })
})

describe('access', () => {
  const may = (patterns: readonly string[], key: string, isRecursive = false): boolean =>
    allows(role(kv(patterns, null)), { key, isRecursive, isWrite: false })

  test('a pattern matches one key, or a prefix if it ends in *', () => {
    expect(may(['/a'], '/a')).toBe(true)
    expect(may(['/a'], '/a/')).toBe(false)
    expect(may(['/a'], '/ab')).toBe(false)
    expect(may(['/a*'], '/a')).toBe(true)
    expect(may(['/a*'], '/ab/c')).toBe(true)
    expect(may(['/a*b'], '/axb')).toBe(false)
    expect(may(['/a*b'], '/a*b')).toBe(true)
    expect(may(['*'], '')).toBe(true)
    expect(may(['/*'], '')).toBe(false)
    expect(may(['/b', '/a'], '/a')).toBe(true)
    expect(may([], '/a')).toBe(false)
  })

  test('recursive access requires a pattern that ends in *', () => {
    expect(may(['/a'], '/a', true)).toBe(false)
    expect(may(['/a*'], '/a', true)).toBe(true)
    expect(may(['/a/*'], '/a', true)).toBe(false)
  })

  test('an empty pattern allows nothing', () => {
    expect(may([''], '')).toBe(false)
    expect(may([''], '/a', true)).toBe(false)
  })

  test('read and write permissions are independent, and the root role has both', () => {
    const access = { key: '/a', isRecursive: false }
    const reader = role(kv(['/a'], null))
    expect(allows(reader, { ...access, isWrite: true })).toBe(false)
    expect(allows(role(kv(null, ['/a'])), { ...access, isWrite: true })).toBe(true)
    expect(allows(role(kv(null, ['/a'])), { ...access, isWrite: false })).toBe(false)
    const root = { ...role(NONE), role: 'root' }
    expect(allows(root, { key: '', isRecursive: true, isWrite: true })).toBe(true)
  })

  test('matches a reference implementation', () => {
    const text = fc.string({ unit: fc.constantFrom('/', 'a', '*'), maxLength: 5 })
    fc.assert(
      fc.property(fc.array(text), text, fc.boolean(), (patterns, key, isRecursive) => {
        const expected = patterns.some((pattern) => {
          if (pattern === '') return false
          const last = pattern[pattern.length - 1]
          if (last === '*') return key.indexOf(pattern.substring(0, pattern.length - 1)) === 0
          return isRecursive ? false : key === pattern
        })
        expect(may(patterns, key, isRecursive)).toBe(expected)
      }),
    )
  })
})
