import type { ConnectionOptions, TLSSocket } from 'node:tls'
import { connectTls } from '../../platform/tls/connect-tls.js'
import { ConnectionRechecker } from '../../platform/tls/connection-rechecker.js'
import { UNVERIFIED_CODE } from '../../platform/tls/handshake-error.js'
import { linkedChain } from '../../platform/tls/peer-chain.js'
import {
  REVOCATION_INTERVAL_MS,
  type RevocationCheck,
  type RevocationList,
} from '../../platform/tls/revocation-list.js'

/**
 * Returns a `connectTls` that rejects a server whose certificate is revoked, and closes the
 * connection if it is revoked later. Raft messages travel in both directions of a connection, so a
 * revoked member would otherwise stay in the cluster over the connections that its peers open.
 */
export function connectUnlessRevoked(
  list: RevocationList,
): (options: ConnectionOptions) => TLSSocket {
  const chains = new WeakMap<TLSSocket, readonly Buffer[]>()
  const closeIfRevoked = (socket: TLSSocket, check: RevocationCheck): void => {
    const problem = check(chains.get(socket) ?? [])
    if (problem !== undefined)
      socket.destroy(Object.assign(new Error(problem), { code: UNVERIFIED_CODE }))
  }
  const rechecker = new ConnectionRechecker(REVOCATION_INTERVAL_MS, () => {
    const check = list.currentCheck()
    return (socket) => closeIfRevoked(socket, check)
  })
  return (options) => {
    const socket = connectTls(options)
    return socket.once('secureConnect', () => {
      if (socket.destroyed) return
      chains.set(socket, linkedChain(socket))
      rechecker.add(socket)
      closeIfRevoked(socket, list.currentCheck())
    })
  }
}
