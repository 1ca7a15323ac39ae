import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { parseTarget } from '../../net/http1/request/go-path.js'
import { sendRedirect } from '../../net/http1/response/fastify-reply.js'
import { redirectTo, redirectToClean } from '../../net/http1/response/redirect.js'
import type { Gateway } from './json-gateway.js'

const PREFIX = /^\/v3(?:beta)?\//

/** The path after `/v3/`. Undefined if the URL is not the gateway's, or needs a redirect. */
export function gatewayPathOf(url: string): string | undefined {
  const target = parseTarget(url)
  if (target === undefined || redirectToClean(undefined, target) !== undefined) return undefined
  return PREFIX.test(target.path) ? target.path.replace(PREFIX, '') : undefined
}

/** Registers `/v3/` and its older name `/v3beta/`, subject to the common access rules. */
export function registerGatewayRoutes(app: FastifyInstance, gateway: Gateway): void {
  const serve = (request: FastifyRequest, reply: FastifyReply): unknown => {
    // The router's parameter is cut off at a `#` or `;`.
    const path = gatewayPathOf(request.raw.url ?? '')
    if (path === undefined) return reply.callNotFound()
    reply.hijack()
    gateway.handle(path, { request: request.raw, response: reply.raw, headers: [] })
    return undefined
  }
  app.all('/v3/*', serve)
  app.all('/v3beta/*', serve)
  app.all('/v3', ({ method }, reply) => sendRedirect(reply, redirectTo(method, '/v3/')))
}
