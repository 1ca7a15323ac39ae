import type { IncomingMessage } from 'node:http'
import { promisify } from 'node:util'
import { gzip, type ZlibOptions } from 'node:zlib'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { ConsoleStatus } from '../../base/console-status.js'
import { acceptsGzip } from '../../net/http1/request/accept-encoding.js'
import { parseTarget } from '../../net/http1/request/go-path.js'
import { sendNotAllowed } from '../../net/http1/response/fastify-reply.js'
import { publishedCommandLine } from '../../platform/process/command-line.js'
import type { HealthSource } from './health-checks.js'
import { probeRoutes } from './probes.js'

/** Runs in the thread pool, so that it does not block the event loop. */
const gzipText = promisify<string, ZlibOptions, Buffer>(gzip)
/** For metrics, this level takes half the time of the default, and the result is 8% larger. */
const GZIP_OPTIONS: ZlibOptions = { level: 3 }
/** The compressions in flight, by text. Concurrent scrapes have the same text and share one. */
const compressions = new Map<string, Promise<Buffer>>()

function compress(text: string): Promise<Buffer> {
  const result =
    compressions.get(text) ?? gzipText(text, GZIP_OPTIONS).finally(() => compressions.delete(text))
  compressions.set(text, result)
  return result
}

const TENANT_SERIES = /^etcd_server_tenant_.*\n/gm

/** The data behind the health, metrics, version and debug endpoints. */
export interface OpsSource extends HealthSource {
  readonly serverVersion: string
  /** `3.7.0`, or `not_decided` while the cluster has no version yet. */
  clusterVersion(): string
  /** `3.7.0`: the etcd version that the stored data is compatible with. */
  storageVersion(): string
  /** Prometheus text format 0.0.4. */
  metricsText(): Promise<string>
  /** Whether a request for `/metrics` gets the series of tenants. Default: every request does. */
  mayReadTenants?(request: IncomingMessage): boolean
  /** The fields of `/debug/vars` other than `cmdline`. */
  debugVars(): Readonly<Record<string, unknown>>
  consoleStatus(user?: string): ConsoleStatus
}

function getOnly(
  app: FastifyInstance,
  url: string,
  handle: (request: FastifyRequest, reply: FastifyReply) => unknown,
): void {
  app.all(url, (request, reply) =>
    request.method === 'GET' ? handle(request, reply) : sendNotAllowed(reply, 'GET'),
  )
}

/** `/health`, `/livez`, `/readyz` and `/metrics`, served on the metrics and client ports. */
export function registerHealthRoutes(app: FastifyInstance, source: OpsSource): void {
  app.all('/metrics', async (request, reply) => {
    const all = await source.metricsText()
    const text =
      source.mayReadTenants?.(request.raw) === false ? all.replace(TENANT_SERIES, '') : all
    reply.type('text/plain; version=0.0.4; charset=utf-8')
    if (!acceptsGzip(request.headers['accept-encoding'])) return reply.send(text)
    return reply.header('Content-Encoding', 'gzip').send(await compress(text))
  })
  for (const [path, probe] of probeRoutes(source)) {
    getOnly(app, path, async (request, reply) => {
      const { status, headers, body } = await probe(parseTarget(request.url)?.query ?? '')
      for (let at = 0; at < headers.length; at += 2) reply.header(`${headers[at]}`, headers[at + 1])
      return reply.code(status).send(body)
    })
  }
}

/** `/version` and `/debug/vars`. */
export function registerInfoRoutes(app: FastifyInstance, source: OpsSource): void {
  getOnly(app, '/version', (_request, reply) =>
    /** Sent as bytes: for a JSON string fastify adds a charset, which etcd does not. */
    reply.type('application/json').send(Buffer.from(versionJson(source))),
  )
  getOnly(app, '/debug/vars', (_request, reply) =>
    reply
      .type('application/json; charset=utf-8')
      .send(
        `${JSON.stringify({ cmdline: publishedCommandLine(), ...source.debugVars() }, null, 1)}\n`,
      ),
  )
}

/** The body of `/version`, on the client and on the peer port. */
export function versionJson(
  source: Pick<OpsSource, 'serverVersion' | 'clusterVersion' | 'storageVersion'>,
): string {
  return JSON.stringify({
    etcdserver: source.serverVersion,
    etcdcluster: source.clusterVersion(),
    storage: source.storageVersion(),
  })
}
