// Goal: each key and range is charged to exactly the tenants that it belongs to. Method: nested
// tenants, compared with a scan of all prefixes.
import { expect, test } from 'vitest'
import { type TenantAccount, TenantAccounts } from '../../../src/member/tenants/tenant-accounts.js'

const PREFIXES = ['/a/b/', '/', '/a/b/c/d/', '/a/', '/a/d/', '/b/']
const tenantOf = (prefix: string) => ({ name: `of ${prefix}`, prefix, limits: {} })
const accounts = new TenantAccounts(PREFIXES.map(tenantOf))

/** The prefixes of an account and of its enclosing accounts. */
function chain(first: TenantAccount | undefined): string[] {
  const found: string[] = []
  for (let at = first; at !== undefined; at = at.parent) found.push(at.tenant.prefix)
  return found
}
const longestFirst = [...PREFIXES].sort((a, b) => b.length - a.length)

test('a key belongs to all tenants whose prefix it has', () => {
  const keys = [
    '/a',
    '/a/',
    '/a/1',
    '/a/b/',
    '/a/b/c',
    '/a/b/c/d/e',
    '/a/c',
    '/a/d/1',
    '/b/1',
    '/c',
  ]
  for (const key of [...keys, '', 'a', '~'])
    expect(chain(accounts.of(key)), key).toEqual(
      longestFirst.filter((prefix) => key.startsWith(prefix)),
    )
})

test.each([
  ['/a/b/1', '', ['/a/b/', '/a/', '/']],
  ['/a/b/', '/a/b0', ['/a/b/', '/a/', '/']],
  ['/a/b/1', '/a/b1', ['/a/', '/']],
  ['/a/b/1', '/a/d/2', ['/a/', '/']],
  ['/a/b/1', '/b/1', ['/']],
  ['/a/b/1', '\0', []],
  ['~', '~1', []],
])('finds the tenants of the range from %j to %j', (key, end, prefixes) => {
  expect(chain(accounts.ofRange(key, end))).toEqual(prefixes)
})

test('a tenant keeps its usage when others are added and its limits change', () => {
  const [first] = accounts.all
  if (first !== undefined) first.usage.bytes = 7
  const changed = { ...tenantOf('/'), limits: { maxKeys: 3 } }
  const others = [tenantOf('/new/'), changed, { ...tenantOf('/a/'), name: 'another' }]
  const after = new TenantAccounts(others, accounts.all)
  expect(after.all.map(({ start, usage }) => [start, usage.bytes])).toEqual([
    ['/', 7],
    ['/a/', 0],
    ['/new/', 0],
  ])
  expect(after.all[0]?.tenant.limits).toEqual({ maxKeys: 3 })
})
