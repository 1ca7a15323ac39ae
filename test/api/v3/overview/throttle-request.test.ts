// Goal: every spelling of an address throttles the same host. Method: parse requests.
import { expect, test } from 'vitest'
import { parseThrottleRequest } from '../../../../src/api/v3/overview/throttle-request.js'
import { ThrottleRequest } from '../../../../src/wire/overviewpb.js'

const parse = (fields: Partial<ThrottleRequest>) =>
  parseThrottleRequest(ThrottleRequest.create(fields))

test.each([
  ['10.0.0.1', '10.0.0.1'],
  ['::ffff:10.0.0.1', '10.0.0.1'],
  ['::FFFF:a00:1', '10.0.0.1'],
  ['[2001:DB8:0:0::1]', '2001:db8::1'],
  ['fe80::01%eth0', 'fe80::1%eth0'],
  ['@', '@'],
])('%s is the host %s', (given, host) => expect(parse({ host: given })).toMatchObject({ host }))

test.each([
  [{}, 'either a user or a host'],
  [{ user: 'a', host: '::1' }, 'either a user or a host'],
  [{ user: 'a'.repeat(1001) }, 'too long'],
  [{ host: '10.0.0.1:2379' }, 'IP address without a port'],
  [{ host: 'web' }, 'IP address without a port'],
])('invalid request %# is rejected', (fields, reason) => expect(parse(fields)).toContain(reason))
