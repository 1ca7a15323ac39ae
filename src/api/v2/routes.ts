/** The v2 API as routes of a fastify application. */
import type { FastifyInstance } from 'fastify'
import { headersOf } from '../../net/http1/response/fastify-reply.js'
import type { V2Handler } from './handler.js'

/**
 * Registers all of /v2, and Go's redirects of unclean paths for every route registered after it.
 * Responses are written directly to Node's response, before fastify reads the body. The handler may
 * also run before fastify (`V2Handler.maybeHandleFirst`). Closing the application ends all watches.
 */
export function registerV2Routes(app: FastifyInstance, handler: V2Handler): void {
  app.addHook('onRequest', (request, reply, done) => {
    if (handler.maybeHandle(request.raw, reply.raw, headersOf(reply))) reply.hijack()
    else done()
  })
  app.addHook('preClose', (done) => {
    handler.close()
    done()
  })
}
