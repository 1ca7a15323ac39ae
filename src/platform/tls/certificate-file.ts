/** Reads the certificates in PEM text, and explains which of them cannot be used. */
import { X509Certificate } from 'node:crypto'
import { failureText } from '../../base/failure-text.js'
import type { Log } from '../../ports/log.js'
import { type Certificate, parseCertificate } from './certificate.js'
import { type Anchor, NEGATIVE_SERIAL, namesUsage, type Usage } from './certificate-path.js'
import { hasSupportedAlgorithm, hasSupportedKey } from './certificate-signature.js'
import { DER, DerValue } from './der.js'
import { certificatePem, type PemBlock, pemBlocks } from './pem.js'

/** Under this label, OpenSSL's trust settings may follow the certificate. */
const TRUSTED_LABEL = 'TRUSTED CERTIFICATE'
const LABELS = ['CERTIFICATE', 'X509 CERTIFICATE', TRUSTED_LABEL]
const REJECTED_USAGES_TAG = 0xa0

/** The blocks that are labelled as certificates. */
export const certificateBlocks = (pem: string): readonly PemBlock[] =>
  pemBlocks(pem).filter(({ label }) => LABELS.includes(label))

function readEach<Item>(blocks: readonly PemBlock[], read: (block: PemBlock) => Item): Item[] {
  return blocks.flatMap((block) => {
    try {
      return [read(block)]
    } catch {
      return []
    }
  })
}

/**
 * The certificate in a PEM block, and the usages for which it is trusted according to
 * `openssl x509 -addtrust` and `-addreject`.
 */
function contentOf({ label, der }: PemBlock): Pick<Anchor, 'raw' | 'trustedFor'> {
  if (der === undefined) throw new Error('malformed PEM block')
  const raw = label === TRUSTED_LABEL ? DerValue.of(der).raw : der
  const rest = der.subarray(raw.length)
  const settings = rest.length === 0 ? [] : DerValue.of(rest).children(DER.sequence)
  const [trusted, rejected = []] = [DER.sequence, REJECTED_USAGES_TAG].map((tag) => {
    const list = settings.find((setting) => setting.tag === tag)
    return list?.children(tag).map((usage) => usage.oid())
  })
  const allows = (usage: Usage): boolean =>
    !namesUsage(rejected, usage) && (trusted === undefined || namesUsage(trusted, usage))
  return { raw, trustedFor: (['server', 'client'] as const).filter(allows) }
}

function parseBlock(block: PemBlock): Anchor {
  const { raw, trustedFor } = contentOf(block)
  return { ...parseCertificate(raw), trustedFor }
}

const x509In = (block: PemBlock): X509Certificate =>
  new X509Certificate(certificatePem(contentOf(block).raw))

/** The certificates for verifying chains. Those that Go cannot parse are skipped. */
export const parseCertificates = (pem: string): readonly Anchor[] =>
  readEach(certificateBlocks(pem), parseBlock)

/** The certificates that OpenSSL can parse. */
export const certificatesIn = (pem: string): readonly X509Certificate[] =>
  readEach(certificateBlocks(pem), x509In)

/** The certificates in DER with their trust settings, without the cost of parsing them. */
export const rawCertificates = (pem: string): readonly Pick<Anchor, 'raw' | 'trustedFor'>[] =>
  readEach(certificateBlocks(pem), contentOf)

/** Whether a file holds trusted CAs, or the chain that its owner presents. */
type Role = 'trusted' | 'presented'

/** A certificate that verification will reject. The fields are those of the log line. */
export type UnusableCertificate = Readonly<{ line: number; subject: string; reason: string }>

function defectOf(certificate: Certificate, role: Role): string | undefined {
  const { isCa, maySign, issuer, subject } = certificate
  if (!hasSupportedKey(certificate))
    return 'the key is not RSA of 1024 to 8192 bits, ECDSA on a NIST curve, or Ed25519'
  if (certificate.hasUnhandledCritical) return 'x509: unhandled critical extension'
  if (role === 'trusted') {
    // A certificate that claims neither to be a CA nor to sign certificates is a leaf that is
    // trusted directly.
    if (maySign === true && isCa === undefined) return 'the CA lacks the basic constraint CA:TRUE'
    return isCa && maySign === false ? 'the CA lacks the key usage keyCertSign' : undefined
  }
  if (certificate.names === undefined && certificate.x509().subjectAltName !== undefined)
    return 'subject alternative names count only in a version 3 certificate'
  // The signature and the serial number of a root do not matter.
  if (issuer === subject) return undefined
  if (certificate.hasNegativeSerial) return NEGATIVE_SERIAL
  return hasSupportedAlgorithm(certificate) ? undefined : 'unsupported signature algorithm'
}

function reasonOf(block: PemBlock, role: Role): string | undefined {
  try {
    return defectOf(parseBlock(block), role)
  } catch (error) {
    return failureText(error)
  }
}

/** The unusable certificates, except for those that are commented out with `#`. */
export function unusableCertificates(pem: string, role: Role): readonly UnusableCertificate[] {
  const blocks = new Map(certificateBlocks(pem).map((block) => [block.line, block]))
  return pem.split('\n').flatMap((text, at) => {
    if (!/^[^#]*-----BEGIN (?:\w+ )?CERTIFICATE-----/.test(text)) return []
    const line = at + 1
    const block = blocks.get(line)
    if (block === undefined)
      return { line, subject: '', reason: 'the BEGIN line is indented or has other text' }
    const reason = reasonOf(block, role)
    if (reason === undefined) return []
    const subject = readEach([block], x509In)[0]?.subject ?? ''
    return { line, subject: subject.replaceAll('\n', ','), reason }
  })
}

/**
 * The first certificate in `pem`, if OpenSSL finds its issuer in `pem` or `cas` but Go does not.
 * OpenSSL ignores the case and the string types of names.
 */
export function withMismatchedIssuer(pem: string, cas: string): readonly UnusableCertificate[] {
  const blocks = certificateBlocks(pem).slice(0, 1)
  const [own] = readEach(blocks, parseBlock)
  const pool = parseCertificates(`${pem}\n${cas}`)
  if (own === undefined || pool.some(({ subject }) => subject === own.issuer)) return []
  const reason = "the issuer's name differs from the CA's subject in case or string type"
  return readEach(blocks, ({ line }) => {
    const hasIssuer = pool.some((ca) => own.x509().checkIssued(ca.x509()))
    return hasIssuer ? [{ line, subject: `CN=${own.commonName}`, reason }] : []
  }).flat()
}

/** Logs one warning for each certificate. */
export function warnOfUnusable(
  log: Log,
  file: string,
  certificates: readonly UnusableCertificate[],
): void {
  for (const certificate of certificates)
    log.warn('certificate cannot be used; replace it', { file, ...certificate })
}
