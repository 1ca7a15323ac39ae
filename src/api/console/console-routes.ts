import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { headersOf } from '../../net/http1/response/fastify-reply.js'
import type { ConsolePage } from './console-page.js'

/** Registers `/console/`, subject to the common access rules. */
export function registerConsoleRoutes(app: FastifyInstance, page: ConsolePage): void {
  app.all('/console/*', (request: FastifyRequest, reply: FastifyReply) => {
    const { '*': name = '' } = request.params as Readonly<Record<string, string>>
    const headers = headersOf(reply)
    reply.hijack()
    page.handle(name, { request: request.raw, response: reply.raw, headers })
  })
  // Relative, because a reverse proxy may serve the member under a path prefix.
  app.get('/console', (_request, reply) => reply.redirect('console/', 301))
}
