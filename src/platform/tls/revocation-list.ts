import { failureText } from '../../base/failure-text.js'
import type { Log } from '../../ports/log.js'
import { decodePem } from '../fs/text-file.js'
import { parseCertificate } from './certificate.js'
import { DER, type DerElement, derChildren, derElement, derNext } from './der.js'
import { type PemBlock, pemBlocks } from './pem.js'
import { fileStamp, readPath } from './pem-files.js'

/** How often open connections are compared with a revocation list, ms. */
export const REVOCATION_INTERVAL_MS = 30_000

/** Why one of these certificates (DER) counts as revoked, or `undefined`. */
export type RevocationCheck = (certificates: readonly Buffer[]) => string | undefined

/** Saves parsing the certificates of all open connections at each check. */
const knownSerials = new WeakMap<Buffer, string[]>()

/** A certificate's serial number in hex, without leading zero bytes. None if it is malformed. */
function serialsOf(der: Buffer): string[] {
  try {
    const serials = knownSerials.get(der) ?? [parseCertificate(der).serial]
    knownSerials.set(der, serials)
    return serials
  } catch {
    return []
  }
}

const checkOf =
  (revoked: ReadonlySet<string>): RevocationCheck =>
  (certificates) => {
    const serial = certificates.flatMap(serialsOf).find((one) => revoked.has(one))
    return serial === undefined ? undefined : `transport: certificate serial ${serial} revoked`
  }

/**
 * A CRL file in DER or PEM, reloaded before each check if it has changed. As in etcd, only
 * serial numbers count: the list's signature and expiry are not checked.
 */
export class RevocationList {
  readonly #file: string
  readonly #log: Log | undefined
  #stamp = ''
  #revoked: ReadonlySet<string> | undefined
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
    return checkOf(this.currentSerials() ?? new Set())
  }

  /** The serial numbers of the last good list; undefined if there has been none. */
  currentSerials(): ReadonlySet<string> | undefined {
    this.#refresh()
    return this.#revoked
  }

  #refresh(): string | undefined {
    try {
      const stamp = fileStamp(this.#file)
      if (stamp === this.#stamp) return undefined
      this.#revoked = revokedSerials(readPath(this.#file))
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
 * The serial numbers in a CRL, in lower-case hex. Throws if it is truncated. Time and memory grow
 * with the list: 100,000 entries take less than 0.1 s.
 */
export function revokedSerials(bytes: Buffer): ReadonlySet<string> {
  const text = bytes[0] === DER.sequence ? '' : decodePem(bytes).trimStart()
  const block = pemBlocks(text).find(({ label }) => label === 'X509 CRL')
  const der = block === undefined ? bytes : fromPem(block)
  const list = derElement(der, 0, der.length)
  if (list.tag !== DER.sequence) throw new Error('x509: malformed crl')
  if (list.end !== der.length) throw new Error('x509: trailing data after CRL')
  const serials = new Set<string>()
  const entries = entriesOf(der, list)
  if (entries === undefined) return serials
  for (let at = entries.start; at < entries.end; ) {
    const entry = derElement(der, at, entries.end)
    const serial = derElement(der, entry.start, entry.end)
    if (serial.tag !== DER.integer) throw new Error('x509: malformed crl')
    let { start } = serial
    while (start < serial.end && der[start] === 0) start++
    serials.add(der.toString('hex', start, serial.end))
    at = entry.end
  }
  return serials
}

function fromPem({ isComplete, der }: PemBlock): Buffer {
  if (der === undefined)
    throw new Error(isComplete ? 'x509: malformed crl' : 'x509: crl is cut off')
  return der
}

/** The `revokedCertificates` field (RFC 5280 5.1); `undefined` if there is none. */
function entriesOf(der: Uint8Array, list: DerElement): DerElement | undefined {
  const fields = derChildren(der, derNext(derChildren(der, list), DER.sequence))
  // Version, algorithm, issuer and one or two times come before them, extensions after.
  let sequences = 0
  for (const field of fields) {
    if (field.tag !== DER.sequence) continue
    sequences++
    if (sequences === 3) return field
  }
  return undefined
}
