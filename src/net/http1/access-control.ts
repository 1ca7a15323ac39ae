import type { IncomingMessage } from 'node:http'
import type { FastifyInstance } from 'fastify'
import {
  createHttpAccess,
  type HttpAccessOptions,
  withoutPort,
} from '../../base/net/http-access.js'
import { sendText } from './response/fastify-reply.js'

export interface AccessControlOptions extends Omit<HttpAccessOptions, 'isSecure'> {
  readonly onRejectedHost: (host: string) => void
}

/** Whether the request arrived over TLS. */
export const isEncrypted = ({ socket }: IncomingMessage): boolean =>
  'encrypted' in socket && socket.encrypted === true

/**
 * The host that a request addresses. An absolute request target takes precedence over the Host
 * header (RFC 9112 3.2.2).
 */
export function requestedHost({ url = '', headers }: IncomingMessage): string | undefined {
  const authority = /^[a-z][a-z\d+.-]*:\/\/([^/?#]*)/i.exec(url)?.[1]
  return authority === undefined ? headers.host : authority.replace(/^.*@/, '')
}

/** Adds CORS headers and the defence against DNS rebinding to every route. */
export function registerAccessControl(app: FastifyInstance, options: AccessControlOptions): void {
  const plain = createHttpAccess({ ...options, isSecure: false })
  const secure = createHttpAccess({ ...options, isSecure: true })
  app.addHook('onRequest', async (request, reply) => {
    const access = isEncrypted(request.raw) ? secure : plain
    const requested = requestedHost(request.raw)
    const headers = access(requested, request.headers.origin)
    if (headers === undefined) {
      const host = withoutPort(requested ?? '')
      options.onRejectedHost(host)
      return sendText(reply, 421, misdirected(host))
    }
    for (let at = 0; at < headers.length; at += 2) {
      reply.header(headers[at] ?? '', headers[at + 1])
    }
    if (request.method === 'OPTIONS') return reply.code(200).send()
    return undefined
  })
}

function misdirected(host: string): string {
  return `
etcd received your request, but the Host header was unrecognized.

To fix this, choose one of the following options:
- Enable TLS, then any HTTPS request will be allowed.
- Add the hostname you want to use to the whitelist in settings.
  - e.g. etcd --host-whitelist ${JSON.stringify(host)}

This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).

`
}
