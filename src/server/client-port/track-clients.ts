/** Enters the connections and HTTP requests of the main thread in the table of clients. */
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { type ClientConnection, connectionOf } from '../../net/clients/client-connection.js'
import type { ClientTable } from '../../net/clients/client-table.js'
import { originOf } from '../listeners/connection-origin.js'

/** A call of the gateway counts itself, because only its body tells whether it writes. */
const GATEWAY_PATH = /^\/v3(?:beta)?\//

/** Lists a connection until its socket closes. */
export const trackConnection = (clients: ClientTable, socket: Socket): ClientConnection =>
  clients.connect(originOf(socket)).bind(socket)

/** Returns an HTTP/1 handler that also tracks its connections. */
export const trackHttp1 =
  (clients: ClientTable, serve: (socket: Socket) => void) =>
  (socket: Socket): void => {
    trackConnection(clients, socket).addHttpSocket(socket)
    serve(socket)
  }

/** Counts an HTTP request. `method` is undefined for a call of the gateway. */
export function countRequest(socket: Duplex, userAgent: string, method: string | undefined): void {
  const connection = connectionOf(socket)
  connection?.setLibrary(userAgent)
  if (method === undefined) return
  connection?.countRequest(method === 'PUT' || method === 'POST' || method === 'DELETE')
}

/** Counts a request of Node's HTTP server. */
export function countNodeRequest({ socket, headers, method, url = '' }: IncomingMessage): void {
  countRequest(socket, headers['user-agent'] ?? '', GATEWAY_PATH.test(url) ? undefined : method)
}
