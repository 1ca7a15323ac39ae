/**
 * Decides whether a failed HTTP/1.1 request may be sent again.
 *
 * A reset or a timeout does not show whether the server executed the request. So a request is
 * resent only if it is idempotent, or if its connection was never established.
 */
import type { ClientRequest } from 'node:http'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'

const READ_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS'])

/** PUT and DELETE are excluded: in the v2 API each one takes an index and notifies watchers. */
export const isReadMethod = (method: string): boolean => READ_METHODS.has(method)

/** Whether the error may only mean that the server closed an idle keep-alive connection. */
export const isResetOfReusedSocket = (
  request: ClientRequest,
  { code }: NodeJS.ErrnoException,
): boolean => request.reusedSocket && (code === 'ECONNRESET' || code === 'EPIPE')

/** Calls `onConnected` as soon as bytes of the request can reach the server. */
export function whenConnected(request: ClientRequest, onConnected: () => void): void {
  request.once('socket', (socket: Socket | TLSSocket) => {
    // getFinished() returns nothing until this side has completed its part of the handshake.
    const isHandshaking = 'encrypted' in socket && !socket.getFinished()
    // A server that fails verification has received nothing.
    if (isHandshaking) socket.once('secureConnect', () => socket.destroyed || onConnected())
    else if (socket.connecting) socket.once('connect', onConnected)
    else if (!socket.destroyed) onConnected()
  })
}
