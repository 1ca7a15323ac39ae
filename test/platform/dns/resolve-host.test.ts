import { expect, test } from 'vitest'
import { preferredAddress, resolveHost } from '../../../src/platform/dns/resolve-host.js'

test('a name with IPv4 and IPv6 addresses resolves to IPv4, as in Go', () => {
  const [first, second] = [
    { address: '::1', family: 6 },
    { address: '127.0.0.1', family: 4 },
  ]
  expect(preferredAddress([first, second])).toBe('127.0.0.1')
  expect(preferredAddress([first])).toBe('::1')
  expect(preferredAddress([])).toBeUndefined()
})

test('an address resolves to itself, and localhost to a loopback address', async () => {
  expect(await resolveHost('fe80::1%lo')).toBe('fe80::1%lo')
  expect(await resolveHost('localhost')).toMatch(/^(127\.0\.0\.1|::1)$/)
})
