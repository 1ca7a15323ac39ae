/** Writes certificates in DER, because libraries do not issue defective ones. */
import { constants, generateKeyPairSync, type KeyPairKeyObjectResult, sign } from 'node:crypto'
import { certificatePem } from '../../../src/platform/tls/pem.js'

type Bytes = Buffer | string
export function der(tag: number, ...parts: readonly Bytes[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)))
  const { length } = content
  const size =
    length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length]
  return Buffer.concat([Buffer.of(tag, ...size), content])
}
export const hex = (digits: string) => Buffer.from(digits, 'hex')
export const sequence = (...parts: readonly Bytes[]) => der(0x30, ...parts)
export const oid = (digits: string) => der(0x06, hex(digits))
export const integer = (value: number, tag = 0x02) => der(tag, Buffer.of(value))
export const [TRUE, NULL] = [hex('0101ff'), hex('0500')]
export const nameOf = (name: string) =>
  sequence(der(0x31, sequence(oid('550403'), der(0x0c, name))))
export const extension = (id: string, value: Buffer, isCritical = false) =>
  sequence(oid(id), isCritical ? TRUE : '', der(0x04, value))
export function timeIn(days: number): Buffer {
  const text = new Date(Date.now() + days * 86_400_000).toISOString()
  return der(0x17, `${text.slice(2, 19).replace(/\D/g, '')}Z`)
}

export const pemOf = (certificates: readonly Buffer[]): string =>
  certificates.map(certificatePem).join('')
export const curve = (namedCurve: string) => generateKeyPairSync('ec', { namedCurve })
export const rsa = (modulusLength: number) => generateKeyPairSync('rsa', { modulusLength })
export const spkiOf = ({ publicKey }: KeyPairKeyObjectResult) =>
  publicKey.export({ format: 'der', type: 'spki' })

/** The default key of all certificates, which therefore chain by their names. */
export const SHARED_KEYS = curve('P-256')
export const SHARED_KEY = SHARED_KEYS.privateKey.export({ format: 'pem', type: 'pkcs8' }).toString()
const SHARED_SPKI = spkiOf(SHARED_KEYS)
export const IS_CA = extension('551d13', sequence(TRUE), true)
export const SERVER_AUTH = oid('2b06010505070301')
export const CLIENT_AUTH = oid('2b06010505070302')
export const LOOPBACK = extension('551d11', sequence(der(0x87, hex('7f000001'))))

/** The parameters of RSA-PSS with SHA-256. */
export function pss(saltBytes: number): Buffer {
  const hash = sequence(oid('608648016503040201'), NULL)
  const mask = sequence(oid('2a864886f70d010108'), hash)
  return sequence(
    oid('2a864886f70d01010a'),
    sequence(der(0xa0, hash), der(0xa1, mask), der(0xa2, integer(saltBytes))),
  )
}

type Field =
  | 'version'
  | 'serial'
  | 'algorithm'
  | 'outerAlgorithm'
  | 'issuer'
  | 'notBefore'
  | 'notAfter'
  | 'subject'
  | 'spki'
  | 'uniqueIds'

/** What differs from an ordinary certificate. */
export interface Parts extends Partial<Record<Field, Bytes>> {
  readonly extensions?: readonly Buffer[]
  readonly signer?: KeyPairKeyObjectResult
  readonly hash?: string | null
  readonly saltLength?: number
  /** Changes the content before it is signed. */
  readonly edit?: (content: Buffer) => Buffer
}

export function certificate(subject: string, issuer: string, parts: Parts = {}): Buffer {
  const { algorithm = sequence(oid('2a8648ce3d040302')), hash = 'sha256', saltLength } = parts
  const content = sequence(
    parts.version ?? der(0xa0, integer(2)),
    parts.serial ?? integer(1),
    algorithm,
    parts.issuer ?? nameOf(issuer),
    sequence(parts.notBefore ?? timeIn(-2), parts.notAfter ?? timeIn(2)),
    parts.subject ?? nameOf(subject),
    parts.spki ?? SHARED_SPKI,
    parts.uniqueIds ?? '',
    parts.extensions?.length ? der(0xa3, sequence(...parts.extensions)) : '',
  )
  const signed = parts.edit?.(content) ?? content
  const signature = sign(hash, signed, {
    key: (parts.signer ?? SHARED_KEYS).privateKey,
    ...(saltLength && { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength }),
  })
  return sequence(signed, parts.outerAlgorithm ?? algorithm, der(0x03, Buffer.of(0), signature))
}

export const authority = (subject: string, issuer = subject, parts: Parts = {}): Buffer =>
  certificate(subject, issuer, { extensions: [IS_CA], ...parts })
