import type { Socket } from 'node:net'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { failureText } from '../../base/failure-text.js'
import { setServerContext, underlyingSocket } from '../../runtime/tls-internals.js'
import type { VerificationFailure } from './client-verifier.js'
import { ConnectionRechecker, TRUST_CHECK_INTERVAL_MS } from './connection-rechecker.js'
import { HandshakeAlerts } from './handshake-alert.js'
import { handshakeErrorText } from './handshake-error.js'
import type { TlsIdentity } from './tls.js'

/** A rejected connection. The server closes the socket. */
export interface Rejection {
  readonly socket: TLSSocket
  /** '' = not known, as over a unix socket. */
  readonly address: string
  readonly port: number
  /** The reason as etcd logs it. */
  readonly reason: string
}

interface SecureServerOptions {
  readonly identity: TlsIdentity
  readonly alpnProtocols: readonly string[]
  readonly handshakeTimeoutMs: number
  /** An extra check after certificate verification. Resolving with a reason rejects the client. */
  readonly admit: ((socket: TLSSocket) => Promise<string | undefined>) | undefined
  /** A handshake is complete; `onSecure` or `onRejected` follows. */
  readonly onOpen: (socket: TLSSocket) => void
  readonly onSecure: (socket: TLSSocket) => void
  readonly onRejected: (rejection: Rejection) => void
}

function rejectionOf(socket: TLSSocket, reason: string): Rejection {
  // After a reset, only the underlying socket still has the cached address.
  const { remoteAddress, remotePort } =
    socket.remoteAddress === undefined ? (underlyingSocket(socket) ?? socket) : socket
  return { socket, reason, address: remoteAddress ?? '', port: remotePort ?? 0 }
}

/**
 * The periodic checks of open connections: for revoked certificates and removed CAs, and of the
 * whole chain if that is configured.
 */
function createRecheckers({ identity, onRejected }: SecureServerOptions): ConnectionRechecker[] {
  if (!identity.asksForClientCertificate) return []
  const reverify = (socket: TLSSocket): void => {
    const reason = identity.reverifyClient(socket)
    if (reason === undefined) return
    onRejected(rejectionOf(socket, reason))
    socket.destroy()
  }
  const ofTrust = new ConnectionRechecker(TRUST_CHECK_INTERVAL_MS, () => {
    const isDistrusted = identity.clientDistrustCheck()
    return (socket) => {
      // The client may have another path to a trusted CA.
      if (isDistrusted(socket)) reverify(socket)
    }
  })
  const { recheckIntervalMs = 0 } = identity.options
  if (recheckIntervalMs === 0) return [ofTrust]
  return [ofTrust, new ConnectionRechecker(recheckIntervalMs, () => reverify)]
}

type Verify = (socket: TLSSocket) => VerificationFailure | undefined

/**
 * Verifies each client before Node.js sees the end of the handshake, at which Node.js 24.21 and
 * 26.8 discard the client's intermediate CAs (nodejs/node#65579). Only the `keylog` event reveals a
 * socket that early. Returns a function that gives the result for a socket.
 */
function verifyEarly(server: Server, identity: TlsIdentity): Verify {
  const verdicts = new WeakMap<TLSSocket, VerificationFailure | undefined>()
  const verify: Verify = (socket) => {
    if (!verdicts.has(socket)) verdicts.set(socket, identity.verifyClient(socket))
    const failure = verdicts.get(socket)
    // This replaces OpenSSL's verdict for everything that serves the connection.
    socket.authorized = failure === undefined
    return failure
  }
  function onSecure(this: TLSSocket): void {
    verify(this)
  }
  server.on('keylog', (_, socket) =>
    socket.off('secure', onSecure).prependOnceListener('secure', onSecure),
  )
  return verify
}

/**
 * A TLS server that verifies clients as Go does, during the handshake. A certificate that is
 * replaced on disk is used from the next connection on.
 */
export function createSecureServer(options: SecureServerOptions): Server {
  const { identity, admit, onOpen, onSecure, onRejected } = options
  const server = createServer({
    ALPNProtocols: [...options.alpnProtocols],
    requestCert: identity.asksForClientCertificate,
    // Node.js would close without an alert, and reject certificates that Go accepts.
    rejectUnauthorized: false,
    handshakeTimeout: options.handshakeTimeoutMs,
    noDelay: true,
  })
  server.prependListener('connection', (socket: Socket) => {
    // Reading the address makes Node.js cache it.
    void socket.remoteAddress
    setServerContext(server, identity.serverContext())
  })
  const alerts = identity.asksForClientCertificate ? new HandshakeAlerts(server) : undefined
  const verify = identity.asksForClientCertificate ? verifyEarly(server, identity) : undefined
  const recheckers = createRecheckers(options)
  server.on('tlsClientError', (error, socket) => {
    onRejected(rejectionOf(socket, handshakeErrorText(error)))
    socket.destroy()
  })
  const settle = (socket: TLSSocket, reason: string | undefined): void => {
    if (reason !== undefined) {
      onRejected(rejectionOf(socket, reason))
      socket.destroy()
      // The client may have disconnected during the DNS lookups.
    } else if (!socket.destroyed) onSecure(socket)
  }
  server.on('secureConnection', (socket) => {
    const refusal = verify?.(socket)
    if (refusal !== undefined) {
      onRejected(rejectionOf(socket, refusal.reason))
      if (alerts === undefined) socket.destroy()
      else alerts.reject(socket, refusal.alert)
      return
    }
    alerts?.accept(socket)
    for (const rechecker of recheckers) rechecker.add(socket)
    onOpen(socket)
    if (admit === undefined) onSecure(socket)
    else
      admit(socket).then(
        (reason) => settle(socket, reason),
        (error: unknown) => settle(socket, failureText(error)),
      )
  })
  return server
}
