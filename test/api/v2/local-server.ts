import { createServer as createSocketServer, type Server } from 'node:net'
import type { Duplex } from 'node:stream'
import { type FastifyInstance, fastify } from 'fastify'
import { V2Handler, type V2HandlerOptions } from '../../../src/api/v2/handler.js'
import { registerV2Routes } from '../../../src/api/v2/routes.js'
import { createHttpAccess } from '../../../src/base/net/http-access.js'
import { registerAccessControl } from '../../../src/net/http1/access-control.js'
import { createFastPath } from '../../../src/net/http1/fast-path/connection.js'
import { createGoHttpServer } from '../../../src/net/http1/go-http-server.js'
import { LocalSource } from './local-source.js'
import { MemoryLog } from './memory-log.js'
import { QuickPasswords } from './quick-passwords.js'

export interface LocalServer {
  readonly app: FastifyInstance
  readonly handler: V2Handler
  readonly source: LocalSource
  readonly log: MemoryLog
  readonly passwords: QuickPasswords
  /** The TCP server. Connections start on the fast path, as in production. */
  readonly sockets: Server
}

/**
 * The v2 API on a store without Raft, composed as in production. It listens only when `listen` is
 * called.
 */
export async function createLocalServer(
  options: Pick<V2HandlerOptions, 'anonymousBytesMax' | 'audit' | 'memoryBudget'> = {},
): Promise<LocalServer> {
  const access = createHttpAccess({ corsOrigins: [], hostWhitelist: [], isSecure: false })
  const source = new LocalSource()
  const log = new MemoryLog()
  const passwords = new QuickPasswords()
  const handler = new V2Handler({ source, passwords, log, ...options })
  const app = fastify({
    logger: false,
    forceCloseConnections: true,
    exposeHeadRoutes: false,
    serverFactory: (handle) =>
      createGoHttpServer((request, response) => {
        if (!handler.maybeHandleFirst(request, response, access)) handle(request, response)
      }),
  })
  registerAccessControl(app, {
    corsOrigins: [],
    hostWhitelist: [],
    onRejectedHost: () => undefined,
  })
  app.setNotFoundHandler((_request, reply) => {
    reply
      .code(404)
      .header('X-Content-Type-Options', 'nosniff')
      .type('text/plain; charset=utf-8')
      .send('404 page not found\n')
  })
  registerV2Routes(app, handler)
  await app.ready()
  const fallback = (socket: Duplex, rest?: Buffer): void => {
    app.server.emit('connection', socket, rest)
  }
  const takeSocket = createFastPath({
    keys: handler.keys,
    access,
    fallback,
  })
  const sockets = createSocketServer({ noDelay: true }, (socket) => {
    socket.on('error', () => socket.destroy())
    takeSocket(socket)
  })
  return { app, handler, source, log, passwords, sockets }
}
