import type { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import { MemorySocket } from '../../net/http2/memory-socket.js'
import { verifiedCommonNames } from '../../platform/tls/client-verifier.js'
import type { PeerCertificate } from '../../ports/rpc.js'
import { TunnelEnd } from './tunnel-end.js'

/**
 * The common names of a client's certificate and its issuers, the client's first; empty if it
 * presented none. Use this only on listeners that require certificates, where an invalid one has
 * already been rejected.
 */
export function verifiedNames(socket: Duplex): readonly string[] {
  const connection = socket instanceof MemorySocket ? socket.origin : socket
  if (connection instanceof TunnelEnd) return connection.certificateNames
  return connection instanceof TLSSocket ? verifiedCommonNames(connection) : []
}

/** The certificate that identifies the client of a gRPC connection. */
export function verifiedCertificate(socket: Duplex): PeerCertificate | undefined {
  const [commonName] = verifiedNames(socket)
  return commonName === undefined ? undefined : { commonName }
}
