import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { FastifyInstance } from 'fastify'
import { registerConsoleRoutes } from '../../api/console/console-routes.js'
import { registerGatewayRoutes } from '../../api/gateway/gateway-routes.js'
import type { Gateway } from '../../api/gateway/json-gateway.js'
import { registerFrontPage } from '../../api/ops/front-page.js'
import { type OpsSource, registerInfoRoutes } from '../../api/ops/ops-routes.js'
import { registerProfileRoutes } from '../../api/ops/pprof-routes.js'
import { probeRoutes } from '../../api/ops/probes.js'
import type { V2Handler } from '../../api/v2/handler.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { ServerConfig } from '../../config/server-config.js'
import type { AccessControl } from '../../net/http1/access-control.js'
import { createFastPath } from '../../net/http1/fast-path/connection.js'
import type { OpenResponses } from '../../net/http1/response/open-responses.js'
import { createHttpApp } from './http-app.js'
import { countRequest } from './track-clients.js'
import { webSocketUpgrader } from './websocket-upgrade.js'

export interface ClientHttpOptions {
  readonly config: Pick<ServerConfig, 'enableConsole' | 'enablePprof'>
  readonly access: AccessControl
  readonly source: OpsSource
  /** Undefined if the v2 API is disabled. */
  readonly v2: V2Handler | undefined
  /** Undefined if the gateway is disabled. */
  readonly gateway: Gateway | undefined
  readonly openAnswers: OpenResponses
  readonly budget: MemoryBudget
}

export interface ClientHttp {
  readonly app: FastifyInstance
  /** Serves an HTTP/1 connection. */
  readonly http1: (socket: Socket) => void
}

/**
 * Creates everything that clients reach over HTTP/1. A request that passes the access step goes to
 * the first of these that accepts it:
 * 1. the fast path, for simple v2 key requests, short gateway calls and health checks;
 * 2. the WebSocket upgrade, for gateway streams;
 * 3. the other v2 requests, ahead of the router, which would reject some of them;
 * 4. the routes: front page, health, version, metrics, profiles, the gateway and the console.
 */
export async function createClientHttp(options: ClientHttpOptions): Promise<ClientHttp> {
  const { config, source, v2, gateway, openAnswers, budget, access } = options
  const serve = (socket: Duplex, rest?: Buffer): void =>
    void app.server.emit('connection', socket, rest)
  const app = await createHttpApp({
    source,
    admit: (request, response) => access.admit(request, response),
    openAnswers,
    budget,
    addRoutes: (instance) => {
      registerFrontPage(instance, source, {
        hasGateway: gateway !== undefined,
        hasConsole: config.enableConsole,
        hasV2: v2 !== undefined,
      })
      registerInfoRoutes(instance, source)
      if (config.enablePprof) registerProfileRoutes(instance)
      if (gateway !== undefined) registerGatewayRoutes(instance, gateway)
      if (config.enableConsole) registerConsoleRoutes(instance, source)
    },
    maybeUpgrade: gateway && webSocketUpgrader({ gateway, openAnswers, access }),
    maybeHandleFirst: (request, response, headers) =>
      v2?.maybeHandle(request, response, headers) === true,
  })
  const shared = {
    keys: v2?.keys,
    calls: gateway?.fastPathRoutes,
    probes: probeRoutes(source),
    budget,
    openAnswers,
    fallback: serve,
    onRequest: countRequest,
  }
  const plainLane = createFastPath({ ...shared, access: access.forFastPath(false) })
  const secureLane = createFastPath({ ...shared, access: access.forFastPath(true) })
  const http1 = (socket: Socket): void =>
    'encrypted' in socket ? secureLane(socket) : plainLane(socket)
  return { app, http1 }
}
