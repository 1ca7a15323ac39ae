/** Parses the parts of an X.509 certificate (RFC 5280) that Go's `crypto/x509` verifies. */
import { DER, DerValue } from './der.js'

/** The names of each kind in an extension, as latin1 strings of their bytes. */
export interface GeneralNames {
  readonly dns: string[]
  readonly email: string[]
  readonly uri: string[]
  readonly ip: string[]
}
const NAME_KINDS: Readonly<Record<number, keyof GeneralNames>> = {
  129: 'email',
  130: 'dns',
  134: 'uri',
  135: 'ip',
}

/** The extensions of a certificate. An absent number of certificates is Infinity. */
export interface Extensions {
  /** Undefined without basic constraints. */
  isCa?: boolean
  /** How many intermediate CAs may lie between this CA and the leaf. */
  intermediatesMax: number
  /** False if a key usage forbids it. */
  maySign: boolean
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

/** A parsed certificate. Parsing verifies nothing. */
export interface Certificate extends Readonly<Extensions> {
  readonly raw: Buffer
  readonly signed: Buffer
  readonly algorithm: DerValue
  readonly signature: Buffer
  readonly version: number
  /** In hex, without leading zero bytes. */
  readonly serial: string
  /** The encoded names, which must be equal byte for byte. */
  readonly issuer: string
  readonly subject: string
  /** The last one in the subject; '' = none. */
  readonly commonName: string
  readonly notBeforeMs: number
  readonly notAfterMs: number
  /** The encoded SubjectPublicKeyInfo. */
  readonly publicKey: Buffer
  /** An OID in hex, which need not be among KEY_TYPES. */
  readonly keyType: string
}

export const KEY_TYPES = { rsa: '2a864886f70d010101', ec: '2a8648ce3d0201', ed25519: '2b6570' }
/** P-224, P-256, P-384 and P-521. */
const CURVES = ['2b81040021', '2a8648ce3d030107', '2b81040022', '2b81040023']
const COMMON_NAME = '550403'
const BMP_STRING = 0x1e
const T61_STRING = 0x14
/** Context-specific tags: [0] and [1] of a primitive and of a constructed value, and [3]. */
const [FIRST_NUMBER, SECOND_NUMBER, FIRST, SECOND, EXTENSIONS] = [0x80, 0x81, 0xa0, 0xa1, 0xa3]
/** The key identifiers of subject and authority, and the authority information access. */
const NEVER_CRITICAL = ['551d0e', '551d23', '2b06010505070101']
const KEY_CERT_SIGN = 0x04
const NEVER = Number.POSITIVE_INFINITY

/** Throws an error in Go's wording if Go cannot parse the certificate. */
export function parseCertificate(raw: Buffer): Certificate {
  const [signed, algorithm, signature] = DerValue.of(raw).children(DER.sequence)
  const fields = signed?.children(DER.sequence) ?? []
  const version = fields[0]?.tag === FIRST ? (fields.shift()?.children(FIRST)[0]?.number ?? 0) : 0
  const [serial, innerAlgorithm, issuer, validity, subject, publicKey, ...optional] = fields
  const [notBefore, notAfter] = validity?.children(DER.sequence) ?? []
  if (!signed || !algorithm || !signature || !serial || !issuer || !subject || !publicKey)
    throw new Error('x509: malformed certificate')
  if (version > 2) throw new Error('x509: invalid version')
  if ((serial.content[0] ?? 0) >= 0x80) throw new Error('x509: negative serial number')
  if (innerAlgorithm?.raw.equals(algorithm.raw) !== true)
    throw new Error("x509: inner and outer signature algorithm identifiers don't match")
  const [keyType, curve] = publicKey.children(DER.sequence)[0]?.children(DER.sequence) ?? []
  if (keyType?.hex === KEY_TYPES.ec && !CURVES.includes(curve?.hex ?? ''))
    throw new Error('x509: unsupported elliptic curve')
  const extensions = version === 2 ? optional.find(({ tag }) => tag === EXTENSIONS) : undefined
  return {
    raw,
    signed: signed.raw,
    algorithm,
    signature: signature.content.subarray(1),
    version: version + 1,
    serial: serial.hex.replace(/^(?:00)+/, ''),
    issuer: issuer.text,
    subject: subject.text,
    commonName: commonNameIn(subject),
    notBeforeMs: timeOf(notBefore),
    notAfterMs: timeOf(notAfter),
    publicKey: publicKey.raw,
    keyType: keyType?.hex ?? '',
    ...parseExtensions(extensions?.children(EXTENSIONS)[0]?.children(DER.sequence) ?? []),
  }
}

/** The certificates in PEM text. As in Go, those that cannot be parsed are skipped. */
export function parseCertificates(pem: string): readonly Certificate[] {
  const blocks = pem.matchAll(/-----BEGIN CERTIFICATE-----([^-]*)-----END CERTIFICATE-----/g)
  return [...blocks].flatMap(([, base64 = '']) => {
    try {
      return [parseCertificate(Buffer.from(base64, 'base64'))]
    } catch {
      return []
    }
  })
}

function commonNameIn(name: DerValue): string {
  const attributes = name.children(DER.sequence).flatMap((set) => set.children(DER.set))
  const pairs = attributes.map((attribute) => attribute.children(DER.sequence))
  const value = pairs.findLast(([type]) => type?.hex === COMMON_NAME)?.[1]
  if (value?.tag === BMP_STRING) return Buffer.from(value.content).swap16().toString('utf16le')
  return value?.content.toString(value.tag === T61_STRING ? 'latin1' : 'utf8') ?? ''
}

function timeOf(time: DerValue | undefined): number {
  const text = time?.text ?? ''
  const century = time?.tag !== DER.utcTime ? '' : text >= '50' ? '19' : '20'
  const pattern = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(Z|[+-]\d{4})$/
  const [, year, month, day, hour, minute, second = '00', zone] = pattern.exec(century + text) ?? []
  const ms = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}${zone}`)
  if (Number.isNaN(ms)) throw new Error('x509: malformed validity')
  return ms
}

function parseExtensions(encoded: readonly DerValue[]): Extensions {
  const extensions: Extensions = {
    intermediatesMax: NEVER,
    maySign: true,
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
    const [id, ...rest] = extension.children(DER.sequence)
    const value = rest.at(-1)
    if (id === undefined || value?.tag !== DER.octetString)
      throw new Error('x509: malformed extension')
    if (seen.has(id.hex)) throw new Error('x509: certificate contains duplicate extensions')
    seen.add(id.hex)
    if (isTrue(rest[0]) && NEVER_CRITICAL.includes(id.hex))
      throw new Error('x509: extension incorrectly marked critical')
    const isHandled = EXTENSION_PARSERS.get(id.hex)?.(DerValue.of(value.content), extensions)
    if (isTrue(rest[0]) && isHandled !== true) extensions.hasUnhandledCritical = true
  }
  return extensions
}

const isTrue = (value: DerValue | undefined): boolean =>
  value?.tag === DER.boolean && value.number !== 0
const tagged = (values: readonly DerValue[], wanted: number): DerValue | undefined =>
  values.find(({ tag }) => tag === wanted)
const firstOfEach = (sequences: readonly DerValue[]): DerValue[] =>
  sequences.flatMap((sequence) => sequence.children(DER.sequence)[0] ?? [])

function namesIn(values: readonly DerValue[], ipLengths: readonly number[]): GeneralNames {
  const names: GeneralNames = { dns: [], email: [], uri: [], ip: [] }
  for (const { tag, text } of values) {
    const kind = NAME_KINDS[tag]
    if (kind === undefined) continue
    const isValid = kind === 'ip' ? ipLengths.includes(text.length) : !/[\x80-\xff]/.test(text)
    if (!isValid) throw new Error(`x509: malformed ${kind} name`)
    names[kind].push(text)
  }
  return names
}

/** Each returns whether it has understood the whole extension, which matters if it is critical. */
type ExtensionParser = (value: DerValue, into: Extensions) => boolean

function parseKeyUsage({ content }: DerValue, into: Extensions): boolean {
  const bits = content.subarray(1)
  into.maySign = ((bits[0] ?? 0) & KEY_CERT_SIGN) !== 0 || bits.every((byte) => byte === 0)
  return true
}

function parseAlternativeNames(value: DerValue, into: Extensions): boolean {
  const values = value.children(DER.sequence)
  into.names = namesIn(values, [4, 16])
  into.namesId = value.text
  return values.some(({ tag }) => tag in NAME_KINDS)
}

function parseBasicConstraints(value: DerValue, into: Extensions): boolean {
  const fields = value.children(DER.sequence)
  into.isCa = isTrue(fields[0])
  into.intermediatesMax = tagged(fields, DER.integer)?.number ?? NEVER
  return true
}

function parseNameConstraints(value: DerValue, into: Extensions): boolean {
  const fields = value.children(DER.sequence)
  const bases = (tag: number): DerValue[] => firstOfEach(tagged(fields, tag)?.children(tag) ?? [])
  const [permitted, excluded] = [bases(FIRST), bases(SECOND)]
  if (permitted.length + excluded.length === 0)
    throw new Error('x509: empty name constraints extension')
  into.nameConstraints = {
    permitted: namesIn(permitted, [8, 32]),
    excluded: namesIn(excluded, [8, 32]),
  }
  return [...permitted, ...excluded].every(({ tag }) => tag in NAME_KINDS)
}

function parsePolicies(value: DerValue, into: Extensions): boolean {
  into.policies = firstOfEach(value.children(DER.sequence)).map(({ hex }) => hex)
  return true
}

function parsePolicyMappings(value: DerValue, into: Extensions): boolean {
  into.policyMappings = value.children(DER.sequence).map((mapping) => {
    const [issuer, subject] = mapping.children(DER.sequence)
    return [issuer?.hex ?? '', subject?.hex ?? '']
  })
  return true
}

function parsePolicyConstraints(value: DerValue, into: Extensions): boolean {
  const fields = value.children(DER.sequence)
  into.requireExplicitPolicy = tagged(fields, FIRST_NUMBER)?.number ?? NEVER
  into.inhibitPolicyMapping = tagged(fields, SECOND_NUMBER)?.number ?? NEVER
  return true
}

function parseUsages(value: DerValue, into: Extensions): boolean {
  into.usages = value.children(DER.sequence).map(({ hex }) => hex)
  return true
}

function parseInhibitAnyPolicy(value: DerValue, into: Extensions): boolean {
  into.inhibitAnyPolicy = value.number
  return true
}

/** By OID in hex. Key identifiers are only hints for finding an issuer, so they are not read. */
const EXTENSION_PARSERS = new Map<string, ExtensionParser>([
  ['551d0f', parseKeyUsage],
  ['551d11', parseAlternativeNames],
  ['551d13', parseBasicConstraints],
  ['551d1e', parseNameConstraints],
  // CRL distribution points, which are never fetched.
  ['551d1f', () => true],
  ['551d20', parsePolicies],
  ['551d21', parsePolicyMappings],
  ['551d24', parsePolicyConstraints],
  ['551d25', parseUsages],
  ['551d36', parseInhibitAnyPolicy],
])
