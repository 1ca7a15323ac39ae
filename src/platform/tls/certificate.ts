/**
 * Parses the parts of an X.509 certificate (RFC 5280) that Go's `crypto/x509` verifies.
 * `X509Certificate` exposes neither encoded names nor constraints, and accepts more than Go.
 */
import { isUtf8 } from 'node:buffer'
import { createHash, X509Certificate } from 'node:crypto'
import { type Extensions, parseExtensions } from './certificate-extensions.js'
import { DER, DerValue, derChildren, take } from './der.js'
import { certificatePem } from './pem.js'

/** A parsed certificate. Parsing verifies nothing. */
export interface Certificate extends Readonly<Extensions> {
  readonly raw: Buffer
  /** OpenSSL's view, parsed at the first call because that is slow. Throws if it cannot be. */
  readonly x509: () => X509Certificate
  readonly algorithm: DerValue
  readonly version: number
  /** In hex, without leading zero bytes. */
  readonly serial: string
  readonly hasNegativeSerial: boolean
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
  readonly rsa?: Readonly<{ bits: number; exponent: number }>
}

export const KEY_TYPES = { rsa: '2a864886f70d010101', ec: '2a8648ce3d0201', ed25519: '2b6570' }
/** P-224, P-256, P-384 and P-521. */
const CURVES = ['2b81040021', '2a8648ce3d030107', '2b81040022', '2b81040023']
const COMMON_NAME = '550403'
const STRING = { utf8: 0x0c, numeric: 0x12, printable: 0x13, t61: 0x14, ia5: 0x16, bmp: 0x1e }
const [VERSION, ISSUER_ID, SUBJECT_ID, EXTENSIONS] = [0xa0, 0x81, 0x82, 0xa3]
const UNCOMPRESSED_POINT = 4

/** OpenSSL's view of the certificates that `derOf` has returned, until they are parsed. */
const parsedByOpenssl = new WeakMap<Buffer, X509Certificate>()

/** The DER of a certificate. The first `parseCertificate` of it reuses OpenSSL's work. */
export function derOf(x509: X509Certificate): Buffer {
  const { raw } = x509
  parsedByOpenssl.set(raw, x509)
  return raw
}

/** Throws if Go cannot parse the certificate, except for a negative serial number. */
export function parseCertificate(raw: Buffer): Certificate {
  const whole = DerValue.of(raw)
  if (whole.raw.length < raw.length) throw new Error('x509: trailing data')
  const [signed, algorithm, signature] = whole.children(DER.sequence)
  const fields = signed?.children(DER.sequence) ?? []
  const version = 1 + (take(fields, VERSION)?.first(VERSION).unsigned() ?? 0)
  const [serial, innerAlgorithm, issuer, validity, subject, publicKey, ...optional] = fields
  const [notBefore, notAfter] = validity?.children(DER.sequence) ?? []
  if (!algorithm || !signature || !serial || !issuer || !subject || !publicKey)
    throw new Error('x509: malformed certificate')
  if (version > 3) throw new Error('x509: invalid version')
  if (innerAlgorithm?.raw.equals(algorithm.raw) !== true)
    throw new Error("x509: inner and outer signature algorithm identifiers don't match")
  // These are read only to check their syntax.
  algorithm.first(DER.sequence).oid()
  signature.bits()
  commonNameIn(issuer)
  for (const tag of [ISSUER_ID, SUBJECT_ID]) take(optional, tag)
  const extensions = version === 3 ? take(optional, EXTENSIONS) : undefined
  let x509 = parsedByOpenssl.get(raw)
  // An open connection keeps `raw`.
  parsedByOpenssl.delete(raw)
  return {
    raw,
    x509: () => {
      // Given DER, Node.js would prefer PEM text that is embedded in the certificate.
      x509 ??= new X509Certificate(certificatePem(raw))
      return x509
    },
    algorithm,
    version,
    serial: serial.hex.replace(/^(?:00)+/, ''),
    hasNegativeSerial: serial.integer() < 0n,
    issuer: issuer.text,
    subject: subject.text,
    commonName: commonNameIn(subject),
    notBeforeMs: timeOf(notBefore),
    notAfterMs: timeOf(notAfter),
    publicKey: publicKey.raw,
    ...parseKey(publicKey),
    ...parseExtensions(extensions?.first(EXTENSIONS).children(DER.sequence) ?? []),
  }
}

/** Identifies a CA, also one that has the name of another, or that has been reissued. */
export const keyDigestOf = ({ publicKey }: Pick<Certificate, 'publicKey'>): string =>
  createHash('sha256').update(publicKey).digest('hex')

function parseKey(publicKey: DerValue): Pick<Certificate, 'keyType' | 'rsa'> {
  const malformed = (): Error => new Error('x509: malformed public key')
  const [algorithm, key] = publicKey.children(DER.sequence)
  if (algorithm === undefined || key?.content[0] !== 0) throw malformed()
  const keyType = algorithm.first(DER.sequence).oid()
  const [, parameters] = algorithm.children(DER.sequence)
  const bytes = key.bits()
  if (keyType === KEY_TYPES.ec) {
    if (parameters?.tag !== DER.oid || !CURVES.includes(parameters.hex))
      throw new Error('x509: unsupported elliptic curve')
    if (bytes[0] !== UNCOMPRESSED_POINT) throw new Error('x509: compressed elliptic curve point')
  }
  if (keyType !== KEY_TYPES.rsa) return { keyType }
  if (parameters?.raw.toString('hex') !== '0500')
    throw new Error('x509: RSA key missing NULL parameters')
  const numbers = DerValue.of(bytes).children(DER.sequence)
  const [modulus = 0n, exponent = 0] = [numbers[0]?.integer(), numbers[1]?.unsigned()]
  if (modulus <= 0n || exponent === 0) throw malformed()
  return { keyType, rsa: { bits: modulus.toString(2).length, exponent } }
}

/** Undefined if Go does not know the string type, or the type does not allow a character. */
function stringOf({ tag, content, text }: DerValue): string | undefined {
  const without = (invalid: RegExp, value = text): string | undefined =>
    invalid.test(value) ? undefined : value
  if (tag === STRING.utf8) return isUtf8(content) ? content.toString() : undefined
  if (tag === STRING.printable) return without(/[^a-zA-Z\d &-/:=?]/)
  if (tag === STRING.numeric) return without(/[^\d ]/)
  if (tag === STRING.ia5) return without(/[\x80-\xff]/)
  if (tag === STRING.t61) return text
  if (tag !== STRING.bmp || content.length % 2 !== 0) return undefined
  const decoded = Buffer.from(content).swap16().toString('utf16le')
  return without(/[\ud800-\udfff\ufdd0-\ufdef\ufffe\uffff]/, decoded)
}

/** Throws if any attribute of the name is malformed. */
function commonNameIn(name: DerValue): string {
  let commonName = ''
  for (const attribute of name.children(DER.sequence).flatMap((set) => set.children(DER.set))) {
    const [type, value] = attribute.children(DER.sequence)
    const text = value && stringOf(value)
    if (text === undefined) throw new Error('x509: invalid RDNSequence: invalid attribute value')
    if (type?.oid() === COMMON_NAME) commonName = text
  }
  return commonName
}

/**
 * The attributes of a name, given without its tag and length. They are equal for names that differ
 * only in string types, case or spaces. Throws if the name is malformed.
 */
export function attributesOf(name: Buffer): string[] {
  return [...derChildren(name, { start: 0, end: name.length })]
    .flatMap((set) => [...derChildren(name, set)])
    .map(({ start, end }) => {
      const type = DerValue.of(name.subarray(start, end))
      const value = DerValue.of(name.subarray(start + type.raw.length, end))
      return `${type.hex}=${(stringOf(value) ?? value.text).toLowerCase().replaceAll(' ', '')}`
    })
}

function timeOf(time: DerValue | undefined): number {
  const text = time?.text ?? ''
  const isShort = time?.tag === DER.utcTime
  const century = !isShort ? '' : text >= '50' ? '19' : '20'
  const pattern = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(Z|[+-](?!0000)\d{4})$/
  const [, year, month, day, hour, minute, second, zone] = pattern.exec(century + text) ?? []
  const local = `${year}-${month}-${day}T${hour}:${minute}:${second ?? '00'}`
  const ms = Date.parse(`${local}${zone}`)
  const isKnownType = isShort || (time?.tag === DER.generalizedTime && second !== undefined)
  // `Date` turns February 30 into a day of March.
  if (!isKnownType || Number.isNaN(ms) || new Date(`${local}Z`).getUTCDate() !== Number(day))
    throw new Error('x509: malformed validity')
  return ms
}
