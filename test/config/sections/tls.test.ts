// Goal: the client and peer TLS flags combine correctly. Method: parse command lines, and check the
// resulting settings.
import { expect, test } from 'vitest'
import { configOf, given } from '../given.js'

const files = ['--cert-file=c', '--key-file=k', '--peer-cert-file=c', '--peer-key-file=k']

test('a trusted CA alone does not enable certificate authentication', () => {
  const authority = ['--trusted-ca-file=a', '--peer-trusted-ca-file=b']
  const trusting = configOf(given([...files, ...authority]))
  expect(trusting.clientTls).toMatchObject({ trustedCaFile: 'a', certAuth: false })
  expect(trusting.peerTls).toMatchObject({ trustedCaFile: 'b', certAuth: false })
  const asking = configOf(given([...files, ...authority, '--client-cert-auth']))
  expect(asking.clientTls.certAuth).toBe(true)
  expect(asking.peerTls.certAuth).toBe(false)
})

test('a listener with automatic TLS requests no client certificate', () => {
  const auto = ['--auto-tls', '--peer-auto-tls', '--client-cert-auth', '--peer-client-cert-auth']
  const authorities = ['--trusted-ca-file=a', '--peer-trusted-ca-file=b', '--client-crl-file=r']
  const { clientTls, peerTls } = configOf(
    given([...auto, ...authorities, '--peer-cert-allowed-cn=x', '--peer-crl-file=r']),
  )
  const none = { isAuto: true, trustedCaFile: '', certAuth: false, revocationListFile: '' }
  expect(clientTls).toMatchObject(none)
  expect(peerTls).toMatchObject({ ...none, allowedCommonNames: [] })
  // Certificate files take precedence, along with all certificate settings.
  const both = configOf(given([...auto, ...authorities, ...files]))
  expect(both.clientTls).toMatchObject({ isAuto: false, trustedCaFile: 'a', certAuth: true })
})
