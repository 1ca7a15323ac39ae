// Goal: certificate names are matched as in Go. Method: names and hosts that differ in one detail,
// in the form that Node.js reports them.
import { X509Certificate } from 'node:crypto'
import type { PeerCertificate } from 'node:tls'
import { expect, test } from 'vitest'
import {
  addressProblem,
  distinguishedName,
  matchesHost,
  nameProblem,
  namesOf,
} from '../../../src/platform/tls/certificate-names.js'
import { issue, peerCertificate } from './issuer.js'

const names = (dnsNames: readonly string[], ipAddresses: readonly string[] = [], CN = '') => ({
  commonName: CN,
  dnsNames,
  ipAddresses,
})

test('names are extracted from a peer certificate', () => {
  expect(namesOf({} as PeerCertificate)).toBeUndefined()
  expect(namesOf(peerCertificate({ CN: 'one' }))).toEqual(names([], [], 'one'))
  const text = 'DNS:a.example, IP Address:10.0.0.1, DNS:*.b.example, IP Address:0:0:0:0:0:0:0:1'
  expect(namesOf(peerCertificate({}, text))).toEqual(
    names(['a.example', '*.b.example'], ['10.0.0.1', '::1']),
  )
})

test('a distinguished name is shown without escapes', async () => {
  const { cert } = await issue('', { commonName: '"é, a + b\t", O=c+OU=d' })
  expect(distinguishedName(new X509Certificate(cert).subject)).toBe('CN=é, a + b\t,O=c,OU=d')
  expect(distinguishedName(undefined)).toBe('')
})

test.each([
  [names(['a.example']), 'a.example', true],
  [names(['a.example']), 'A.EXAMPLE', true],
  [names(['a.example']), 'a.example.', true],
  [names(['a.example']), 'b.a.example', false],
  [names(['*.example']), 'a.example', true],
  [names(['*.example']), 'a.b.example', false],
  [names(['*.example']), 'example', false],
  [names([], ['10.0.0.1']), '10.0.0.1', true],
  [names([], ['10.0.0.1']), '10.0.0.2', false],
  [names([], ['::1']), '[0:0::1]', true],
  [names(['10.0.0.1']), '10.0.0.1', false],
  [names([], [], 'a.example'), 'a.example', false],
])('%j matches %s: %s', (certificate, host, isSo) => {
  expect(matchesHost(certificate, host)).toBe(isSo)
})

test('a certificate must have one of the allowed names', () => {
  const refused = 'client certificate authentication failed'
  const one = names(['a.example'], [], 'one')
  const allow = (allowedCommonNames: string[], allowedHostnames: string[]) =>
    nameProblem(one, { allowedCommonNames, allowedHostnames })
  expect(allow([], [])).toBeUndefined()
  expect(allow(['two', 'one'], [])).toBeUndefined()
  expect(allow(['two'], [])).toBe(refused)
  expect(allow([], ['b.example', 'a.example'])).toBeUndefined()
  expect(allow([], ['one'])).toBe(refused)
})

test('a certificate with alternative names must match the remote address', async () => {
  expect(await addressProblem(names([], [], 'any'), '10.9.9.9')).toBeUndefined()
  expect(await addressProblem(names([], ['127.0.0.1']), '::ffff:127.0.0.1')).toBeUndefined()
  expect(await addressProblem(names([], ['::1']), '::1')).toBeUndefined()
  const mapped = namesOf(peerCertificate({}, 'IP Address:0:0:0:0:0:FFFF:7F00:1')) ?? names([])
  expect(await addressProblem(mapped, '127.0.0.1')).toBeUndefined()
  expect(await addressProblem(names([], ['10.0.0.1', '10.0.0.2']), '127.0.0.1')).toBe(
    'x509: certificate is valid for 10.0.0.1, 10.0.0.2, not 127.0.0.1',
  )
  expect(await addressProblem(names([], ['fe80::1']), 'fe80::1%lo')).toBe(
    'x509: certificate is valid for fe80::1, not fe80::1%lo',
  )
  expect(await addressProblem(names(['localhost']), '127.0.0.1')).toBeUndefined()
  expect(await addressProblem(names(['other.invalid'], ['10.0.0.1']), '127.0.0.1')).toBe(
    'tls: "127.0.0.1" does not match any of DNSNames ["other.invalid"]',
  )
})
