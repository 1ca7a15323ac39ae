import type { Socket } from 'node:net'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { failureText } from '../base/failure-text.js'
import { setServerContext, underlyingSocket } from '../runtime/tls-internals.js'
import { HandshakeAlerts } from './handshake-alert.js'
import { handshakeErrorText } from './handshake-error.js'
import { LastingConnections } from './lasting-connections.js'
import type { TlsIdentity } from './tls.js'

/** A connection that does not get in. It ends by itself. */
export interface Rejection {
  readonly socket: TLSSocket
  /** '' = not known, as over a unix socket. */
  readonly address: string
  readonly port: number
  /** In the words of etcd's log. */
  readonly reason: string
}

export interface SecureServerOptions {
  readonly identity: TlsIdentity
  readonly alpnProtocols: readonly string[]
  readonly handshakeTimeoutMs: number
  /** Looks at who came in, when its certificate is good; a text refuses it. */
  readonly admit: ((socket: TLSSocket) => Promise<string | undefined>) | undefined
  /** A handshake is complete; `onSecure` or `onRejected` follows. */
  readonly onOpen: (socket: TLSSocket) => void
  readonly onSecure: (socket: TLSSocket) => void
  readonly onRejected: (rejection: Rejection) => void
}

function rejectionOf(socket: TLSSocket, reason: string): Rejection {
  // A connection that was reset has its address from when it came.
  const { remoteAddress, remotePort } =
    socket.remoteAddress === undefined ? (underlyingSocket(socket) ?? socket) : socket
  return { socket, reason, address: remoteAddress ?? '', port: remotePort ?? 0 }
}

/** Who came in is judged again now and then, where that is wanted. */
function lastingConnections(options: SecureServerOptions): LastingConnections | undefined {
  const { identity, onRejected } = options
  const { recheckIntervalMs: intervalMs = 0 } = identity.options
  if (intervalMs === 0 || !identity.asksForClientCertificate) return undefined
  return new LastingConnections(intervalMs, (socket, sinceMs) => {
    const reason = identity.lapse(socket, sinceMs)
    if (reason === undefined) return
    onRejected(rejectionOf(socket, reason))
    socket.destroy()
  })
}

/**
 * A TLS server that judges its clients as Go does, inside the handshake. A certificate that was
 * replaced on disk is used from the next connection on.
 */
export function createSecureServer(options: SecureServerOptions): Server {
  const { identity, admit, onOpen, onSecure, onRejected } = options
  const server = createServer({
    ALPNProtocols: [...options.alpnProtocols],
    requestCert: identity.asksForClientCertificate,
    // Node.js would close without an alert, and refuse certificates that Go takes.
    rejectUnauthorized: false,
    handshakeTimeout: options.handshakeTimeoutMs,
    noDelay: true,
  })
  server.prependListener('connection', (socket: Socket) => {
    // Asked once, the address is remembered.
    void socket.remoteAddress
    setServerContext(server, identity.serverContext())
  })
  const alerts = identity.asksForClientCertificate ? new HandshakeAlerts(server) : undefined
  const lasting = lastingConnections(options)
  server.on('tlsClientError', (error, socket) => {
    onRejected(rejectionOf(socket, handshakeErrorText(error)))
    socket.destroy()
  })
  const settle = (socket: TLSSocket, reason: string | undefined): void => {
    if (reason !== undefined) {
      onRejected(rejectionOf(socket, reason))
      socket.destroy()
      // The caller may have hung up while its names were looked up.
    } else if (!socket.destroyed) onSecure(socket)
  }
  server.on('secureConnection', (socket) => {
    const refusal = identity.refusal(socket)
    if (refusal !== undefined) {
      onRejected(rejectionOf(socket, refusal.reason))
      if (alerts === undefined) socket.destroy()
      else alerts.refuse(socket, refusal.alert)
      return
    }
    alerts?.accept(socket)
    lasting?.add(socket)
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
