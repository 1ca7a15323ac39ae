// Goal: a tenant's settings are read from its role, despite other permissions and in the middle of
// a change. Method: generated and handwritten permissions.
import { expect, test } from 'vitest'
import { bytesFromText } from '../../../src/base/bytes/byte-text.js'
import {
  isTenantName,
  TENANTS_MAX,
  type Tenant,
  tenantChange,
  tenantNameOf,
  tenantOf,
  tenantRole,
  tenantsIn,
} from '../../../src/core/auth/tenant-role.js'
import type { Permission } from '../../../src/wire/mvccpb.js'

const tenant: Tenant = { name: 'shop', prefix: '/shop/', limits: { maxBytes: 1000, maxKeys: 2 } }
const saying = (text: string, rangeEnd = ''): Permission => ({
  permType: 'READ',
  key: bytesFromText(text),
  rangeEnd: bytesFromText(rangeEnd),
})

test('tenant names are validated, and map to and from role names', () => {
  const long = 'a'.repeat(63)
  expect(['a', 'A-1_b.c', '9', long].every(isTenantName)).toBe(true)
  expect(['', '-a', '.a', 'a b', 'a/b', `${long}a`].some(isTenantName)).toBe(false)
  expect(tenantNameOf(tenantRole('shop'))).toBe('shop')
  expect(['shop', 'tenant/', 'tenant/a/b', 'a/tenant/shop'].map(tenantNameOf)).toEqual(
    new Array(4).fill(undefined),
  )
})

test('the newest settings win, and a change revokes the older ones', () => {
  const first = tenantChange(tenant, [])
  expect(first.revoke).toEqual([])
  expect(tenantOf('shop', [first.grant])).toEqual(tenant)
  const changed = { ...tenant, prefix: '/a/', limits: { writesPerSecond: 5 } }
  const second = tenantChange(changed, [first.grant])
  expect(second.revoke).toEqual([first.grant.key])
  const both = [first.grant, second.grant]
  expect([both, [...both].reverse()].map((held) => tenantOf('shop', held))).toEqual([
    ...[changed, changed],
  ])
  const third = tenantChange(tenant, both)
  expect(third.revoke).toHaveLength(2)
  expect(tenantOf('shop', [...both, third.grant])).toEqual(tenant)
})

test('concurrent changes resolve to the same tenant in either order', () => {
  const [one, other] = ['/a', '/b'].map((prefix) => tenantChange({ ...tenant, prefix }, []).grant)
  if (one === undefined || other === undefined) throw new Error('no grant')
  expect(tenantOf('shop', [one, other])?.prefix).toBe('/b')
  expect(tenantOf('shop', [other, one])?.prefix).toBe('/b')
})

test('malformed settings are ignored', () => {
  const good = '{"change":1,"prefix":"/x"}'
  expect(tenantOf('shop', [saying(good)])).toEqual({ name: 'shop', prefix: '/x', limits: {} })
  const others = [
    ...['/a/key', 'null', '7', '{}', '{"change":1}', '{"prefix":"/x"}'],
    ...['{"change":1,"prefix":""}', '{"change":0,"prefix":"/x"}', '{"change":"1","prefix":"/x"}'],
    '{"change":1.5,"prefix":"/x"}',
  ]
  for (const text of others) expect(tenantOf('shop', [saying(text)]), text).toBeUndefined()
  expect(tenantOf('shop', [saying(good, 'end')])).toBeUndefined()
  expect(tenantOf('shop', [])).toBeUndefined()
  const limits = '{"change":1,"prefix":"/x","maxKeys":0,"maxBytes":"5","maxWatches":3,"other":1}'
  expect(tenantOf('shop', [saying(limits)])?.limits).toEqual({ maxWatches: 3 })
})

test('tenants are derived from roles, up to TENANTS_MAX', () => {
  const { grant } = tenantChange(tenant, [])
  const names = ['root', 'tenant/empty', 'tenant/gone', 'tenant/shop']
  const permissions = new Map<string, Permission[]>()
  for (const name of ['root', 'tenant/shop']) permissions.set(name, [grant])
  permissions.set('tenant/empty', [])
  const roles = (roleNames: readonly string[], of = (name: string) => permissions.get(name)) => ({
    roleNames: () => roleNames,
    permissionsOf: of,
  })
  expect(tenantsIn(roles(names))).toEqual([tenant])
  const many = Array.from({ length: TENANTS_MAX + 1 }, (_, at) => tenantRole(`${at}`))
  expect(tenantsIn(roles(many, () => [grant]))).toHaveLength(TENANTS_MAX)
})
