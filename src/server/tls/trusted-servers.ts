import type { ConnectionOptions, TLSSocket } from 'node:tls'
import { connectTls, serverCaKey } from '../../platform/tls/connect-tls.js'
import {
  ConnectionRechecker,
  TRUST_CHECK_INTERVAL_MS,
} from '../../platform/tls/connection-rechecker.js'
import { UNVERIFIED_CODE } from '../../platform/tls/handshake-error.js'
import { linkedChain } from '../../platform/tls/peer-chain.js'
import type { TlsIdentity } from '../../platform/tls/tls.js'

const CA_REMOVED = "tls: the CA of the server's certificate was removed from the trusted CA file"

/**
 * Returns a `connectTls` that rejects a revoked server, and closes a connection if its server is
 * revoked later or its CA is removed. Raft messages travel in both directions of a connection, so
 * such a member would otherwise stay in the cluster over the connections that its peers open.
 */
export function connectWhileTrusted(
  identity: Pick<TlsIdentity, 'revocationList' | 'serverTrust'>,
): (options: ConnectionOptions) => TLSSocket {
  const chains = new WeakMap<TLSSocket, readonly Buffer[]>()
  const beginPass = (): ((socket: TLSSocket) => void) => {
    const { revocationList, serverTrust } = identity
    const revocation = revocationList?.currentCheck()
    return (socket) => {
      const caKey = serverCaKey(socket)
      const isRemoved = caKey !== undefined && !serverTrust.hasKey(caKey, 'server')
      const problem = isRemoved ? CA_REMOVED : revocation?.(chains.get(socket) ?? [])
      if (problem !== undefined)
        socket.destroy(Object.assign(new Error(problem), { code: UNVERIFIED_CODE }))
    }
  }
  const rechecker = new ConnectionRechecker(TRUST_CHECK_INTERVAL_MS, beginPass)
  return (options) => {
    const socket = connectTls(options)
    return socket.once('secureConnect', () => {
      if (socket.destroyed) return
      if (identity.revocationList !== undefined) chains.set(socket, linkedChain(socket))
      rechecker.add(socket)
      beginPass()(socket)
    })
  }
}
