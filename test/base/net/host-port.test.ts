import { expect, test } from 'vitest'
import { joinHostPort } from '../../../src/base/net/host-port.js'

test.each([
  ['127.0.0.1', 2379, '127.0.0.1:2379'],
  ['one.test', '2379', 'one.test:2379'],
  ['::1', 2379, '[::1]:2379'],
  ['', 2379, ':2379'],
])('%j and %j are %s', (host, port, text) => {
  expect(joinHostPort(host, port)).toBe(text)
})
