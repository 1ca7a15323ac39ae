import { readPem } from './pem-files.js'

/** Where Go looks for the system's CA bundle on Linux. The first readable file is used. */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
]

/**
 * The system's trusted CAs in PEM, from SSL_CERT_FILE if that is set, as in Go. `undefined` if
 * there are none, in which case the built-in CAs of Node.js apply.
 */
export function systemCas(
  environment: Readonly<Record<string, string | undefined>> = process.env,
): string | undefined {
  const given = environment.SSL_CERT_FILE ?? ''
  for (const file of given === '' ? BUNDLES : [given]) {
    try {
      return readPem(file)
    } catch {
      // Try the next file.
    }
  }
  return undefined
}
