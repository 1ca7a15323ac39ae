import type { Server } from 'node:http'
import { invariant } from '../base/invariant.js'

/**
 * Keeps a connection open for the response after the client has closed its sending side. Node.js
 * has had this property since 2011, and has no documented equivalent.
 */
export function allowHalfOpenHttp(server: Server): void {
  invariant('httpAllowHalfOpen' in server, 'an HTTP server can leave a connection half open')
  server.httpAllowHalfOpen = true
}
