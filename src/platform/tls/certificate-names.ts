import { isIP } from 'node:net'
import type { PeerCertificate } from 'node:tls'
import { addressesOf, nameOf } from '../dns/resolve-host.js'
import { parseCertificate } from './certificate.js'
import { addressText, type GeneralNames } from './general-names.js'

/** The subject names of a certificate. */
export interface CertificateNames {
  /** '' = none. */
  readonly commonName: string
  readonly dnsNames: readonly string[]
  /** In canonical form. */
  readonly ipAddresses: readonly string[]
}

/** An allowlist: a certificate must carry one of the names. Both empty = any certificate. */
export interface AllowedNames {
  readonly allowedCommonNames: readonly string[]
  readonly allowedHostnames: readonly string[]
}

const NOT_ALLOWED = 'client certificate authentication failed'
/** A longer distinguished name is truncated, characters. */
const NAME_LENGTH_MAX = 200

/** In a name of `X509Certificate`: an escaped character, or the separator of two attributes. */
const NAME_SYNTAX = /\\([0-9A-F]{2})|\\(.)|\n| \+ /g

/** A subject or an issuer of `X509Certificate` as `O=example,CN=app`. An empty one is undefined. */
export function distinguishedName(name: string | undefined): string {
  const plain = (name ?? '').replace(NAME_SYNTAX, (_, hex?: string, escaped?: string) =>
    hex === undefined ? (escaped ?? ',') : String.fromCharCode(Number.parseInt(hex, 16)),
  )
  // The copy lets go of the rest, and replaces half a surrogate pair.
  return Buffer.from(plain.slice(0, NAME_LENGTH_MAX)).toString()
}

/**
 * Canonical form of an address: IPv4-mapped IPv6 as IPv4, IPv6 without leading zeros. A link-local
 * address with a zone (`fe80::1%eth0`) is unchanged and matches no certificate, as in Go.
 */
function canonicalAddress(address: string): string {
  if (isIP(address) !== 6 || address.includes('%')) return address
  const short = new URL(`http://[${address}]`).hostname.slice(1, -1)
  const mapped = /^::ffff:([0-9a-f]+):([0-9a-f]+)$/.exec(short)
  if (mapped === null) return short
  const halves = mapped.slice(1).map((half) => Number.parseInt(half, 16))
  return halves.flatMap((half) => [half >> 8, half & 0xff]).join('.')
}

/**
 * The subject alternative names. They are parsed here, because `subjectaltname` from OpenSSL
 * includes names that Go skips, and that no name constraint has checked.
 */
function alternativeNames({ raw }: PeerCertificate): GeneralNames | undefined {
  try {
    return parseCertificate(raw).names
  } catch {
    return undefined
  }
}

/** The names in the remote side's certificate; `undefined` if it presented none. */
export function namesOf(certificate: PeerCertificate): CertificateNames | undefined {
  if (Object.keys(certificate).length === 0) return undefined
  const { dns = [], ip = [] } = alternativeNames(certificate) ?? {}
  const { CN } = (certificate.subject ?? {}) as { CN?: string | string[] }
  return {
    commonName: (Array.isArray(CN) ? CN.at(-1) : CN) ?? '',
    dnsNames: dns,
    ipAddresses: ip.map(addressText).map(canonicalAddress),
  }
}

const LABELS = '\\w[\\w-]*(?:\\.\\w[\\w-]*)*'
const HOST_NAME = new RegExp(`^${LABELS}\\.?$`)
const HOST_PATTERN = new RegExp(`^(?:\\*\\.)?${LABELS}$`)

/** `*.example.com` covers one label, and so does `*.etcd`. Malformed names must be equal. */
function matchesName(pattern: string, host: string): boolean {
  const [wanted, written] = [pattern.toLowerCase(), host.toLowerCase()]
  if (!HOST_PATTERN.test(pattern) || !HOST_NAME.test(host))
    return !['', '.'].includes(host) && wanted === written
  const given = written.replace(/\.$/, '')
  if (!wanted.startsWith('*.')) return wanted === given
  const dot = given.indexOf('.')
  return dot > 0 && given.slice(dot + 1) === wanted.slice(2)
}

/**
 * Whether a certificate is valid for this host or address. As in Go, the common name is ignored.
 */
export function matchesHost({ dnsNames, ipAddresses }: CertificateNames, host: string): boolean {
  const address = host.replace(/^\[(.*)\]$/, '$1')
  if (isIP(address) !== 0) return ipAddresses.includes(canonicalAddress(address))
  return dnsNames.some((pattern) => matchesName(pattern, host))
}

/** Whether only some names are allowed. */
export const hasAllowlist = ({ allowedCommonNames, allowedHostnames }: AllowedNames): boolean =>
  allowedCommonNames.length > 0 || allowedHostnames.length > 0

/** Why the allowlist rejects these names, or `undefined`. */
export function nameProblem(
  names: CertificateNames | undefined,
  allowed: AllowedNames,
): string | undefined {
  const { allowedCommonNames, allowedHostnames } = allowed
  if (!hasAllowlist(allowed)) return undefined
  if (names === undefined) return NOT_ALLOWED
  if (allowedCommonNames.length > 0 && !allowedCommonNames.includes(names.commonName))
    return NOT_ALLOWED
  if (allowedHostnames.length > 0 && !allowedHostnames.some((host) => matchesHost(names, host)))
    return NOT_ALLOWED
  return undefined
}

/**
 * Why a certificate's alternative names do not match the remote address, or `undefined`. DNS names
 * are checked by reverse and forward lookup.
 */
export async function addressProblem(
  names: CertificateNames,
  address: string,
): Promise<string | undefined> {
  const { dnsNames, ipAddresses } = names
  const remote = canonicalAddress(address)
  if (ipAddresses.length === 0 && dnsNames.length === 0) return undefined
  // A closed connection has no address, and neither has a unix socket.
  if (isIP(address) === 0) return `address ${address}: missing port in address`
  if (ipAddresses.includes(remote)) return undefined
  if (dnsNames.length === 0)
    return `x509: certificate is valid for ${ipAddresses.join(', ')}, not ${remote}`
  // Members often share one certificate, and the name of an absent member may resolve slowly.
  const checks = [
    matchesReverseLookup(dnsNames, remote),
    ...dnsNames.map((name) => resolvesTo(name, remote)),
  ]
  if (await isAnyTrue(checks)) return undefined
  const quoted = dnsNames.map((name) => JSON.stringify(name)).join(' ')
  return `tls: ${JSON.stringify(remote)} does not match any of DNSNames [${quoted}]`
}

/**
 * Whether a reverse lookup of the address gives one of the names. Here `*.` matches any number of
 * labels.
 */
async function matchesReverseLookup(
  dnsNames: readonly string[],
  address: string,
): Promise<boolean> {
  const found = await nameOf(address).catch(() => undefined)
  const name = found?.replace(/\.$/, '')
  if (name === undefined || isIP(name) !== 0) return false
  return dnsNames.some((one) => (one.startsWith('*.') ? name.endsWith(one.slice(1)) : name === one))
}

async function resolvesTo(name: string, address: string): Promise<boolean> {
  if (name.startsWith('*.')) return false
  const found = await addressesOf(name).catch(() => [])
  return found.some((one) => canonicalAddress(one.address) === address)
}

/** Resolves as soon as one check is true, without waiting for the others. */
function isAnyTrue(checks: readonly Promise<boolean>[]): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const watched = checks.map(async (check) => {
      if (await check) resolve(true)
    })
    Promise.all(watched).then(() => resolve(false), reject)
  })
}
