import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { parseTarget } from '../../net/http1/request/go-path.js'
import { sendRedirect } from '../../net/http1/response/fastify-reply.js'
import { redirectTo, redirectToClean } from '../../net/http1/response/redirect.js'
import type { Gateway } from './json-gateway.js'

/** Registers `/v3/` and its older name `/v3beta/`, subject to the common access rules. */
export function registerGatewayRoutes(app: FastifyInstance, gateway: Gateway): void {
  const serve = (request: FastifyRequest, reply: FastifyReply): unknown => {
    const target = parseTarget(request.raw.url ?? '')
    if (target === undefined || redirectToClean(request.method, target) !== undefined) {
      return reply.callNotFound()
    }
    // The router's parameter is cut off at a `#` or `;`.
    const path = target.path.slice(target.path.indexOf('/', 1) + 1)
    reply.hijack()
    gateway.handle(path, { request: request.raw, response: reply.raw, headers: [] })
    return undefined
  }
  app.all('/v3/*', serve)
  app.all('/v3beta/*', serve)
  app.all('/v3', ({ method }, reply) => sendRedirect(reply, redirectTo(method, '/v3/')))
}
