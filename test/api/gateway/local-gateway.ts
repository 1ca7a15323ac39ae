/**
 * An in-memory member whose gateway is wired as in the server: the fast path first, then Node's
 * HTTP server.
 */
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { registerGatewayRoutes } from '../../../src/api/gateway/gateway-routes.js'
import { Gateway, type GatewayOptions } from '../../../src/api/gateway/json-gateway.js'
import type { ResponseMemoryBudget } from '../../../src/api/v3/kv/response-memory-budget.js'
import type { FullDiskGate } from '../../../src/api/v3/redirect/full-disk-gate.js'
import { AccessControl } from '../../../src/net/http1/access-control.js'
import { createFastPath } from '../../../src/net/http1/fast-path/connection.js'
import { guardedApp } from '../../net/http1/guarded-app.js'
import { type LocalMember, startLocalMember } from '../v3/local-member.js'

const RULES = { corsOrigins: ['http://a.example'], hostWhitelist: ['localhost'] }

export interface LocalGateway {
  readonly local: LocalMember
  readonly port: number
  /** The number of connections that the fast path has handed to Node. */
  readonly toNode: number
  stop(): Promise<void>
}

export async function startLocalGateway(
  options: Pick<GatewayOptions, 'onError' | 'callsMax' | 'budget'>,
  answers?: ResponseMemoryBudget,
  gate?: FullDiskGate,
): Promise<LocalGateway> {
  const local = await startLocalMember({}, answers, gate)
  const { channel, methods } = local
  const gateway = new Gateway({ methods, channel, receiveBytesMax: 2 ** 20, ...options })
  const access = new AccessControl(RULES)
  const app = guardedApp(access)
  app.removeAllContentTypeParsers()
  app.addContentTypeParser('*', (_request, _body, done) => done(null))
  registerGatewayRoutes(app, gateway)
  await app.ready()
  let toNode = 0
  const fastPath = createFastPath({
    keys: undefined,
    calls: gateway.fastPathRoutes,
    access: access.forFastPath(false),
    fallback: (socket, rest) => {
      toNode++
      app.server.emit('connection', socket, rest)
    },
  })
  const server = createServer(fastPath).listen(0, '127.0.0.1')
  await once(server, 'listening')
  return {
    local,
    port: (server.address() as AddressInfo).port,
    get toNode() {
      return toNode
    },
    stop: async () => {
      server.close()
      await app.close()
      await local.stop()
    },
  }
}
