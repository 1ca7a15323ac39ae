import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { ConnectionOrigin } from '../../net/clients/client-connection.js'
import { verifiedClientCertificate } from '../../platform/tls/client-verifier.js'

/** The address and the certificate of an established connection. */
export const originOf = (socket: Socket): ConnectionOrigin => ({
  remoteAddress: socket.remoteAddress,
  remotePort: socket.remotePort,
  certificate: verifiedClientCertificate(socket as TLSSocket),
})
