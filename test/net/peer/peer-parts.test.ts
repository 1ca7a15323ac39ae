/** Goal: the helpers of the peer transport follow etcd's rules. Method: examples. */
import { describe, expect, test } from 'vitest'
import { goDuration } from '../../../src/base/format/go-duration.js'
import { UrlPicker } from '../../../src/net/peer/context/url-picker.js'
import { networkErrorText } from '../../../src/net/peer/http/dial.js'
import { incompatibility, supportsStreams } from '../../../src/net/peer/protocol/compatibility.js'
import { lookupError, socketError } from '../../support/system-errors.js'

describe('compatibility', () => {
  const local = { serverVersion: '3.5.0', minClusterVersion: '3.0.0', clusterIdText: 'abc' }

  test.each([
    [{}, undefined],
    [{ serverVersion: '3.7.1' }, undefined],
    [{ serverVersion: '3.0.0' }, undefined],
    [{ serverVersion: '2.3.8', minClusterVersion: '2.2.0' }, 'incompatible version'],
    [{ serverVersion: '3.6.0-alpha.0', minClusterVersion: '3.5.99' }, undefined],
    [{ minClusterVersion: '4.0.0' }, 'incompatible version'],
    [{ minClusterVersion: undefined }, undefined],
    [{ serverVersion: '' }, 'incompatible version'],
    [{ clusterIdText: 'abd' }, 'cluster ID mismatch'],
    [{ clusterIdText: undefined }, 'cluster ID mismatch'],
    [{ serverVersion: '1.0.0', clusterIdText: 'abd' }, 'incompatible version'],
  ])('of %o is %s', (change, expected) => {
    expect(incompatibility({ ...local, ...change }, 'abc')).toBe(expected)
  })

  test('streams are supported from version 2.1 on', () => {
    const versions = [undefined, '2.0.13', '2.1.0', '3.5.33', '4.0.0', 'x']
    expect(versions.map(supportsStreams)).toEqual([false, false, true, true, true, false])
  })
})

describe('the URL picker', () => {
  test('keeps a URL until it fails, and advances only once for repeated reports', () => {
    const picker = new UrlPicker(['http://a:1', 'http://b:1'])
    const first = picker.pick()
    expect(picker.pick().host).toBe('a:1')
    picker.unreachable(first)
    picker.unreachable(first)
    expect(picker.pick().host).toBe('b:1')
    picker.unreachable(picker.pick())
    expect(picker.pick().host).toBe('a:1')
  })

  test('restarts after an update, and ignores failures of old URLs', () => {
    const picker = new UrlPicker(['http://a:1', 'http://b:1'])
    const old = picker.pick()
    picker.update(['http://c:1', 'http://d:1'])
    picker.unreachable(old)
    expect(picker.pick().host).toBe('c:1')
  })

  test('treats a peer without URLs as unreachable', () => {
    expect(new UrlPicker([]).pick().problem).toBeDefined()
  })
})

test.each([
  [0, '0s'],
  [0.0000004, '0s'],
  [0.0005, '500ns'],
  [0.416079, '416.079µs'],
  [15.701311, '15.701311ms'],
  [1500, '1.5s'],
  [90_000, '1m30s'],
  [3_723_500, '1h2m3.5s'],
  [-2000, '-2s'],
])('%d ms is formatted as the Go duration %s', (milliseconds, text) => {
  expect(goDuration(milliseconds)).toBe(text)
})

const REMOTE = { address: '10.0.0.1', port: 1 }

test.each([
  [
    socketError('ECONNREFUSED', 'connect', { address: '::1', port: 2380 }),
    'dial tcp ::1:2380: connect: connection refused',
  ],
  [socketError('ECONNRESET', 'read'), 'read: connection reset by peer'],
  [socketError('EPIPE', 'write'), 'write: broken pipe'],
  [lookupError('ENOTFOUND', 'x.invalid'), 'dial tcp: lookup x.invalid: no such host'],
  [socketError('ETIMEDOUT', 'connect', REMOTE), 'dial tcp 10.0.0.1:1: i/o timeout'],
  [
    socketError('EHOSTUNREACH', 'connect', REMOTE),
    'dial tcp 10.0.0.1:1: connect: no route to host',
  ],
  [socketError('ETIMEDOUT', 'read'), 'i/o timeout'],
  [lookupError('EAI_AGAIN', 'x.invalid'), 'getaddrinfo EAI_AGAIN x.invalid'],
])('%s is formatted as %s', (error, text) => {
  expect(networkErrorText(error)).toBe(text)
})
