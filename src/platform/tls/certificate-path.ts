import { X509Certificate } from 'node:crypto'
import { DER, type DerElement, derChildren, derElement, derNext } from './der.js'

/** OIDs of extended key usages (RFC 5280 4.2.1.12). */
export const USAGE = {
  any: '2.5.29.37.0',
  server: '1.3.6.1.5.5.7.3.1',
  client: '1.3.6.1.5.5.7.3.2',
} as const

/** Extensions that may be marked critical, by the last component of their OID under 2.5.29. */
const KNOWN_CRITICAL: ReadonlySet<string> = new Set(
  // Key usage, alternative names, basic and name constraints, policies, extended usage.
  [15, 17, 19, 30, 32, 37].map((last) => Buffer.from([0x55, 0x1d, last]).toString('hex')),
)
const BASIC_CONSTRAINTS = '551d13'
/** The tag of the extensions in a certificate (RFC 5280 4.1). */
const EXTENSIONS = 0xa3
const PATH_LENGTH_MAX = 10
/** Limit of signature checks per certificate, because the chain is untrusted input. */
const SIGNATURE_CHECKS_MAX = 30

interface Constraints {
  readonly hasUnknownCritical: boolean
  /** How many intermediate CAs may lie between this CA and the leaf certificate. */
  readonly intermediatesMax: number
}

function constraintsOf(raw: Uint8Array): Constraints {
  const certificate = derElement(raw, 0, raw.length)
  const toBeSigned = derNext(derChildren(raw, certificate), DER.sequence)
  let hasUnknownCritical = false
  let intermediatesMax = Number.POSITIVE_INFINITY
  for (const field of derChildren(raw, toBeSigned)) {
    if (field.tag !== EXTENSIONS) continue
    for (const extension of derChildren(raw, derNext(derChildren(raw, field), DER.sequence))) {
      const parts = derChildren(raw, extension)
      const id = derNext(parts, DER.oid)
      const name = Buffer.from(raw.subarray(id.start, id.end)).toString('hex')
      const [next, last] = [...parts]
      const isCritical = next?.tag === DER.boolean && raw[next.start] !== 0
      if (isCritical && !KNOWN_CRITICAL.has(name)) hasUnknownCritical = true
      if (name === BASIC_CONSTRAINTS) intermediatesMax = pathLength(raw, last ?? next)
    }
  }
  return { hasUnknownCritical, intermediatesMax }
}

function pathLength(raw: Uint8Array, value: DerElement | undefined): number {
  if (value?.tag !== DER.octetString) return 0
  const constraints = derElement(raw, value.start, value.end)
  const length = [...derChildren(raw, constraints)].find(({ tag }) => tag === DER.integer)
  if (length === undefined) return Number.POSITIVE_INFINITY
  return raw.subarray(length.start, length.end).reduce((sum, byte) => sum * 256 + byte, 0)
}

/** Parses every certificate in a PEM string. */
export function certificatesIn(pem: string): readonly X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? []
  return blocks.map((block) => new X509Certificate(block))
}

interface PathOptions {
  /** The leaf certificate. The rest of the presented chain is linked by `issuerCertificate`. */
  readonly certificate: X509Certificate
  readonly anchors: readonly X509Certificate[]
  /** The required extended key usage, one of USAGE. */
  readonly usage: string
  readonly nowMs: number
}

type PathProblem = 'usage' | 'extension' | 'authority'

/**
 * Why a certificate has no valid path to a trust anchor, by Go's rules: the extended usage `any`
 * matches every usage, and the plain key usage is ignored. OpenSSL rejects both cases, and that
 * error hides any that it found earlier. So everything is verified again here, except for names and
 * weak keys, which OpenSSL checks last.
 */
export function pathProblem(options: PathOptions): PathProblem | undefined {
  const { certificate, anchors, usage, nowMs } = options
  const sent: X509Certificate[] = []
  for (let one = certificate.issuerCertificate; one !== undefined; one = one.issuerCertificate) {
    if (sent.length === PATH_LENGTH_MAX) return 'authority'
    sent.push(one)
  }
  let checks = 0
  const allowsUsage = (one: X509Certificate): boolean => {
    // Node.js calls the extended key usages `keyUsage`.
    const usages = one.keyUsage as readonly string[] | undefined
    return usages === undefined || usages.includes(usage) || usages.includes(USAGE.any)
  }
  const isCurrent = (one: X509Certificate): boolean =>
    Date.parse(one.validFrom) <= nowMs && nowMs <= Date.parse(one.validTo)
  const isAnchor = (one: X509Certificate): boolean =>
    anchors.some((anchor) => anchor.fingerprint256 === one.fingerprint256)
  const hasPath = (from: X509Certificate, intermediates: number): boolean => {
    if (isAnchor(from)) return true
    if (intermediates >= PATH_LENGTH_MAX) return false
    return [...anchors, ...sent].some((issuer) => {
      if (!from.checkIssued(issuer) || !issuer.ca || checks++ >= SIGNATURE_CHECKS_MAX) return false
      const { hasUnknownCritical, intermediatesMax } = constraintsOf(issuer.raw)
      if (hasUnknownCritical || intermediatesMax < intermediates) return false
      if (!allowsUsage(issuer) || !isCurrent(issuer)) return false
      return from.verify(issuer.publicKey) && hasPath(issuer, intermediates + 1)
    })
  }
  if (!allowsUsage(certificate)) return 'usage'
  if (constraintsOf(certificate.raw).hasUnknownCritical) return 'extension'
  return isCurrent(certificate) && hasPath(certificate, 0) ? undefined : 'authority'
}
