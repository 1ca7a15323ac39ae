/** Reads the certificates that the other side of a TLS connection has presented. */
import type { X509Certificate } from 'node:crypto'
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls'
import { derOf } from './certificate.js'

/** Certificates that are read from one peer. Further ones are ignored. */
const PRESENTED_MAX = 16

/**
 * A peer's certificate and the issuers that OpenSSL has linked to it, in DER. It may lack some that
 * were presented, and include CAs of the TLS context. If `hasIssuerCycle` holds for those CAs,
 * Node.js follows the links until it runs out of memory. A context of `connectTls` has no CAs.
 */
export function linkedChain(socket: TLSSocket): Buffer[] {
  const leaf: DetailedPeerCertificate | null = socket.getPeerCertificate(true)
  const chain = new Set<DetailedPeerCertificate>()
  // A root is its own issuer.
  for (let one = leaf; one?.raw !== undefined && !chain.has(one); one = one.issuerCertificate) {
    if (chain.size < PRESENTED_MAX) chain.add(one)
    else break
  }
  return Array.from(chain, ({ raw }) => raw)
}

/**
 * Whether following the issuers of these CAs might never reach a root. Names are matched more
 * loosely than in OpenSSL, so that no cycle is missed.
 */
export function hasIssuerCycle(cas: readonly X509Certificate[]): boolean {
  const loose = (name = ''): string =>
    name
      .toLowerCase()
      .replace(/\\0.|[\\ ]/g, '')
      .split(/[+\n]/)
      .sort()
      .join()
  let links = cas
    .filter((ca) => !ca.checkIssued(ca))
    .map(({ subject, issuer }) => ({ subject: loose(subject), issuer: loose(issuer) }))
  for (let count = 0; count !== links.length; ) {
    count = links.length
    links = links.filter((link, _, all) =>
      all.some((other) => other !== link && other.subject === link.issuer),
    )
  }
  return links.length > 0
}

let hasLeaked: boolean | undefined

/** Whether `presentedChain` has been seen to leak memory in this version of Node.js. */
export const presentedChainLeaks = (): boolean => hasLeaked === true

const presentedChains = new WeakMap<TLSSocket, readonly Buffer[]>()

/**
 * The presented certificates in DER, leaf first. Older versions of Node.js remove the issuers from
 * the connection when they are read, and never free them. The result is therefore kept here.
 */
export function presentedChain(socket: TLSSocket): readonly Buffer[] {
  const known = presentedChains.get(socket)
  if (known !== undefined) return known
  const chain: Buffer[] = []
  let one = socket.getPeerX509Certificate()
  for (; one !== undefined && chain.length < PRESENTED_MAX; one = one.issuerCertificate) {
    chain.push(derOf(one))
  }
  if (chain.length > 1) hasLeaked ??= !socket.getPeerX509Certificate()?.issuerCertificate
  presentedChains.set(socket, chain)
  return chain
}
