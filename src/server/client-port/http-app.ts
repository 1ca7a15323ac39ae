import type { IncomingMessage, ServerResponse } from 'node:http'
import { type FastifyInstance, fastify } from 'fastify'
import { type OpsSource, registerHealthRoutes } from '../../api/ops/ops-routes.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { createGoHttpServer, handleClientError } from '../../net/http1/go-http-server.js'
import { NO_SCHEMAS } from '../../net/http1/no-schemas.js'
import { sendRedirect, sendText } from '../../net/http1/response/fastify-reply.js'
import type { OpenResponses } from '../../net/http1/response/open-responses.js'
import { redirectOfUrl } from '../../net/http1/response/redirect.js'
import { type HeaderList, setHeaders } from '../../net/http1/response/send.js'
import { countNodeRequest } from './track-clients.js'

interface HttpAppOptions {
  readonly source: OpsSource
  /** The access step. Returns the headers of the response, or undefined if it has responded. */
  readonly admit: (request: IncomingMessage, response: ServerResponse) => HeaderList | undefined
  readonly addRoutes: (app: FastifyInstance) => void
  /** Takes over the connection if the request asks for another protocol. */
  readonly maybeUpgrade?: ((request: IncomingMessage) => boolean) | undefined
  /** Handles a request before the router does. Returns false if it did not handle it. */
  readonly maybeHandleFirst?: (
    request: IncomingMessage,
    response: ServerResponse,
    headers: HeaderList,
  ) => boolean
  /** Tracks the responses in flight. */
  readonly openAnswers: OpenResponses
  /** Default: unlimited. */
  readonly budget?: MemoryBudget
}

/** Creates the HTTP application of a port. It does not listen: connections are handed to it. */
export async function createHttpApp(options: HttpAppOptions): Promise<FastifyInstance> {
  const { source, admit, addRoutes, maybeUpgrade, maybeHandleFirst, openAnswers } = options
  const app = fastify({
    ...NO_SCHEMAS,
    logger: false,
    exposeHeadRoutes: false,
    serverFactory: (handle) =>
      createGoHttpServer((request, response) => {
        countNodeRequest(request)
        const headers = admit(request, response)
        if (headers !== undefined && maybeUpgrade?.(request) === true) return
        openAnswers.addResponse(response)
        if (headers === undefined || maybeHandleFirst?.(request, response, headers) === true) return
        setHeaders(response, headers)
        // The router rejects content types that it cannot parse, and no route needs this header.
        delete request.headers['content-type']
        handle(request, response)
      }, options),
    clientErrorHandler: handleClientError,
  })
  // No route has fastify parse a body, so none is rejected for its type or size.
  app.removeAllContentTypeParsers()
  app.addContentTypeParser('*', (_request, _body, done) => done(null))
  app.setNotFoundHandler((request, reply) => {
    const redirect = redirectOfUrl(request.method, request.url)
    if (redirect !== undefined) {
      sendRedirect(reply, redirect)
      return
    }
    sendText(reply, 404, '404 page not found\n')
  })
  registerHealthRoutes(app, source)
  addRoutes(app)
  await app.ready()
  return app
}
