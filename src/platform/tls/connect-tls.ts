import type { X509Certificate } from 'node:crypto'
import { type ConnectionOptions, checkServerIdentity, connect, type TLSSocket } from 'node:tls'
import { verifyError } from '../../runtime/tls-internals.js'
import { pathProblem, USAGE } from './certificate-path.js'

/** Why a server's chain is invalid by Go's key usage rules, or `undefined`. */
function chainProblem(socket: TLSSocket, anchors: readonly X509Certificate[]): Error | undefined {
  const error = verifyError(socket) ?? new Error(String(socket.authorizationError))
  const certificate = socket.getPeerX509Certificate()
  if (certificate === undefined || String(socket.authorizationError) !== 'INVALID_PURPOSE')
    return error
  const path = { certificate, anchors, usage: USAGE.server, nowMs: Date.now() }
  return pathProblem(path) === undefined ? undefined : error
}

/**
 * Like `tls.connect`, but accepts a server certificate with the extended key usage `any`, as Go
 * does and OpenSSL does not. Any other verification failure or name mismatch destroys the socket
 * with the usual error, before any written data is sent.
 */
export function connectTls(
  options: ConnectionOptions,
  anchors: () => readonly X509Certificate[],
): TLSSocket {
  const check = options.checkServerIdentity ?? checkServerIdentity
  let wrongName: Error | undefined
  const socket = connect({
    ...options,
    // The listener below does the verification.
    rejectUnauthorized: false,
    checkServerIdentity: (host, certificate) => {
      wrongName = check(host, certificate)
      return wrongName
    },
  })
  socket.prependOnceListener('secureConnect', () => {
    if (socket.authorized) return
    // Must precede `getPeerX509Certificate`, which removes the certificate from the chain.
    const presented = socket.getPeerCertificate()
    const host = options.servername || options.host || 'localhost'
    // Node.js skips the name check when chain verification fails.
    const problem = wrongName ?? chainProblem(socket, anchors()) ?? check(host, presented)
    if (problem !== undefined) socket.destroy(problem)
  })
  return socket
}
