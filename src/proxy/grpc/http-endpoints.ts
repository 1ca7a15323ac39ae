import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import { isProfilePath, serveProfile, startProfiling } from '../../api/ops/pprof-routes.js'
import { failureText } from '../../base/failure-text.js'
import { AccessControl } from '../../net/http1/access-control.js'
import { sendBuffered } from '../../net/http1/buffered-request.js'
import { OpenResponses } from '../../net/http1/response/open-responses.js'
import {
  sendMethodNotAllowed,
  sendResponse,
  sendTextResponse,
  TEXT_TYPE,
} from '../../net/http1/response/send.js'
import { createSerialServer } from '../../net/http1/serial-server.js'
import type { DialOptions } from '../../net/peer/http/dial.js'
import { parseDialUrl } from '../../net/peer/http/dial-url.js'
import { openPeerRequest } from '../../net/peer/http/peer-request.js'
import type { Log } from '../../ports/log.js'
import type { ProxyMetrics } from './proxy-metrics.js'

/** Limits for fetching a member's `/metrics`. */
const METRICS_BYTES_MAX = 16 * 1024 * 1024
const METRICS_TIMEOUT_MS = 10_000

interface HttpEndpointsOptions {
  readonly metrics: ProxyMetrics
  /** Base URL of the member whose metrics are served. */
  readonly memberUrl: () => string
  readonly dial: DialOptions
  /** Why the cluster is unhealthy, or `undefined`. */
  readonly clusterProblem: () => Promise<string | undefined>
  /** Why this proxy cannot serve clients, or `undefined`. */
  readonly proxyProblem: () => Promise<string | undefined>
  /** `--advertise-client-url`: besides IP addresses, the name that browsers may use. */
  readonly advertiseUrl: string
  /** Whether /debug/pprof is enabled. */
  readonly hasProfiles: boolean
  readonly log: Log
}

/**
 * The HTTP endpoints of a gRPC proxy: metrics and health, of the cluster and of the proxy itself.
 */
export class HttpEndpoints {
  readonly server: Server
  readonly openResponses = new OpenResponses()
  readonly #options: HttpEndpointsOptions

  constructor(options: HttpEndpointsOptions) {
    this.#options = options
    if (options.hasProfiles) startProfiling()
    const access = new AccessControl(
      {
        corsOrigins: [],
        ownHosts: [options.advertiseUrl],
        hostFlag: '--advertise-client-url',
      },
      options.log,
    )
    this.server = createSerialServer({ allowsHalfClose: true }, (request, response) => {
      this.openResponses.addResponse(response)
      if (access.check(request, response) === undefined) return
      this.#handle(request, response).catch((error: unknown) => {
        options.log.error('failed to respond to a request', { error: failureText(error) })
        response.destroy()
      })
    })
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { metrics, clusterProblem, proxyProblem } = this.#options
    const [path = ''] = (request.url ?? '').split('?')
    request.resume()
    if (this.#options.hasProfiles && isProfilePath(path)) {
      await serveProfile(request, response)
      return
    }
    switch (path) {
      case '/metrics':
        await this.#serveMemberMetrics(response)
        return
      case '/proxy/metrics':
        sendResponse(response, 200, ['Content-Type', metrics.contentType], await metrics.text())
        return
      case '/health':
        await serveHealth(request, response, clusterProblem)
        return
      case '/proxy/health':
        await serveHealth(request, response, proxyProblem)
        return
      default:
        sendTextResponse(response, 404, [], '404 page not found')
    }
  }

  async #serveMemberMetrics(response: ServerResponse): Promise<void> {
    try {
      const { memberUrl, dial: agent } = this.#options
      const url = { ...parseDialUrl(memberUrl()), pathname: '' }
      const outgoing = openPeerRequest(url, { method: 'GET', path: '/metrics', headers: {}, agent })
      outgoing.setTimeout(METRICS_TIMEOUT_MS, () => outgoing.destroy(new Error('i/o timeout')))
      const text = (await sendBuffered(outgoing, METRICS_BYTES_MAX)).body.toString('utf8')
      sendResponse(response, 200, ['Content-Type', 'text/plain; version=0.0.4'], text)
    } catch {
      sendTextResponse(response, 500, [], 'Internal server error')
    }
  }
}

async function serveHealth(
  request: IncomingMessage,
  response: ServerResponse,
  findProblem: () => Promise<string | undefined>,
): Promise<void> {
  if (request.method !== 'GET') {
    sendMethodNotAllowed(response, [], 'GET')
    return
  }
  const reason = await findProblem()
  const body = JSON.stringify({ health: String(reason === undefined), reason: reason ?? '' })
  sendResponse(response, reason === undefined ? 200 : 503, ['Content-Type', TEXT_TYPE], body)
}
