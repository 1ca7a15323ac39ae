import type { Socket } from 'node:net'
import type { FastifyInstance } from 'fastify'
import type { OpsSource } from '../../api/ops/ops-routes.js'
import type { ServerConfig } from '../../config/server-config.js'
import { OpenResponses } from '../../net/http1/response/open-responses.js'
import type { Log } from '../../ports/log.js'
import { createHttpApp } from './http-app.js'

/**
 * Responds to the first request of a connection to a client port that does not serve yet. The HTTP
 * application is created at the first probe, because most starts see none.
 */
export function startupProbeHandler(
  source: OpsSource,
  { corsOrigins, hostWhitelist }: Pick<ServerConfig, 'corsOrigins' | 'hostWhitelist'>,
  log: Log,
): (socket: Socket) => void {
  let app: Promise<FastifyInstance> | undefined
  return (socket) => {
    app ??= createHttpApp({
      source,
      log,
      access: { corsOrigins, hostWhitelist },
      openAnswers: new OpenResponses(),
      addRoutes: () => undefined,
      maybeHandleFirst: (_request, response) => {
        // The next request may need the whole API.
        response.shouldKeepAlive = false
        return false
      },
    })
    void app.then(({ server }) => {
      if (socket.destroyed) return
      socket.allowHalfOpen = true
      server.emit('connection', socket)
      socket.resume()
    })
  }
}
