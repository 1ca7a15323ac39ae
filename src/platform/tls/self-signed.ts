import { webcrypto } from 'node:crypto'
import { existsSync, mkdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { writeFileAtomically } from '../fs/atomic-write.js'

const YEAR_MS = 365 * 24 * 3600 * 1000
/** Supported by every TLS client. etcd uses P-521, which Chromium rejects. */
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }

interface SelfSignedOptions {
  /** Directory of cert.pem and key.pem, created if missing. Existing files are reused. */
  readonly directory: string
  /** Host names and IP addresses that the certificate is for. */
  readonly hosts: readonly string[]
  /** At least 1. */
  readonly validityYears: number
  readonly nowMs: number
}

/**
 * A self-signed certificate of the organisation etcd for `--auto-tls` and `--peer-auto-tls`.
 */
export async function selfSignedCertificate(
  options: SelfSignedOptions,
): Promise<{ readonly certFile: string; readonly keyFile: string }> {
  const certFile = join(options.directory, 'cert.pem')
  const keyFile = join(options.directory, 'key.pem')
  if (existsSync(certFile) && existsSync(keyFile)) return { certFile, keyFile }
  // Load the certificate library lazily; its dependency injection needs reflect-metadata first. Use
  // `require`, because dynamic import does not work in code from the V8 code cache.
  const load = createRequire(import.meta.url)
  load('reflect-metadata')
  const x509 = load('@peculiar/x509') as typeof import('@peculiar/x509')
  x509.cryptoProvider.set(webcrypto)
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: Buffer.from(webcrypto.getRandomValues(new Uint8Array(16))).toString('hex'),
    name: 'O=etcd',
    notBefore: new Date(options.nowMs),
    notAfter: new Date(options.nowMs + options.validityYears * YEAR_MS),
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(
        x509.KeyUsageFlags.digitalSignature |
          x509.KeyUsageFlags.keyCertSign |
          x509.KeyUsageFlags.keyEncipherment,
        true,
      ),
      new x509.ExtendedKeyUsageExtension([
        x509.ExtendedKeyUsage.serverAuth,
        x509.ExtendedKeyUsage.clientAuth,
      ]),
      new x509.SubjectAlternativeNameExtension(
        options.hosts.map((host) => ({
          type: isIP(host) === 0 ? ('dns' as const) : ('ip' as const),
          value: host,
        })),
      ),
    ],
  })
  const pkcs8 = Buffer.from(await webcrypto.subtle.exportKey('pkcs8', keys.privateKey))
  mkdirSync(options.directory, { recursive: true, mode: 0o700 })
  writeFileAtomically(certFile, `${certificate.toString('pem')}\n`, 0o644)
  writeFileAtomically(keyFile, pem('PRIVATE KEY', pkcs8), 0o600)
  return { certFile, keyFile }
}

function pem(label: string, der: Buffer): string {
  const lines = der.toString('base64').match(/.{1,64}/g) ?? []
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`
}
