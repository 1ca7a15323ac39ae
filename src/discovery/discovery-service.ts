/**
 * A v2 discovery service: issues tokens and forwards requests for their keys to a cluster. It has
 * the same HTTP endpoints as etcd's former public service.
 */

import { createServer, type Server } from 'node:http'
import type { Socket } from 'node:net'
import { type FastifyInstance, type FastifyReply, type FastifyRequest, fastify } from 'fastify'
import { isError } from '../base/any-realm.js'
import { INT64, parseInteger } from '../cli/go-value.js'
import { AccessControl } from '../net/http1/access-control.js'
import { CONNECTION_HEADERS } from '../net/http1/connection-headers.js'
import { NO_SCHEMAS } from '../net/http1/no-schemas.js'
import { PAGE_HEADERS } from '../net/http1/request/browser.js'
import { spareDescriptorCheck } from '../platform/process/open-files.js'
import type { Log } from '../ports/log.js'
import { AcceptBatcher } from '../runtime/accept-batcher.js'
import { enableKeepAlive } from '../runtime/tcp-keep-alive.js'
import { type KeysUpstream, UpstreamUnavailable } from './keys-upstream.js'
import { parseRegistryKey, REGISTRY } from './registry-key.js'
import { type CountedEndpoint, ServiceMetrics } from './service-metrics.js'

interface DiscoveryServiceOptions {
  readonly upstream: KeysUpstream
  /** `name:password` for the cluster. They replace the credentials of a client. */
  readonly credentials?: string | undefined
  /** Prefix of token URLs; undefined means the address at which the request arrived. */
  readonly urlPrefix: string | undefined
  /** Returns 32 unguessable hex digits. */
  readonly createToken: () => string
  readonly log: Log
  /** The HTTP or HTTPS server to use. Default: a new HTTP server. */
  readonly server?: Server
  /** Limit of requests in flight. Further requests get 503. Default: REQUESTS_MAX. */
  readonly requestsMax?: number
}

/** Default cluster size, as in the public service. */
const SIZE_DEFAULT = 3
/** A larger size can only be a typo. */
const SIZE_MAX = 1000
/** A registration consists of a name and a few URLs. */
const BODY_BYTES_MAX = 64 * 1024
/** Most requests in flight are long polls of members. */
const REQUESTS_MAX = 10_000

/** Request headers that are regenerated or omitted in the upstream request. */
const REQUEST_HEADERS = new Set([
  ...CONNECTION_HEADERS,
  ...PAGE_HEADERS,
  'host',
  'content-length',
  'expect',
])
/** The service allows no cross-origin requests, whatever its cluster does. */
const RESPONSE_HEADERS = new Set([...CONNECTION_HEADERS, 'access-control-allow-origin'])
/** Known paths, which respond to a wrong method with 405 instead of 404. */
const KNOWN = /^\/(?:|new|health|metrics|robots\.txt|[a-f0-9]{32}(?:\/[^/]+|\/_config\/size)?)\/?$/
const NOT_FOUND = '404 page not found'
const FORM = { 'Content-Type': 'application/x-www-form-urlencoded' }
const HOME =
  'This is an etcd discovery service. GET /new?size=3 makes a token for a cluster of three:\n' +
  'start each of its members with --discovery and the URL that comes back.\n'

const sendError = (reply: FastifyReply, code: number, text: string): FastifyReply =>
  reply.code(code).type('text/plain; charset=utf-8').send(`${text}\n`)

function withoutHeaders(
  headers: Readonly<Record<string, string | string[] | undefined>>,
  dropped: ReadonlySet<string>,
): Record<string, string | string[]> {
  const kept: Record<string, string | string[]> = {}
  for (const [name, value] of Object.entries(headers)) {
    if (value !== undefined && !dropped.has(name)) kept[name] = value
  }
  return kept
}

/** Returns the requested cluster size, or an error message. */
function parseSize(text: string | undefined): number | string {
  if (text === undefined || text === '') return SIZE_DEFAULT
  const read = /^[+-]?\d+$/.test(text) ? parseInteger(String(BigInt(text)), INT64) : undefined
  if (read?.kind !== 'value') return `strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`
  if (read.value >= 1 && read.value <= SIZE_MAX) return read.value
  return `the size must be from 1 to ${SIZE_MAX}, got ${text}`
}

class DiscoveryService {
  readonly #options: DiscoveryServiceOptions
  readonly #authorization: Readonly<Record<string, string>>
  #inFlight = 0

  constructor(options: DiscoveryServiceOptions) {
    this.#options = options
    const encoded = Buffer.from(options.credentials ?? '').toString('base64')
    this.#authorization = encoded === '' ? {} : { authorization: `Basic ${encoded}` }
  }

  /** Creates a token for a cluster of `size` members; undefined if the upstream request fails. */
  async #createToken(size: number): Promise<string | undefined> {
    const { upstream, createToken, log } = this.#options
    const token = createToken()
    const body = Buffer.from(`value=${size}`)
    const path = `${REGISTRY}/${token}/_config/size?prevExist=false`
    try {
      const headers = { ...FORM, ...this.#authorization }
      const answer = await upstream.ask({ method: 'PUT', path, headers, body })
      if (answer.status === 201) return token
      log.warn('the backing cluster rejected a new discovery token', {
        status: answer.status,
        answer: answer.body,
        ...(answer.status === 401 && { hint: 'set --etcd-user and --etcd-password-file' }),
      })
    } catch (error) {
      const text = isError(error) ? error.message : String(error)
      log.warn('failed to store a new discovery token in the backing cluster', { error: text })
    }
    return undefined
  }

  async create(request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
    const { urlPrefix, log } = this.#options
    const inUrl = new URL(request.url, 'http://x').searchParams.get('size')
    const inForm = Buffer.isBuffer(request.body)
      ? new URLSearchParams(request.body.toString('utf8')).get('size')
      : null
    const size = parseSize(inForm ?? inUrl ?? undefined)
    if (typeof size === 'string') return sendError(reply, 400, size)
    const token = await this.#createToken(size)
    if (token === undefined) return sendError(reply, 503, 'Unable to generate token')
    log.info('created a discovery token', { token, size })
    const prefix = urlPrefix ?? `${request.protocol}://${request.host}`
    const text = `${prefix.replace(/\/+$/, '')}/${token}`
    return reply.type('text/plain; charset=utf-8').send(text)
  }

  /** The service is healthy if it can create a token, which is deleted again. */
  async health(_request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
    const token = await this.#createToken(1)
    const path = `${REGISTRY}/${token}?recursive=true`
    const deleted =
      token === undefined
        ? undefined
        : await this.#options.upstream
            .ask({ method: 'DELETE', path, headers: this.#authorization, body: undefined })
            .catch(() => undefined)
    if (deleted?.status !== 200)
      return sendError(reply, 503, 'the backing cluster does not accept writes')
    return reply.type('text/plain; charset=utf-8').send('OK')
  }

  /** Forwards a request for a key of a token. A long poll ends when the client disconnects. */
  async forward(request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
    const { requestsMax = REQUESTS_MAX } = this.#options
    const key = parseRegistryKey(request.url)
    if (key === undefined) return sendError(reply, 404, NOT_FOUND)
    if (key.isReadOnly && request.method !== 'GET') return reply.code(405).send()
    if (this.#inFlight >= requestsMax) return sendError(reply, 503, 'too many requests in flight')
    const client = new AbortController()
    this.#inFlight += 1
    reply.raw.once('close', () => {
      this.#inFlight -= 1
      client.abort()
    })
    try {
      const answer = await this.#options.upstream.forward(
        {
          method: request.method,
          path: key.path,
          headers: { ...withoutHeaders(request.headers, REQUEST_HEADERS), ...this.#authorization },
          body: Buffer.isBuffer(request.body) ? request.body : undefined,
        },
        client.signal,
      )
      return reply
        .code(answer.statusCode ?? 502)
        .headers(withoutHeaders(answer.headers, RESPONSE_HEADERS))
        .send(answer)
    } catch (error) {
      if (client.signal.aborted) return reply.hijack()
      if (!(error instanceof UpstreamUnavailable)) throw error
      this.#options.log.warn('the cluster cannot be reached', { error: error.message })
      return sendError(reply, 502, 'the cluster behind this service cannot be reached')
    }
  }
}

/** `undefined` = requests of this route are not counted. */
function countedEndpoint(route: string | undefined): CountedEndpoint | undefined {
  if (route === '/new') return 'new'
  if (route === '/health') return 'health'
  return route?.startsWith('/:token') === true ? 'token' : undefined
}

/** Creates the service as a fastify application, which the caller listens on and closes. */
export function createDiscoveryService(options: DiscoveryServiceOptions): FastifyInstance {
  const service = new DiscoveryService(options)
  const access = new AccessControl(
    {
      corsOrigins: [],
      ownHosts: [options.urlPrefix ?? ''],
      hostFlag: '--host',
    },
    options.log,
  )
  const app = fastify({
    ...NO_SCHEMAS,
    bodyLimit: BODY_BYTES_MAX,
    forceCloseConnections: true,
    // etcd's service responds to HEAD on a GET-only path with 405.
    exposeHeadRoutes: false,
    // An invalid URL escape cannot be part of a token or member id.
    frameworkErrors: (_error, _request, reply) => sendError(reply, 404, NOT_FOUND),
    routerOptions: { ignoreTrailingSlash: true },
    serverFactory: (handler) => {
      const server = options.server ?? createServer()
      return server.on('connection', enableKeepAlive).on('request', (request, response) => {
        if (access.check(request, response) !== undefined) handler(request, response)
      })
    },
  })
  const batcher = new AcceptBatcher(app.server, spareDescriptorCheck(app.server))
  // `forceCloseConnections` misses a connection that has not completed its TLS handshake.
  const sockets = new Set<Socket>()
  app.server.on('connection', (socket) => {
    sockets.add(socket.once('close', () => sockets.delete(socket)))
  })
  app.addHook('preClose', async () => {
    await batcher.closeDuplicates()
    for (const socket of sockets) socket.destroy()
  })
  app.removeAllContentTypeParsers()
  app.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, body, done) => done(null, body))
  app.setNotFoundHandler((request, reply) => {
    const isKnown = KNOWN.test(request.url.replace(/\?.*/, ''))
    return isKnown ? reply.code(405).send() : sendError(reply, 404, NOT_FOUND)
  })
  const token = '/:token(^[a-f0-9]{32}$)'
  const metrics = new ServiceMetrics()
  app.addHook('onResponse', async (request, reply) => {
    const endpoint = countedEndpoint(request.routeOptions.url)
    if (endpoint !== undefined) metrics.countResponse(endpoint, reply.statusCode, request.method)
  })
  app.get('/metrics', async (_request, reply) =>
    reply.type(metrics.contentType).send(await metrics.text()),
  )
  const forward = service.forward.bind(service)
  app.get('/', (_request, reply) => reply.type('text/plain; charset=utf-8').send(HOME))
  app.get('/robots.txt', (_request, reply) => reply.send('User-agent: *\nDisallow: /'))
  app.route({
    method: ['GET', 'PUT', 'POST'],
    url: '/new',
    handler: service.create.bind(service),
  })
  app.get('/health', service.health.bind(service))
  app.route({ method: ['GET', 'PUT'], url: token, handler: forward })
  app.route({ method: ['GET', 'PUT', 'DELETE'], url: `${token}/:member`, handler: forward })
  app.get(`${token}/_config/size`, forward)
  return app
}
