import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { ConsoleStatus } from '../../base/console-status.js'
import { ConsolePage } from './console-page.js'

/** Registers `/console/`, subject to the common access rules. */
export function registerConsoleRoutes(
  app: FastifyInstance,
  source: { consoleStatus(user?: string): ConsoleStatus },
  page = new ConsolePage(),
): void {
  app.get('/console/status', (request, reply) => {
    const user = new URLSearchParams(request.url.split('?')[1]).get('user') ?? undefined
    return reply.header('Cache-Control', 'no-store').send(source.consoleStatus(user))
  })
  app.all('/console/*', (request: FastifyRequest, reply: FastifyReply) => {
    const { '*': name = '' } = request.params as Readonly<Record<string, string>>
    reply.hijack()
    page.handle(name, request.raw, reply.raw)
  })
  // Relative, because a reverse proxy may serve the member under a path prefix.
  app.get('/console', (_request, reply) => reply.redirect('console/', 301))
}
