// Goal: a host name resolves to an address with the same port, and each failed attempt is logged.
// Method: localhost, and a lookup that fails for a while.
import { expect, test } from 'vitest'
import { dnsResolver } from '../../../src/config/urls/resolve-host.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { lookupError } from '../../support/system-errors.js'

test('localhost resolves to a loopback address and keeps its port', async () => {
  const resolve = dnsResolver(new MemoryLog())
  expect(await resolve('localhost:2380')).toMatch(/^(127\.0\.0\.1|\[::1\]):2380$/)
})

test('an address without a port is rejected without a lookup', async () => {
  await expect(dnsResolver(new MemoryLog())('somewhere')).rejects.toThrow(
    'address somewhere: missing port in address',
  )
})

/** A lookup that succeeds from attempt `first` on. */
const findFrom = (first: number) => {
  let attempt = 0
  return async (hostname: string): Promise<string> => {
    attempt += 1
    if (attempt >= first) return '192.0.2.1'
    throw lookupError('ENOTFOUND', hostname)
  }
}

test('each attempt that fails is logged with the host and the reason', async () => {
  const log = new MemoryLog()
  const resolve = dnsResolver(log, { intervalMs: 1, find: findFrom(3) })
  expect(await resolve('late.test:2380')).toBe('192.0.2.1:2380')
  const error = 'lookup late.test: no such host'
  expect(log.lines).toMatchObject([
    { message: 'failed to resolve URL Host', fields: { host: 'late.test:2380', error } },
    { message: 'failed to resolve URL Host', fields: { host: 'late.test:2380', error } },
  ])
})

test('resolution eventually fails with the reason', async () => {
  const find = findFrom(Number.POSITIVE_INFINITY)
  const resolve = dnsResolver(new MemoryLog(), { intervalMs: 1, find })
  await expect(resolve('never.test:1')).rejects.toThrow('lookup never.test: no such host')
})
