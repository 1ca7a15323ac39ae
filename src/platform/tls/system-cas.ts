import { readdirSync, statSync } from 'node:fs'
import { delimiter, join } from 'node:path'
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

/** As in Go, files and directories that cannot be read are skipped. */
function attempt<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

/** The CAs that Node.js trusts by default, in PEM. They follow its option `--use-system-ca`. */
export function nodeCas(): string {
  const tls: { rootCertificates: readonly string[]; getCACertificates?: () => string[] } =
    process.getBuiltinModule('node:tls')
  return (tls.getCACertificates?.() ?? tls.rootCertificates).join('\n')
}

/** The CAs in NODE_EXTRA_CA_CERTS, in PEM. */
export const extraCas = (): string =>
  attempt(() => readPem(process.env.NODE_EXTRA_CA_CERTS ?? '')) ?? ''

function bundle(): string {
  const given = process.env.SSL_CERT_FILE
  for (const file of given ? [given] : BUNDLES) {
    const pem = attempt(() => readPem(file))
    if (pem !== undefined) return pem
  }
  return nodeCas()
}

function filesIn(directory: string): string[] {
  const paths = (attempt(() => readdirSync(directory)) ?? []).map((name) => join(directory, name))
  // Reading a pipe could block forever.
  return paths.map((path) => attempt(() => (statSync(path).isFile() ? readPem(path) : '')) ?? '')
}

/**
 * The system's CAs in PEM: SSL_CERT_FILE or the system's bundle, or without either the CAs of
 * Node.js; and in addition SSL_CERT_DIR and NODE_EXTRA_CA_CERTS. Each call reads the files.
 */
export function systemCas(): string {
  const directories = process.env.SSL_CERT_DIR?.split(delimiter) ?? []
  return [...new Set([bundle(), ...directories.flatMap(filesIn), extraCas()])].join('\n')
}
