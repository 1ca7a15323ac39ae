// Goal: a client has the same address on IPv4 and dual-stack sockets.
import { expect, test } from 'vitest'
import { unmapIpv4 } from '../../../src/base/net/unmap-ipv4.js'

test.each([
  ['::ffff:10.0.0.1', '10.0.0.1'],
  ['::FFFF:10.0.0.1', '10.0.0.1'],
  ['10.0.0.1', '10.0.0.1'],
  ['::ffff:a00:1', '::ffff:a00:1'],
  ['fe80::ffff:10.0.0.1', 'fe80::ffff:10.0.0.1'],
  ['::1', '::1'],
])('%s is %s', (address, plain) => {
  expect(unmapIpv4(address)).toBe(plain)
})
