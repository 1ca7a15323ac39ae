import 'reflect-metadata'
import { webcrypto } from 'node:crypto'
import type { PeerCertificate } from 'node:tls'
import * as x509 from '@peculiar/x509'
import { certificate as derCertificate, extension } from './der-certificates.js'

x509.cryptoProvider.set(webcrypto)
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
const DAY_MS = 24 * 3600 * 1000
let serial = 0x1000

/** Certificate properties that differ from the defaults. */
export interface Wish {
  /** Default: for 127.0.0.1 only. `[]` = no names. */
  readonly names?: readonly { readonly type: 'ip' | 'dns'; readonly value: string }[]
  readonly commonName?: string
  /** Extended key usage OIDs; by default none, which allows any use. */
  readonly usages?: readonly string[]
  readonly keyUsage?: x509.KeyUsageFlags
  /** Days from now; default -1 to 1. */
  readonly days?: readonly [from: number, to: number]
  /** Makes it a CA; a number is its path length limit. */
  readonly authority?: boolean | number
  /** Adds an unknown critical extension. */
  readonly strange?: boolean
  /** The DNS domain to which a CA's name constraints restrict it. */
  readonly domain?: string
  readonly serial?: string
}

/** A certificate, its key, and the chain to send with it. */
export interface Issued {
  readonly cert: string
  readonly key: string
  readonly keys: webcrypto.CryptoKeyPair
  readonly subject: string
  readonly serial: string
}

function extensionsOf(wish: Wish): x509.Extension[] {
  const { names = [{ type: 'ip', value: '127.0.0.1' }], usages, keyUsage, authority } = wish
  const isAuthority = authority !== undefined && authority !== false
  const below = typeof authority === 'number' ? authority : undefined
  return [
    new x509.BasicConstraintsExtension(isAuthority, below, true),
    ...(isAuthority || names.length === 0
      ? []
      : [new x509.SubjectAlternativeNameExtension([...names])]),
    ...(usages === undefined ? [] : [new x509.ExtendedKeyUsageExtension([...usages])]),
    ...(keyUsage === undefined ? [] : [new x509.KeyUsagesExtension(keyUsage, true)]),
    ...(wish.strange === true ? [new x509.Extension('1.2.3.4', true, new Uint8Array([5, 0]))] : []),
    ...(wish.domain === undefined
      ? []
      : [new x509.Extension('2.5.29.30', true, nameConstraints(wish.domain))]),
  ]
}

/** SEQUENCE { [0] { SEQUENCE { [2] domain } } } of RFC 5280 4.2.1.10. */
function nameConstraints(domain: string): Uint8Array {
  const text = Buffer.from(domain)
  const wrap = (tag: number, content: Uint8Array): Buffer =>
    Buffer.concat([Buffer.from([tag, content.length]), content])
  return wrap(0x30, wrap(0xa0, wrap(0x30, wrap(0x82, text))))
}

/** Signed by `issuer`, or by itself without one. */
export async function issue(name: string, wish: Wish, issuer?: Issued): Promise<Issued> {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
  const [from, to] = wish.days ?? [-1, 1]
  serial += 1
  const serialNumber = wish.serial ?? serial.toString(16).padStart(4, '0')
  const subject = wish.commonName === '' ? 'O=nobody' : `CN=${wish.commonName ?? name}`
  const certificate = await x509.X509CertificateGenerator.create({
    notBefore: new Date(Date.now() + from * DAY_MS),
    notAfter: new Date(Date.now() + to * DAY_MS),
    serialNumber,
    subject,
    issuer: issuer?.subject ?? subject,
    publicKey: keys.publicKey,
    signingKey: (issuer?.keys ?? keys).privateKey,
    signingAlgorithm: ALGORITHM,
    extensions: extensionsOf(wish),
  })
  const pkcs8 = await webcrypto.subtle.exportKey('pkcs8', keys.privateKey)
  return {
    cert: `${certificate.toString('pem')}\n`,
    key: `${x509.PemConverter.encode(pkcs8, 'PRIVATE KEY')}\n`,
    keys,
    subject,
    serial: serialNumber,
  }
}

/** A peer's certificate with alternative names such as `DNS:a, IP Address:::1`. */
export function peerCertificate(subject: object, subjectaltname = ''): PeerCertificate {
  const names = [...subjectaltname.matchAll(/(DNS|IP Address):([^,]+)/g)].map(
    ([, kind, value = '']) => ({ type: kind === 'DNS' ? 'dns' : 'ip', value }) as const,
  )
  const { value } = new x509.SubjectAlternativeNameExtension(names)
  const raw = derCertificate('peer', 'ca', {
    extensions: [extension('551d11', Buffer.from(value))],
  })
  return { subject, subjectaltname, raw } as PeerCertificate
}

/** A DER-encoded CRL with these serial numbers. */
export async function revocationListOf(
  issuer: Issued,
  serials: readonly string[],
): Promise<Uint8Array> {
  const list = await x509.X509CrlGenerator.create({
    issuer: issuer.subject,
    thisUpdate: new Date(Date.now() - DAY_MS),
    nextUpdate: new Date(Date.now() + DAY_MS),
    entries: serials.map((serialNumber) => ({ serialNumber })),
    signingAlgorithm: ALGORITHM,
    signingKey: issuer.keys.privateKey,
  })
  return new Uint8Array(list.rawData)
}
