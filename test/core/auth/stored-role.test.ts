// Goal: changing a role in place gives the same permissions as reading its row again. Method: random grants and revocations.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { bytesFromText as bytes } from '../../../src/base/bytes/byte-text.js'
import { coverTogether, keyRange } from '../../../src/core/auth/key-ranges.js'
import {
  allowAlso,
  allowedKeysOf,
  isRange,
  isSameRange,
} from '../../../src/core/auth/permissions.js'
import { StoredRole } from '../../../src/core/auth/stored-role.js'
import { type Permission, Role } from '../../../src/wire/mvccpb.js'

const KEYS = ['a', 'a\0', 'b', 'c', 'd', 'e']
const ENDS = ['', '\0', ...KEYS]
const permission = fc
  .record({
    key: fc.constantFrom(...KEYS).map(bytes),
    rangeEnd: fc.constantFrom(...ENDS).map(bytes),
    permType: fc.constantFrom('READ', 'WRITE', 'READWRITE'),
  })
  .filter(isRange)

test("a role has etcd's permission order, and its row has the predicted size", () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(permission, fc.nat(3)), { size: 'medium' }), (changes) => {
      const role = new StoredRole({ name: bytes('r'), keyPermission: [] })
      let model: Permission[] = []
      for (const [one, kind] of changes) {
        if (kind === 0) {
          expect(role.revoke(one)).toBe(model.some((held) => isSameRange(held, one)))
          model = model.filter((held) => !isSameRange(held, one))
          continue
        }
        role.grant(one)
        const first = model.find(({ key }) => Buffer.compare(key, one.key) === 0)
        if (first !== undefined && isSameRange(first, one)) model[model.indexOf(first)] = one
        else model = [...model, one].sort((a, b) => Buffer.compare(a.key, b.key))
      }
      expect(role.row.encode()).toEqual(Role.encode({ name: bytes('r'), keyPermission: model }))
    }),
  )
})

test('extending the allowed keys incrementally equals rebuilding them', () => {
  const ranges = KEYS.flatMap((key) => ENDS.map((end) => keyRange(key, end)))
  fc.assert(
    fc.property(fc.array(permission, { maxLength: 6 }), (permissions) => {
      const extended = allowedKeysOf([])
      for (const one of permissions) allowAlso(extended, one)
      const [actual, expected] = [extended, allowedKeysOf(permissions)].map(({ read, write }) =>
        ranges
          .map((range) => `${coverTogether([read], range)} ${coverTogether([write], range)}`)
          .join(),
      )
      expect(actual).toBe(expected)
    }),
  )
})
