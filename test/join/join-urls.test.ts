// Goal: an address of --join without a scheme uses TLS only where TLS is configured. Method: parsed flags.
import { expect, test } from 'vitest'
import { asPeerUrl, clientTlsFor } from '../../src/join/join-urls.js'
import { configOf, given } from '../config/given.js'

const configWith = (...flags: string[]) => configOf(given(flags))

test('a client endpoint without a scheme uses TLS only if client TLS is configured', () => {
  const peersOnly = configWith('--peer-trusted-ca-file=peer-ca')
  expect(clientTlsFor('a:1', peersOnly)).toBeUndefined()
  expect(clientTlsFor('unix://a:1', peersOnly)).toBeUndefined()
  expect(clientTlsFor('https://a:1', peersOnly)).toMatchObject({ caFile: 'peer-ca' })
  expect(clientTlsFor('a:1', configWith('--trusted-ca-file=ca'))).toMatchObject({ caFile: 'ca' })
  const files = configWith('--cert-file=c', '--key-file=k')
  expect(clientTlsFor('a:1', files)).toMatchObject({ certFile: 'c', keyFile: 'k' })
  expect(clientTlsFor('a:1', configWith('--auto-tls'))).toMatchObject({ skipVerify: true })
})

test('a peer URL without a scheme takes the scheme of the advertised peer URL', () => {
  const url = 'https://b:2'
  const secure = configWith(
    `--initial-advertise-peer-urls=${url}`,
    `--initial-cluster=default=${url}`,
  )
  expect(asPeerUrl('a:1', configWith())).toBe('http://a:1')
  expect(asPeerUrl('[::1]:1', secure)).toBe('https://[::1]:1')
  expect(asPeerUrl('http://a:1', secure)).toBe('http://a:1')
})
