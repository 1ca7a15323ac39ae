import type { X509Certificate } from 'node:crypto'
import { type ConnectionOptions, checkServerIdentity, connect, type TLSSocket } from 'node:tls'
import { verifyError } from '../runtime/tls-internals.js'
import { pathProblem, USAGE } from './certificate-path.js'

/** What is wrong with the chain of a server, by Go's idea of usages, or `undefined`. */
function chainProblem(socket: TLSSocket, anchors: readonly X509Certificate[]): Error | undefined {
  const error = verifyError(socket) ?? new Error(String(socket.authorizationError))
  const certificate = socket.getPeerX509Certificate()
  if (certificate === undefined || String(socket.authorizationError) !== 'INVALID_PURPOSE')
    return error
  const path = { certificate, anchors, usage: USAGE.server, nowMs: Date.now() }
  return pathProblem(path) === undefined ? undefined : error
}

/**
 * `tls.connect`, but for certificates that are for any use: Go takes them for a server's, OpenSSL
 * does not. Everything else that it refuses, and each wrong name, destroys the socket with the same
 * error, before anything that was written has left.
 */
export function connectTls(
  options: ConnectionOptions,
  anchors: () => readonly X509Certificate[],
): TLSSocket {
  const check = options.checkServerIdentity ?? checkServerIdentity
  let wrongName: Error | undefined
  const socket = connect({
    ...options,
    // Only here, and judged below.
    rejectUnauthorized: false,
    checkServerIdentity: (host, certificate) => {
      wrongName = check(host, certificate)
      return wrongName
    },
  })
  socket.prependOnceListener('secureConnect', () => {
    if (socket.authorized) return
    // Before the other form of it is asked for: that takes it out of the chain.
    const shown = socket.getPeerCertificate()
    const host = options.servername || options.host || 'localhost'
    // Node.js does not look at names where the chain is in doubt.
    const problem = wrongName ?? chainProblem(socket, anchors()) ?? check(host, shown)
    if (problem !== undefined) socket.destroy(problem)
  })
  return socket
}
