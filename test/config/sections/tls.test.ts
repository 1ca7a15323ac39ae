// Goal: the client and peer TLS flags combine correctly. Method: parse command lines, and check the
// resulting settings.
import { expect, test } from 'vitest'
import { configOf, errorOf, given } from '../given.js'

const files = ['--cert-file=c', '--key-file=k', '--peer-cert-file=c', '--peer-key-file=k']

test('a trusted CA alone does not enable certificate authentication', () => {
  const authority = ['--trusted-ca-file=a', '--peer-trusted-ca-file=b']
  const trusting = configOf(given([...files, ...authority]))
  expect(trusting.clientTls).toMatchObject({ trustedCaFile: 'a', certAuth: false })
  expect(trusting.peerTls).toMatchObject({ trustedCaFile: 'b', certAuth: false })
  const asking = configOf(given([...files, ...authority, '--peer-client-cert-auth']))
  expect(asking.clientTls.certAuth).toBe(false)
  expect(asking.peerTls.certAuth).toBe(true)
})

test('automatic TLS applies only without certificate files', () => {
  const auto = ['--auto-tls', '--peer-auto-tls']
  const authorities = ['--trusted-ca-file=a', '--peer-trusted-ca-file=b', '--peer-client-cert-auth']
  const generated = configOf(given(auto))
  expect([generated.clientTls.isAuto, generated.peerTls.isAuto]).toEqual([true, true])
  const both = configOf(given([...auto, ...authorities, ...files]))
  expect(both.clientTls).toMatchObject({ isAuto: false, trustedCaFile: 'a' })
  expect(both.peerTls).toMatchObject({ isAuto: false, trustedCaFile: 'b', certAuth: true })
})

const SECURE = 'https://127.0.0.1:4000'
const CLIENT = [`--listen-client-urls=${SECURE}`, `--advertise-client-urls=${SECURE}`]
const PEER = [`--listen-peer-urls=${SECURE}`]

test.each([
  ['--client-cert-auth', CLIENT],
  ['--client-cert-auth', [`--listen-client-http-urls=${SECURE}`]],
  ['--client-cert-auth', [`--listen-metrics-urls=${SECURE}`]],
  ['--client-cert-auth', [...CLIENT, '--proxy=on']],
  ['--client-cert-allowed-cn=a', CLIENT],
  ['--client-cert-allowed-hostname=a', CLIENT],
  ['--client-crl-file=r', CLIENT],
  ['--peer-client-cert-auth', PEER],
  ['--peer-cert-allowed-cn=a', PEER],
  ['--peer-cert-allowed-hostname=a', PEER],
  ['--peer-crl-file=r', PEER],
])('%s needs a CA file with %j', (flag, listeners) => {
  const prefix = listeners === PEER ? '--peer-' : '--'
  const pair = [`${prefix}cert-file=c`, `${prefix}key-file=k`]
  expect(errorOf(given([flag, ...listeners, ...pair]))).toContain(
    `${flag.split('=')[0]} needs a CA file: set ${prefix}trusted-ca-file`,
  )
  expect(given([flag, ...listeners, ...pair, `${prefix}trusted-ca-file=a`]).kind).toBe('run')
  expect(errorOf(given([flag, ...listeners, `${prefix}auto-tls`]))).toContain(
    `has no effect with ${prefix}auto-tls`,
  )
})
