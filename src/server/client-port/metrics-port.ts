import type { FastifyInstance } from 'fastify'
import type { OpsSource } from '../../api/ops/ops-routes.js'
import type { ServerConfig } from '../../config/server-config.js'
import type { ClientTable } from '../../net/clients/client-table.js'
import { AccessControl } from '../../net/http1/access-control.js'
import { OpenResponses } from '../../net/http1/response/open-responses.js'
import { waitWhile } from '../../platform/timers.js'
import type { TlsIdentity } from '../../platform/tls/tls.js'
import type { Log } from '../../ports/log.js'
import type { ConnectionLimits } from '../listeners/descriptor-budget.js'
import { UrlListeners } from '../listeners/url-listeners.js'
import { type AccessConfig, pageRulesOf } from './access-rules.js'
import { createHttpApp } from './http-app.js'
import { trackHttp1 } from './track-clients.js'

/** How long responses that are in flight at shutdown may take, ms. */
const DELIVERY_GRACE_MS = 1000

interface MetricsPortOptions {
  readonly config: Pick<ServerConfig, 'listenMetricsUrls' | 'reusePort'> & AccessConfig
  readonly log: Log
  readonly source: OpsSource
  readonly clients: ClientTable
}

/**
 * The listeners of `--listen-metrics-urls`. They stay open from the first run of a server to the
 * close of its last one, so that a liveness probe does not end a long start or a repair.
 */
export class MetricsPort {
  readonly #options: MetricsPortOptions
  readonly #listeners = new UrlListeners()
  readonly #openAnswers = new OpenResponses()
  #binding: Promise<void> | undefined
  #app: FastifyInstance | undefined

  constructor(options: MetricsPortOptions) {
    this.#options = options
  }

  /** Binds all addresses at the first call. Rejects with the system error. */
  bind({ metrics: limit }: ConnectionLimits): Promise<void> {
    const { config, log } = this.#options
    const options = { log, side: 'client', limit, reusePort: config.reusePort } as const
    this.#binding ??= this.#listeners.bind(config.listenMetricsUrls, options)
    return this.#binding
  }

  /** The bound addresses, with the actual port in place of port 0. */
  get boundAddresses(): readonly string[] {
    return this.#listeners.boundAddresses
  }

  /** Starts serving at the first call. */
  async serve(identity: TlsIdentity | undefined): Promise<void> {
    const { clients, config, log, source } = this.#options
    if (config.listenMetricsUrls.length === 0 || this.#app !== undefined) return
    const access = new AccessControl(pageRulesOf(config), log)
    const app = await createHttpApp({
      source,
      openAnswers: this.#openAnswers,
      // As in etcd, this port sends no CORS headers.
      admit: (request, response) => access.check(request, response) && [],
      addRoutes: () => undefined,
    })
    this.#app = app
    const targets = {
      http1: trackHttp1(clients, (socket) => app.server.emit('connection', socket)),
    }
    this.#listeners.serve({ plain: targets, secure: identity && { identity, targets } })
  }

  async close(): Promise<void> {
    await this.#listeners.stopAccepting()
    this.#openAnswers.beginDraining()
    await waitWhile(() => this.#openAnswers.hasBoundedRequests, DELIVERY_GRACE_MS)
    await this.#app?.close()
    this.#listeners.destroyConnections()
  }
}
