// Goal: CORS and the DNS rebinding protection behave as in etcd. Method: requests with different
// settings.
import { expect, test } from 'vitest'
import { createHttpAccess, withoutPort } from '../../../src/base/net/http-access.js'

const ALLOWED = [
  ...['Access-Control-Allow-Headers', 'accept, content-type, authorization'],
  ...['Access-Control-Allow-Methods', 'POST, GET, OPTIONS, PUT, DELETE'],
]
const open = { corsOrigins: [], hostWhitelist: [], isSecure: false }

test('an allowed origin gets CORS headers', () => {
  const one = 'https://one.test'
  const forAll = [...ALLOWED, 'Access-Control-Allow-Origin', '*']
  for (const corsOrigins of [[], ['*'], [one, '*']]) {
    const access = createHttpAccess({ ...open, corsOrigins })
    expect([access('any', undefined), access('any', 'https://two.test')]).toEqual([forAll, forAll])
  }
  const access = createHttpAccess({ ...open, corsOrigins: [one, 'https://two.test'] })
  expect(access('any', one)).toEqual([...ALLOWED, 'Access-Control-Allow-Origin', one])
  expect([access('any', 'https://three.test'), access('any', undefined)]).toEqual([[], []])
})

test('a plaintext request must name a whitelisted host', () => {
  const settings = { ...open, hostWhitelist: ['one.test', '::1'] }
  const access = createHttpAccess(settings)
  const isServed = (host: string | undefined) => access(host, undefined) !== undefined
  expect(['one.test', 'one.test:2379', '[::1]:2379', '[::1]', '::1'].map(isServed)).toEqual(
    Array.from({ length: 5 }, () => true),
  )
  expect([undefined, '', 'two.test', 'one.test.two.test:2379'].map(isServed)).toEqual(
    Array.from({ length: 4 }, () => false),
  )
  for (const lax of [{ isSecure: true }, { hostWhitelist: ['one.test', '*'] }])
    expect(createHttpAccess({ ...settings, ...lax })('two.test', undefined)).toBeDefined()
})

test.each([
  ['one.test:80', 'one.test'],
  ['one.test:', 'one.test'],
  ['one.test', 'one.test'],
  ['[::1]:80', '::1'],
  ['::1:80', '::1:80'],
  ['one.test:http', 'one.test:http'],
])('the host of %s is %s', (host, name) => {
  expect(withoutPort(host)).toBe(name)
})
