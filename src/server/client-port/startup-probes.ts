import type { Socket } from 'node:net'
import type { FastifyInstance } from 'fastify'
import { registerConsoleRoutes } from '../../api/console/console-routes.js'
import type { OpsSource } from '../../api/ops/ops-routes.js'
import type { AccessControl } from '../../net/http1/access-control.js'
import { OpenResponses } from '../../net/http1/response/open-responses.js'
import { createHttpApp } from './http-app.js'

/**
 * Responds to the first request of a connection to a client port that does not serve yet. The HTTP
 * application is created at the first probe, because most starts see none.
 */
export function startupProbeHandler(
  source: OpsSource,
  access: AccessControl,
  hasConsole: boolean,
): (socket: Socket) => void {
  let app: Promise<FastifyInstance> | undefined
  return (socket) => {
    app ??= createHttpApp({
      source,
      openAnswers: new OpenResponses(),
      addRoutes: (instance) => {
        if (hasConsole) registerConsoleRoutes(instance, source)
      },
      admit: (request, response) => {
        // The next request may need the whole API.
        response.shouldKeepAlive = false
        return access.admit(request, response)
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
