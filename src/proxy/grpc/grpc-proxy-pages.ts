import {
  createServer,
  type IncomingMessage,
  request as openRequest,
  type Server,
  type ServerResponse,
} from 'node:http'
import { isProfilePath, serveProfile, startProfiling } from '../../api/ops/pprof-routes.js'
import { failureText } from '../../base/failure-text.js'
import { allowHalfClose } from '../../net/http1/go-http-server.js'
import { readWhole } from '../../net/http1/request/read-body.js'
import {
  sendMethodNotAllowed,
  sendResponse,
  sendTextResponse,
  TEXT_TYPE,
} from '../../net/http1/response/send.js'
import { type DialOptions, dial } from '../../net/peer/dial.js'
import type { Log } from '../../ports/log.js'
import type { ProxyFigures } from './proxy-figures.js'

/** The metrics of a member. */
const PAGE_BYTES_MAX = 16 * 1024 * 1024
const PAGE_TIMEOUT_MS = 10_000

export interface PagesOptions {
  readonly figures: ProxyFigures
  /** Base URL of the member whose metrics are shown. */
  readonly memberUrl: () => string
  readonly dial: DialOptions
  /** Why the cluster does not answer, or `undefined`. */
  readonly clusterProblem: () => Promise<string | undefined>
  /** Why a client of this proxy would not be served, or `undefined`. */
  readonly proxyProblem: () => Promise<string | undefined>
  /** Whether there are profiles under /debug/pprof. */
  readonly hasProfiles: boolean
  readonly log: Log
}

/** The HTTP pages of a gRPC proxy: a member's metrics, its own, and health of both. */
export class GrpcProxyPages {
  readonly server: Server
  readonly #options: PagesOptions

  constructor(options: PagesOptions) {
    this.#options = options
    if (options.hasProfiles) startProfiling()
    this.server = createServer((request, response) => {
      this.#handle(request, response).catch((error: unknown) => {
        options.log.error('failed to answer a request', { error: failureText(error) })
        response.destroy()
      })
    })
    allowHalfClose(this.server)
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { figures, clusterProblem, proxyProblem } = this.#options
    const [path = ''] = (request.url ?? '').split('?')
    request.resume()
    if (this.#options.hasProfiles && isProfilePath(path)) {
      await serveProfile(request, response)
      return
    }
    switch (path) {
      case '/metrics':
        await this.#answerMemberMetrics(response)
        return
      case '/proxy/metrics':
        sendResponse(response, 200, ['Content-Type', figures.contentType], await figures.text())
        return
      case '/health':
        await answerHealth(request, response, clusterProblem)
        return
      case '/proxy/health':
        await answerHealth(request, response, proxyProblem)
        return
      default:
        sendTextResponse(response, 404, [], '404 page not found')
    }
  }

  async #answerMemberMetrics(response: ServerResponse): Promise<void> {
    try {
      const page = await this.#fetch(new URL('/metrics', this.#options.memberUrl()))
      sendResponse(response, 200, ['Content-Type', 'text/plain; version=0.0.4'], page)
    } catch {
      sendTextResponse(response, 500, [], 'Internal server error')
    }
  }

  #fetch(url: URL): Promise<string> {
    return new Promise((resolve, reject) => {
      const outgoing = openRequest({
        path: url.pathname,
        headers: { Host: url.host },
        createConnection: () => dial(url, this.#options.dial),
      })
      outgoing.setTimeout(PAGE_TIMEOUT_MS, () => outgoing.destroy(new Error('i/o timeout')))
      outgoing.on('error', reject)
      outgoing.once('response', (page) => {
        readWhole(page, PAGE_BYTES_MAX).then((body) => resolve(body.toString('utf8')), reject)
      })
      outgoing.end()
    })
  }
}

async function answerHealth(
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
