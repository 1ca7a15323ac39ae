/**
 * Finds a path from a certificate to a trusted CA by the rules of Go's `crypto/x509`. OpenSSL tries
 * only one issuer of each certificate, which it picks by key identifiers and serial numbers, so it
 * rejects certificates under a renewed or cross-signed CA. It also accepts some that Go rejects.
 */
import { failureText } from '../../base/failure-text.js'
import { type Certificate, parseCertificate } from './certificate.js'
import { hasValidPolicies } from './certificate-policies.js'
import { hasSupportedKey, isSignedBy } from './certificate-signature.js'
import { nameConstraintProblem } from './name-constraints.js'

/** OIDs of extended key usages in hex (RFC 5280 4.2.1.12). */
const USAGES = { any: '551d2500', server: '2b06010505070301', client: '2b06010505070302' } as const
/** Limit of signature checks per certificate, because the chain is untrusted input. */
const SIGNATURE_CHECKS_MAX = 100

/** What a leaf certificate is used for. */
export type Usage = 'server' | 'client'

/** Whether a list of extended key usages covers this one. */
export const namesUsage = (oids: readonly string[], usage: Usage): boolean =>
  oids.includes(USAGES[usage]) || oids.includes(USAGES.any)

/** A trusted certificate. */
export interface Anchor extends Certificate {
  readonly trustedFor: readonly Usage[]
}

/**
 * Go rejects a negative serial number in any certificate. We allow it in a trust anchor, where it
 * has no meaning.
 */
export const NEGATIVE_SERIAL = 'x509: negative serial number'

export interface PathOptions {
  readonly anchors: readonly Anchor[]
  readonly usage: Usage
  readonly nowMs: number
}

/** Why a certificate is rejected. `reason` is Go's message, and `kind` selects the TLS alert. */
export interface PathProblem {
  readonly kind: 'unknown-authority' | 'expired' | 'invalid'
  readonly reason: string
}
/** The verified chain from the leaf to a trusted CA, or why there is none. */
export type PathOutcome = Readonly<{ kind: 'valid'; chain: readonly Certificate[] }> | PathProblem

const problem = (text: string, kind: PathProblem['kind'] = 'invalid'): PathProblem => ({
  kind,
  reason: `tls: failed to verify certificate: x509: ${text}`,
})
const UNKNOWN_AUTHORITY = problem('certificate signed by unknown authority', 'unknown-authority')

function parsePresented(presented: readonly Buffer[], anchors: readonly Anchor[]): Certificate[] {
  return presented.map((der, at) => {
    const anchor = anchors.find(({ raw }) => raw.equals(der))
    const certificate = anchor ?? parseCertificate(der)
    if (certificate.hasNegativeSerial && anchor === undefined) throw new Error(NEGATIVE_SERIAL)
    if (!hasSupportedKey(certificate) && at === 0)
      throw new Error('unsupported type or size of public key')
    return certificate
  })
}

/** Verifies the DER certificates that a peer has presented, leaf first. Never throws. */
export function verifyPath(presented: readonly Buffer[], options: PathOptions): PathOutcome {
  const anchors = options.anchors.filter(({ trustedFor }) => trustedFor.includes(options.usage))
  let certificates: readonly Certificate[]
  try {
    certificates = parsePresented(presented, anchors)
  } catch (error) {
    return { kind: 'invalid', reason: `tls: failed to parse certificate: ${failureText(error)}` }
  }
  const [leaf, ...intermediates] = certificates
  if (leaf === undefined) return UNKNOWN_AUTHORITY
  const invalid = ownProblem(leaf, 0, options.nowMs)
  if (invalid !== undefined) return invalid
  if (anchors.some((anchor) => anchor === leaf)) return checkChain([leaf], options)

  let checksLeft = SIGNATURE_CHECKS_MAX
  /**
   * The problem of a complete chain that was rejected is more informative than that of a rejected
   * issuer.
   */
  let chainProblem: PathProblem | undefined
  let issuerProblem: PathProblem | undefined
  const extend = (chain: readonly Certificate[], last: Certificate): PathOutcome | undefined => {
    for (const [candidates, isAnchor] of [
      [anchors, true],
      [intermediates, false],
    ] as const) {
      for (const issuer of candidates) {
        if (issuer.subject !== last.issuer || !mayIssue(issuer, isAnchor)) continue
        if (chain.some((one) => isSame(one, issuer))) continue
        if (checksLeft-- <= 0 || !isSignedBy(last, issuer)) continue
        const unusable = ownProblem(issuer, chain.length - 1, options.nowMs)
        issuerProblem = unusable ?? issuerProblem
        if (unusable !== undefined) continue
        const longer = [...chain, issuer]
        const outcome = isAnchor ? checkChain(longer, options) : extend(longer, issuer)
        if (outcome?.kind === 'valid') return outcome
        chainProblem ??= outcome
      }
    }
    return undefined
  }
  return extend([leaf], leaf) ?? chainProblem ?? issuerProblem ?? UNKNOWN_AUTHORITY
}

/** A cross-signed CA is the same as its original, so that no path loops. */
const isSame = (a: Certificate, b: Certificate): boolean =>
  a.subject === b.subject && a.publicKey.equals(b.publicKey) && a.namesId === b.namesId

/** Certificates before version 3 have no extensions, and are CAs only if they are trusted. */
const mayIssue = ({ isCa, maySign, version }: Certificate, isAnchor: boolean): boolean =>
  maySign !== false && (isCa ?? (isAnchor && version < 3))

const goTime = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z')

/** The problem if a certificate has expired or is not yet valid. */
export function timeProblem(
  { notBeforeMs, notAfterMs }: Pick<Certificate, 'notBeforeMs' | 'notAfterMs'>,
  nowMs: number,
): PathProblem | undefined {
  if (notBeforeMs <= nowMs && nowMs <= notAfterMs) return undefined
  const bound =
    nowMs < notBeforeMs ? `before ${goTime(notBeforeMs)}` : `after ${goTime(notAfterMs)}`
  const text = `certificate has expired or is not yet valid: current time ${goTime(nowMs)}`
  return problem(`${text} is ${bound}`, 'expired')
}

function ownProblem(
  certificate: Certificate,
  intermediatesBelow: number,
  nowMs: number,
): PathProblem | undefined {
  if (certificate.hasUnhandledCritical) return problem('unhandled critical extension')
  if (intermediatesBelow > certificate.intermediatesMax)
    return problem('too many intermediates for path length constraint')
  return timeProblem(certificate, nowMs)
}

/** Applies the rules that concern a whole chain. The plain key usage of the leaf is ignored. */
function checkChain(chain: readonly Certificate[], { usage }: PathOptions): PathOutcome {
  if (!hasValidPolicies(chain)) return problem('no valid chains built: invalid policies')
  const allowsUsage = ({ usages }: Certificate): boolean =>
    usages.length === 0 || namesUsage(usages, usage)
  if (!chain.every(allowsUsage)) return problem('certificate specifies an incompatible key usage')
  const badName = nameConstraintProblem(chain)
  if (badName === undefined) return { kind: 'valid', chain }
  return problem(
    `a root or intermediate certificate is not authorized to sign for this name: ${badName}`,
  )
}
