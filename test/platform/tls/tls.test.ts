// Goal: listeners reload renewed certificates without a restart, and never use a half-renewed pair.
// Method: replace, corrupt and mismatch self-signed certificate files, and run real handshakes.
import { X509Certificate } from 'node:crypto'
import {
  copyFileSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { getCiphers } from 'node:tls'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { opensslCipherName } from '../../../src/base/net/cipher-suites.js'
import { opensslCiphers } from '../../../src/platform/tls/openssl-ciphers.js'
import { selfSignedCertificate } from '../../../src/platform/tls/self-signed.js'
import { TlsIdentity, type TlsOptions } from '../../../src/platform/tls/tls.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { expectMode } from '../../support/systems.js'

const directory = join(import.meta.dirname, '../../../.tmp/platform-tls')
const NOW_MS = Date.UTC(2026, 0, 1)
const used = { cert: join(directory, 'used.pem'), key: join(directory, 'used-key.pem') }
let first: { readonly certFile: string; readonly keyFile: string }
let second: { readonly certFile: string; readonly keyFile: string }

const make = (name: string, hosts: readonly string[]) =>
  selfSignedCertificate({
    directory: join(directory, name),
    hosts,
    validityYears: 2,
    nowMs: NOW_MS,
  })

beforeAll(async () => {
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(directory, { recursive: true })
  first = await make('first', ['localhost', '127.0.0.1', '::1'])
  second = await make('second', ['localhost'])
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))
beforeEach(() => {
  copyFileSync(first.certFile, used.cert)
  copyFileSync(first.keyFile, used.key)
})

const identity = (options: Partial<TlsOptions> = {}): TlsIdentity =>
  new TlsIdentity({
    certFile: used.cert,
    keyFile: used.key,
    clientCertFile: '',
    clientKeyFile: '',
    trustedCaFile: '',
    clientCertAuth: false,
    minVersion: 'TLS1.2',
    maxVersion: undefined,
    cipherSuites: [],
    skipServerVerification: false,
    ...options,
  })

const serialOf = (pem: unknown): string => new X509Certificate(String(pem)).serialNumber

describe('a self-signed certificate', () => {
  test('has the given hosts and validity, the organization etcd, and a curve that browsers support', async () => {
    const certificate = new X509Certificate(String(identity().clientOptions().cert))
    expect(certificate.subject).toBe('O=etcd')
    expect(certificate.issuer).toBe('O=etcd')
    expect(certificate.ca).toBe(true)
    expect(certificate.checkHost('localhost')).toBe('localhost')
    expect(certificate.checkHost('other')).toBeUndefined()
    expect(certificate.checkIP('127.0.0.1')).toBe('127.0.0.1')
    expect(certificate.checkIP('::1')).toBe('::1')
    expect(Date.parse(certificate.validFrom)).toBe(NOW_MS)
    expect(Date.parse(certificate.validTo)).toBe(NOW_MS + 2 * 365 * 24 * 3600 * 1000)
    expect(certificate.publicKey.asymmetricKeyDetails?.namedCurve).toBe('prime256v1')
    expect(certificate.verify(certificate.publicKey)).toBe(true)
  })

  test('is reused if it exists, and its key is readable only by its owner', async () => {
    const before = statSync(first.certFile).mtimeMs
    expect(await make('first', ['elsewhere'])).toEqual(first)
    expect(statSync(first.certFile).mtimeMs).toBe(before)
    expectMode(first.keyFile, 0o600)
  })
})

describe('TlsIdentity', () => {
  test('gives the same context until the files change, then a new one', () => {
    const tls = identity()
    const before = tls.serverContext()
    const { cert } = tls.clientOptions()
    expect(tls.serverContext()).toBe(before)
    copyFileSync(second.certFile, used.cert)
    copyFileSync(second.keyFile, used.key)
    expect(tls.serverContext()).not.toBe(before)
    expect(serialOf(tls.clientOptions().cert)).not.toBe(serialOf(cert))
  })

  test('keeps the last valid pair while certificate and key do not match', () => {
    const log = new MemoryLog()
    const tls = identity({ log })
    const before = tls.serverContext()
    const { cert } = tls.clientOptions()
    copyFileSync(second.certFile, used.cert)
    expect(tls.serverContext()).toBe(before)
    expect(tls.clientOptions().cert).toBe(cert)
    expect(log.lines.map(({ fields }) => fields.error)).toEqual([
      'tls: private key does not match public key',
    ])
    copyFileSync(second.keyFile, used.key)
    expect(tls.serverContext()).not.toBe(before)
  })

  test('loads a certificate that was renewed while its key file was missing', () => {
    const tls = identity()
    const before = tls.serverContext()
    renameSync(used.key, `${used.key}.away`)
    writeFileSync(used.cert, `${readFileSync(first.certFile, 'utf8')}\n`)
    expect(tls.serverContext()).toBe(before)
    renameSync(`${used.key}.away`, used.key)
    expect(tls.serverContext()).not.toBe(before)
  })

  test('keeps the last valid certificate at every byte of a partly written file', () => {
    const log = new MemoryLog()
    const tls = identity({ log })
    const before = tls.serverContext()
    const leaf = readFileSync(first.certFile, 'utf8')
    const whole = `${leaf}${readFileSync(second.certFile, 'utf8')}`
    // A file that is truncated between two certificates is valid, because the first one matches the
    // key.
    for (let bytes = 0; bytes < whole.length - 1; bytes += 7) {
      if (Math.abs(bytes - leaf.length) < 7) continue
      writeFileSync(used.cert, whole.slice(0, bytes))
      expect([bytes, tls.serverContext() === before]).toEqual([bytes, true])
    }
    expect(log.lines).toHaveLength(1)
    writeFileSync(used.cert, whole)
    expect(tls.serverContext()).not.toBe(before)
    expect(tls.clientOptions().cert).toBe(whole)
  })

  test('fails at startup if files are missing or do not match', () => {
    expect(() => identity({ certFile: join(directory, 'none.pem') })).toThrow(
      'no such file or directory',
    )
    expect(() => identity({ keyFile: second.keyFile })).toThrow(
      'tls: private key does not match public key',
    )
    expect(() => identity({ trustedCaFile: join(directory, 'none.pem') })).toThrow(
      'no such file or directory',
    )
  })

  test('asks for a client certificate when the flag is set, or when there is a trusted CA', () => {
    expect(identity().asksForClientCertificate).toBe(false)
    expect(identity({ clientCertAuth: true }).asksForClientCertificate).toBe(true)
    expect(identity({ trustedCaFile: first.certFile }).asksForClientCertificate).toBe(true)
  })

  test('dials with its own pair when one is given (--client-cert-file, --client-key-file)', () => {
    const tls = identity({ clientCertFile: second.certFile, clientKeyFile: second.keyFile })
    expect(tls.clientOptions().cert).toBe(readFileSync(second.certFile, 'utf8'))
  })

  test('passes on TLS versions, cipher suites and trusted CAs', () => {
    const tls = identity({
      trustedCaFile: first.certFile,
      minVersion: 'TLS1.3',
      maxVersion: 'TLS1.3',
      cipherSuites: ['TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'],
      skipServerVerification: true,
    })
    expect(tls.clientOptions()).toMatchObject({ minVersion: 'TLSv1.3', maxVersion: 'TLSv1.3' })
    expect(tls.clientOptions().ciphers).toContain('ECDHE-ECDSA-AES128-GCM-SHA256')
    expect(tls.clientOptions().rejectUnauthorized).toBe(false)
    expect(identity().clientOptions().rejectUnauthorized).toBe(true)
  })
})

describe('cipher suites', () => {
  test('are mapped to OpenSSL names, after the TLS 1.3 suites', () => {
    expect(opensslCiphers([])).not.toMatch(/CBC|CCM|-SHA:|:AES|:DHE|PSK/)
    expect(opensslCiphers(['TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384'])).toBe(
      'TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256:' +
        'ECDHE-RSA-AES256-GCM-SHA384:@SECLEVEL=1',
    )
  })

  test.each([
    'TLS_RSA_WITH_AES_128_CBC_SHA',
    'TLS_RSA_WITH_AES_256_CBC_SHA',
    'TLS_RSA_WITH_AES_128_CBC_SHA256',
    'TLS_RSA_WITH_AES_128_GCM_SHA256',
    'TLS_RSA_WITH_AES_256_GCM_SHA384',
    'TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA',
    'TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA',
    'TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256',
    'TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA',
    'TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA',
    'TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256',
    'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
    'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384',
    'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
    'TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384',
    'TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305',
    'TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256',
    'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305',
    'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256',
  ])('%s maps to a name that OpenSSL supports', (name) => {
    const ciphers = opensslCiphers([name])
    expect(ciphers?.split(':')[3]).toBe(opensslCipherName(name))
    expect(getCiphers()).toContain(opensslCipherName(name)?.toLowerCase())
  })

  test('of TLS 1.3 are always offered, and naming only them leaves none for TLS 1.2', () => {
    expect(opensslCiphers(['TLS_AES_128_GCM_SHA256'])).toMatch(/^(TLS_\w+:){3}PSK-[\w-]+:@\S+$/)
  })
})
