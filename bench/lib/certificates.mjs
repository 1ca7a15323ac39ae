/** Certificates for the members and clients of a benchmark. Needs `openssl`. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { scratchFile } from './scratch.mjs'

const KEY_OPTIONS = {
  rsa: ['-newkey', 'rsa:2048'],
  ecdsa: ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256'],
}

/**
 * Creates a CA, and one certificate that every server and client uses. Like kubeadm's, the keys are
 * RSA 2048 by default, and the subject may administer a Kubernetes cluster.
 * @param {'rsa' | 'ecdsa'} [keyType]
 * @returns {{ca: string, cert: string, key: string}} the paths of the files
 */
export function createCertificates(keyType = 'rsa') {
  const directory = mkdtempSync(scratchFile(`certificates-${process.pid}-`))
  const [ca, caKey, cert, key] = ['ca.crt', 'ca.key', 'tls.crt', 'tls.key'].map((name) =>
    join(directory, name),
  )
  const create = (...args) =>
    execFileSync('openssl', ['req', '-x509', ...KEY_OPTIONS[keyType], '-nodes', ...args], {
      stdio: 'pipe',
    })
  create('-subj', '/CN=ca', '-out', ca, '-keyout', caKey)
  create(
    ...['-subj', '/O=system:masters/CN=bench', '-out', cert, '-keyout', key],
    ...['-CA', ca, '-CAkey', caKey, '-addext', 'basicConstraints=CA:FALSE'],
    ...['-addext', 'subjectAltName=IP:127.0.0.1'],
  )
  return { ca, cert, key }
}

/** The flags of a member that requires certificates from its clients and peers. */
export const mutualTlsFlags = ({ ca, cert, key }) =>
  ['', 'peer-'].flatMap((port) => [
    `--${port}cert-file=${cert}`,
    `--${port}key-file=${key}`,
    `--${port}trusted-ca-file=${ca}`,
    `--${port}client-cert-auth`,
  ])
