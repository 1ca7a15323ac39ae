/** Reads the certificates that the other side of a TLS connection has presented. */
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls'

/** Certificates that are read from one peer. Further ones are ignored. */
const PRESENTED_MAX = 16

/**
 * A server's certificate and the issuers that OpenSSL has linked to it, in DER. It may lack some
 * that were presented. The socket must come from `connectTls`: if a TLS context trusts two CAs that
 * have signed each other, Node.js follows the links until it runs out of memory.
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

const presentedChains = new WeakMap<TLSSocket, readonly Buffer[]>()

/**
 * The presented certificates in DER, leaf first. Node.js 20 removes them from the connection when
 * they are read, so they are kept here. It also leaks some kilobytes for each issuer.
 */
export function presentedChain(socket: TLSSocket): readonly Buffer[] {
  const known = presentedChains.get(socket)
  if (known !== undefined) return known
  const chain: Buffer[] = []
  let one = socket.getPeerX509Certificate()
  for (; one !== undefined && chain.length < PRESENTED_MAX; one = one.issuerCertificate) {
    chain.push(one.raw)
  }
  presentedChains.set(socket, chain)
  return chain
}
