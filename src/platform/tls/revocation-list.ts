import { failureText } from '../../base/failure-text.js'
import type { Log } from '../../ports/log.js'
import { decodePem } from '../fs/text-file.js'
import { attributesOf, type Certificate, parseCertificate } from './certificate.js'
import { DER, type DerElement, derChildren, derElement, derNext } from './der.js'
import { type PemBlock, pemBlocks } from './pem.js'
import { fileStamp, readPath } from './pem-files.js'

/** Why one of these certificates (DER) counts as revoked, or `undefined`. */
export type RevocationCheck = (certificates: readonly Buffer[]) => string | undefined

type CertificateId = Pick<Certificate, 'issuer' | 'serial'>

/**
 * A serial number of this many bytes is random, so no other CA has issued it. It stays revoked
 * whichever CA has signed the list, as when a new CA takes over the list of its predecessor.
 */
const RANDOM_SERIAL_BYTES = 8

/** The entries of one list. */
interface IssuerList {
  /** The issuer's name, as `attributesOf` returns it. */
  readonly issuer: readonly string[]
  /** In lower-case hex, without leading zero bytes. */
  readonly serials: ReadonlySet<string>
}

/**
 * Whether the list revokes the certificate. Issuers are not compared byte for byte, because Go's
 * tools encode the name of a list again, and drop the attributes that they do not know.
 */
function revokes({ issuer, serials }: IssuerList, certificate: CertificateId): boolean {
  if (!serials.has(certificate.serial)) return false
  if (certificate.serial.length >= 2 * RANDOM_SERIAL_BYTES) return true
  const attributes = attributesOf(Buffer.from(certificate.issuer, 'latin1'))
  return issuer.every((attribute) => attributes.includes(attribute))
}

/** Saves parsing the certificates of all open connections at each check. */
const knownIds = new WeakMap<Buffer, CertificateId>()

/** Undefined if the certificate is malformed. */
function idOf(der: Buffer): CertificateId | undefined {
  try {
    const { issuer, serial } = knownIds.get(der) ?? parseCertificate(der)
    knownIds.set(der, { issuer, serial })
    return { issuer, serial }
  } catch {
    return undefined
  }
}

const checkOf =
  (lists: readonly IssuerList[]): RevocationCheck =>
  (certificates) => {
    const revoked = certificates.map(idOf).find((id) => id && lists.some((one) => revokes(one, id)))
    return revoked && `transport: certificate serial ${revoked.serial} revoked`
  }

/**
 * A file of CRLs in DER or PEM, reloaded before each check if it has changed. As in etcd, the
 * signature and the expiry of a list are not checked.
 */
export class RevocationList {
  readonly #file: string
  readonly #log: Log | undefined
  #stamp = ''
  #revoked: readonly IssuerList[] | undefined
  #isReported = false

  constructor(file: string, log?: Log) {
    this.#file = file
    this.#log = log
  }

  /**
   * Why this certificate is rejected, or `undefined`. If the file is unreadable or partly written,
   * the last good list stays in force. Without one, every certificate is rejected, as in etcd.
   * Cost: constant, unless the file has changed and must be parsed.
   */
  problem(presented: readonly Buffer[]): string | undefined {
    const unreadable = this.#refresh()
    return this.#revoked === undefined ? unreadable : checkOf(this.#revoked)(presented)
  }

  /** A check against the last good list, for many connections. It does not touch the file. */
  currentCheck(): RevocationCheck {
    this.#refresh()
    return checkOf(this.#revoked ?? [])
  }

  /** The serial numbers of the last good list; undefined if there has been none. */
  currentSerials(): readonly string[] | undefined {
    this.#refresh()
    return this.#revoked?.flatMap(({ serials }) => [...serials])
  }

  #refresh(): string | undefined {
    try {
      const stamp = fileStamp(this.#file)
      if (stamp === this.#stamp) return undefined
      this.#revoked = parseRevocationLists(readPath(this.#file))
      this.#stamp = stamp
      this.#isReported = false
      return undefined
    } catch (error) {
      const text = failureText(error)
      if (!this.#isReported)
        this.#log?.warn(
          this.#revoked === undefined
            ? 'revocation list cannot be read; every certificate is rejected'
            : 'revocation list cannot be read; the last good one stays in force',
          { 'crl-file': this.#file, error: text },
        )
      this.#isReported = true
      return text
    }
  }
}

/**
 * All lists of a file in DER or PEM. Throws if any is truncated or malformed. Time and memory grow
 * with the file: 100,000 entries take less than 0.1 s.
 */
export function parseRevocationLists(bytes: Buffer): readonly IssuerList[] {
  const text = bytes[0] === DER.sequence ? '' : decodePem(bytes).replace(/^[ \t]+/gm, '')
  const blocks = pemBlocks(text).filter(({ label }) => label === 'X509 CRL')
  return (blocks.length === 0 ? [bytes] : blocks.map(fromPem)).flatMap(listsIn)
}

function fromPem({ isComplete, der }: PemBlock): Buffer {
  if (der === undefined)
    throw new Error(isComplete ? 'x509: malformed crl' : 'x509: crl is cut off')
  return der
}

function listsIn(der: Buffer): IssuerList[] {
  const lists: IssuerList[] = []
  let at = 0
  do {
    if (der[at] !== DER.sequence)
      throw new Error(at === 0 ? 'x509: malformed crl' : 'x509: trailing data after CRL')
    const list = derElement(der, at, der.length)
    lists.push(parseList(der, list))
    at = list.end
  } while (at < der.length)
  return lists
}

function parseList(der: Buffer, list: DerElement): IssuerList {
  const fields = derChildren(der, derNext(derChildren(der, list), DER.sequence))
  // The version, the times and the extensions have other tags.
  const [, issuer, entries] = [...fields].filter(({ tag }) => tag === DER.sequence)
  if (issuer === undefined) throw new Error('x509: malformed crl')
  const serials = new Set<string>()
  for (const entry of entries === undefined ? [] : derChildren(der, entries)) {
    const serial = derElement(der, entry.start, entry.end)
    if (serial.tag !== DER.integer) throw new Error('x509: malformed crl')
    let { start } = serial
    while (start < serial.end && der[start] === 0) start++
    serials.add(der.toString('hex', start, serial.end))
  }
  return { issuer: attributesOf(der.subarray(issuer.start, issuer.end)), serials }
}
