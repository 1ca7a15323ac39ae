import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { isError } from '../../base/any-realm.js'
import { systemReason } from '../../base/system-error.js'
import { decodePem } from '../fs/text-file.js'
import { pemBlocks, pemForOpenssl } from './pem.js'

/** The error for a file that cannot be opened, with etcd's message. */
export function openError(path: string, cause: unknown): Error {
  const reason = systemReason(cause)
  if (reason !== undefined) return new Error(`open ${path}: ${reason}`, { cause })
  return isError(cause) ? cause : new Error(String(cause))
}

/** Reads a whole file. Throws with etcd's message on failure. */
export function readPath(path: string): Buffer {
  try {
    return readFileSync(path)
  } catch (error) {
    throw openError(path, error)
  }
}

/** Reads a PEM file and normalizes its encoding and whitespace. Throws as `readPath` does. */
export const readPem = (path: string): string => decodePem(readPath(path))

/** Like `readPem`, for a certificate chain or a key that is passed to OpenSSL. */
export const readPemForOpenssl = (path: string): string => pemForOpenssl(readPem(path))

/** Changes when the file was written or replaced. Throws as `readPath` does. */
export function fileStamp(path: string): string {
  try {
    const { mtimeMs, size, ino } = statSync(path)
    return `${mtimeMs} ${size} ${ino}`
  } catch (error) {
    throw openError(path, error)
  }
}

const blockTypes = (pem: string): readonly string[] => pemBlocks(pem).map(({ label }) => label)

const isKey = (type: string): boolean => type === 'PRIVATE KEY' || type.endsWith(' PRIVATE KEY')
const SKIPPED = 'after skipping PEM blocks of the following types:'

function certificateProblem(types: readonly string[]): string | undefined {
  if (types.includes('CERTIFICATE')) return undefined
  if (types.length === 0) return 'tls: failed to find any PEM data in certificate input'
  const [only = ''] = types
  if (types.length === 1 && isKey(only))
    return (
      'tls: failed to find certificate PEM data in certificate input, but did find a private ' +
      'key; PEM inputs may have been switched'
    )
  const wanted = 'tls: failed to find "CERTIFICATE" PEM block in certificate input'
  return `${wanted} ${SKIPPED} [${types.join(' ')}]`
}

function keyProblem(types: readonly string[]): string | undefined {
  if (types.some(isKey)) return undefined
  if (types.length === 0) return 'tls: failed to find any PEM data in key input'
  if (types.length === 1 && types[0] === 'CERTIFICATE')
    return 'tls: found a certificate rather than a key in the PEM for the private key'
  const wanted = 'tls: failed to find PEM block with type ending in "PRIVATE KEY" in key input'
  return `${wanted} ${SKIPPED} [${types.join(' ')}]`
}

/**
 * Throws Go's error if the PEM certificate or key is invalid, or if they do not match. OpenSSL
 * alone accepts a certificate and key of different types, and then fails every handshake.
 */
export function assertPair(cert: string, key: string): void {
  const problem = certificateProblem(blockTypes(cert)) ?? keyProblem(blockTypes(key))
  if (problem !== undefined) throw new Error(problem)
  const certificate = new X509Certificate(cert)
  const privateKey = createPrivateKey(key)
  if (certificate.checkPrivateKey(privateKey)) return
  const isSameKind = certificate.publicKey.asymmetricKeyType === privateKey.asymmetricKeyType
  throw new Error(
    isSameKind
      ? 'tls: private key does not match public key'
      : 'tls: private key type does not match public key type',
  )
}

/**
 * Throws if PEM data ends inside a block, as it does while the file is being written. Text after
 * the last block is allowed, unless it starts another block.
 */
export function assertCompletePem(path: string, pem: string): void {
  const lastMarker = pem.split('\n').findLast((line) => line.startsWith('-'))
  const hasBegunAnother = lastMarker?.startsWith('-----END ') === false
  if (hasBegunAnother || pemBlocks(pem).some(({ isComplete }) => !isComplete))
    throw new Error(`${path} is cut off`)
}
