import type { Duplex } from 'node:stream'
import { type DetailedPeerCertificate, TLSSocket } from 'node:tls'
import { MemorySocket } from '../../net/http2/memory-socket.js'
import { TunnelEnd } from './tunnel-end.js'

/** Maximum number of certificates to read from a chain. */
const CHAIN_LENGTH_MAX = 10

/**
 * The common names of a client's certificate and its issuers, the client's first; empty if it
 * presented none. Use this only on listeners that require certificates, where an invalid one has
 * already been rejected.
 */
export function verifiedNames(socket: Duplex): readonly string[] {
  const connection = socket instanceof MemorySocket ? socket.origin : socket
  if (connection instanceof TunnelEnd) return connection.certificateNames
  if (!(connection instanceof TLSSocket)) return []
  const names: string[] = []
  let certificate: DetailedPeerCertificate | undefined = connection.getPeerCertificate(true)
  while (certificate?.subject !== undefined && names.length < CHAIN_LENGTH_MAX) {
    const { CN } = certificate.subject as { CN?: string | string[] }
    names.push((Array.isArray(CN) ? CN.at(-1) : CN) ?? '')
    const issuer: DetailedPeerCertificate | undefined = certificate.issuerCertificate
    certificate = issuer === certificate ? undefined : issuer
  }
  return names
}
