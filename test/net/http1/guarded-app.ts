import { type FastifyInstance, fastify } from 'fastify'
import type { AccessControl } from '../../../src/net/http1/access-control.js'
import { createGoHttpServer } from '../../../src/net/http1/go-http-server.js'
import { setHeaders } from '../../../src/net/http1/response/send.js'

/** An application without routes whose server runs the access step, as the client port does. */
export const guardedApp = (access: AccessControl): FastifyInstance =>
  fastify({
    forceCloseConnections: true,
    serverFactory: (handle) =>
      createGoHttpServer((request, response) => {
        const headers = access.admit(request, response)
        if (headers === undefined) return
        setHeaders(response, headers)
        handle(request, response)
      }),
  })
