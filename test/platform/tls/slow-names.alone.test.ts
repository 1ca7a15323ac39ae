// Goal: the name of an absent member in a shared certificate does not delay a live member.
// Method: a mock resolver that responds for one name only.
import dns from 'node:dns'
import { syncBuiltinESMExports } from 'node:module'
import { expect, test, vi } from 'vitest'

test('a certificate is accepted while the lookups of its other names hang', async () => {
  const never = new Promise<never>(() => undefined)
  const live = [{ address: '127.0.0.1', family: 4 }]
  vi.spyOn(dns.promises, 'lookupService').mockReturnValue(never)
  const lookup = vi.spyOn(dns.promises, 'lookup')
  lookup.mockImplementation(async (name) => (name === 'live.test' ? (live as never) : never))
  syncBuiltinESMExports()
  const { addressProblem } = await import('../../../src/platform/tls/certificate-names.js')
  const names = { commonName: '', dnsNames: ['absent.test', 'live.test'], ipAddresses: [] }
  for (const _ of [1, 2]) expect(await addressProblem(names, '127.0.0.1')).toBeUndefined()
  expect(lookup.mock.calls.map(([name]) => name)).toEqual(['absent.test', 'live.test', 'live.test'])
})
