/** Parses the extensions of a certificate (RFC 5280 4.2), as strictly as Go. */
import { DER, DerValue, take } from './der.js'
import { type GeneralNames, NAME_KINDS, namesIn } from './general-names.js'

/** The extensions of a certificate. An absent number of certificates is Infinity. */
export interface Extensions {
  /** Undefined without basic constraints. */
  isCa?: boolean
  /** How many intermediate CAs may lie between this CA and the leaf. */
  intermediatesMax: number
  /** Whether the key usage allows signing certificates; undefined without a key usage. */
  maySign?: boolean
  /** Extended key usages as OIDs in hex; none allows every usage. */
  usages: readonly string[]
  names?: GeneralNames
  /** The raw alternative names; '' without them. */
  namesId: string
  nameConstraints?: Readonly<Record<'permitted' | 'excluded', GeneralNames>>
  policies: readonly string[]
  policyMappings: readonly (readonly [issuer: string, subject: string])[]
  /** After how many further certificates each policy rule applies (RFC 5280 4.2.1.11). */
  requireExplicitPolicy: number
  inhibitPolicyMapping: number
  inhibitAnyPolicy: number
  hasUnhandledCritical: boolean
}

/** Context-specific tags: [0] and [1] of a primitive and of a constructed value. */
const [FIRST_NUMBER, SECOND_NUMBER, FIRST, SECOND] = [0x80, 0x81, 0xa0, 0xa1]
/** The key identifiers of subject and authority, and the authority information access. */
const NEVER_CRITICAL = ['551d0e', '551d23', '2b06010505070101']
const NAME_CONSTRAINTS = '551d1e'
const INVALID_CONSTRAINTS = 'x509: invalid NameConstraints extension'
const KEY_CERT_SIGN = 0x04
const NEVER = Number.POSITIVE_INFINITY

/** Throws if an extension is malformed or repeated. */
export function parseExtensions(encoded: readonly DerValue[]): Extensions {
  const extensions: Extensions = {
    intermediatesMax: NEVER,
    usages: [],
    namesId: '',
    policies: [],
    policyMappings: [],
    requireExplicitPolicy: NEVER,
    inhibitPolicyMapping: NEVER,
    inhibitAnyPolicy: NEVER,
    hasUnhandledCritical: false,
  }
  const seen = new Set<string>()
  for (const extension of encoded) {
    const id = extension.first(DER.sequence).oid()
    const fields = extension.children(DER.sequence).slice(1)
    const isCritical = take(fields, DER.boolean)?.boolean() ?? false
    const value = take(fields, DER.octetString)
    if (value === undefined) throw new Error('x509: malformed extension')
    if (seen.has(id)) throw new Error('x509: certificate contains duplicate extensions')
    seen.add(id)
    if (isCritical && NEVER_CRITICAL.includes(id))
      throw new Error('x509: extension incorrectly marked critical')
    const isHandled = EXTENSION_PARSERS.get(id)?.(DerValue.of(value.content), extensions)
    if (isCritical && isHandled !== true) extensions.hasUnhandledCritical = true
    // Go ignores trailing data in every other extension.
    if (id === NAME_CONSTRAINTS && value.children(DER.octetString).length > 1)
      throw new Error(INVALID_CONSTRAINTS)
  }
  return extensions
}

const firstOfEach = (sequences: readonly DerValue[]): DerValue[] =>
  sequences.map((sequence) => sequence.first(DER.sequence))

/** Each returns whether it has understood the whole extension, which matters if it is critical. */
type ExtensionParser = (value: DerValue, into: Extensions) => boolean

function parseKeyUsage(value: DerValue, into: Extensions): boolean {
  const bits = value.bits()
  if (bits.some((byte) => byte !== 0)) into.maySign = ((bits[0] ?? 0) & KEY_CERT_SIGN) !== 0
  return true
}

function parseAlternativeNames(value: DerValue, into: Extensions): boolean {
  const values = value.children(DER.sequence)
  into.names = namesIn(values, 'name')
  into.namesId = value.text
  return values.some(({ tag }) => tag in NAME_KINDS)
}

function parseBasicConstraints(value: DerValue, into: Extensions): boolean {
  const fields = value.children(DER.sequence)
  into.isCa = take(fields, DER.boolean)?.boolean() ?? false
  into.intermediatesMax = take(fields, DER.integer)?.unsigned() ?? NEVER
  return true
}

function parseNameConstraints(value: DerValue, into: Extensions): boolean {
  const fields = value.children(DER.sequence)
  const bases = (tag: number): DerValue[] => firstOfEach(take(fields, tag)?.children(tag) ?? [])
  const [permitted, excluded] = [bases(FIRST), bases(SECOND)]
  if (fields.length > 0) throw new Error(INVALID_CONSTRAINTS)
  if (permitted.length + excluded.length === 0)
    throw new Error('x509: empty name constraints extension')
  into.nameConstraints = {
    permitted: namesIn(permitted, 'constraint'),
    excluded: namesIn(excluded, 'constraint'),
  }
  return [...permitted, ...excluded].every(({ tag }) => tag in NAME_KINDS)
}

function parsePolicies(value: DerValue, into: Extensions): boolean {
  const ids = firstOfEach(value.children(DER.sequence))
  into.policies = ids.map((id) => id.oid({ allowsLargeArcs: true }))
  if (new Set(into.policies).size < ids.length) throw new Error('x509: duplicate policies')
  return true
}

function parsePolicyMappings(value: DerValue, into: Extensions): boolean {
  into.policyMappings = value.children(DER.sequence).map((mapping) => {
    const [issuer, subject] = mapping.children(DER.sequence)
    if (issuer?.tag !== DER.oid || subject?.tag !== DER.oid)
      throw new Error('x509: invalid policy mappings extension')
    return [issuer.hex, subject.hex]
  })
  return true
}

function parsePolicyConstraints(value: DerValue, into: Extensions): boolean {
  const fields = value.children(DER.sequence)
  into.requireExplicitPolicy = take(fields, FIRST_NUMBER)?.unsigned(FIRST_NUMBER) ?? NEVER
  into.inhibitPolicyMapping = take(fields, SECOND_NUMBER)?.unsigned(SECOND_NUMBER) ?? NEVER
  return true
}

function parseUsages(value: DerValue, into: Extensions): boolean {
  into.usages = value.children(DER.sequence).map((usage) => usage.oid())
  return true
}

function parseInhibitAnyPolicy(value: DerValue, into: Extensions): boolean {
  into.inhibitAnyPolicy = value.unsigned()
  return true
}

function checkSubjectKeyId({ tag }: DerValue): boolean {
  if (tag !== DER.octetString) throw new Error('x509: invalid subject key identifier')
  return true
}

function checkAuthorityKeyId(value: DerValue): boolean {
  value.children(DER.sequence)
  return true
}

function checkDistributionPoints(value: DerValue): boolean {
  for (const point of value.children(DER.sequence))
    take(point.children(DER.sequence), FIRST)?.first(FIRST).children(FIRST)
  return true
}

function checkAuthorityAccess(value: DerValue): boolean {
  for (const method of firstOfEach(value.children(DER.sequence))) method.oid()
  return true
}

/** By OID in hex. */
const EXTENSION_PARSERS = new Map<string, ExtensionParser>([
  ['551d0f', parseKeyUsage],
  ['551d11', parseAlternativeNames],
  ['551d13', parseBasicConstraints],
  [NAME_CONSTRAINTS, parseNameConstraints],
  ['551d20', parsePolicies],
  ['551d21', parsePolicyMappings],
  ['551d24', parsePolicyConstraints],
  ['551d25', parseUsages],
  ['551d36', parseInhibitAnyPolicy],
  // These are only hints for finding an issuer or a CRL, so nothing but their syntax matters.
  ['551d0e', checkSubjectKeyId],
  ['551d23', checkAuthorityKeyId],
  ['551d1f', checkDistributionPoints],
  ['2b06010505070101', checkAuthorityAccess],
])
