import type { Metrics } from '../../api/ops/metrics.js'
import { ChartSamples, SAMPLE_INTERVAL_MS } from '../../api/v3/overview/chart-samples.js'
import { diagnosticMetrics } from '../../api/v3/overview/diagnostic-metrics.js'
import type {
  OverviewPart,
  OverviewSource,
  PeerOverview,
} from '../../api/v3/overview/overview-service.js'
import {
  RevisionHistory,
  type RevisionSample,
  sampleRevision,
} from '../../api/v3/overview/revision-history.js'
import type { SlowestRequests } from '../../api/v3/overview/slowest-requests.js'
import { goDuration } from '../../base/format/go-duration.js'
import type { MemberId } from '../../base/ids.js'
import type { Member } from '../../member/member.js'
import { CLIENT_SAMPLE_INTERVAL_MS, type ClientTable } from '../../net/clients/client-table.js'
import type { CallOptions } from '../../net/peer/calls/cluster-discovery.js'
import { parseDialUrl } from '../../net/peer/http/dial-url.js'
import { callPeer } from '../../net/peer/http/peer-request.js'
import type { PeerTransport } from '../../net/peer/peer-transport.js'
import type { Clock } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import {
  ClientsResponse,
  HistoryResponse,
  MetricsResponse,
  type RevisionMark,
  RevisionsResponse,
  type Setting,
  SettingsResponse,
  SlowRequestsResponse,
  ThrottleRequest,
  ThrottleResponse,
} from '../../wire/overviewpb.js'
import type { ServerTimers } from '../lifecycle/server-timers.js'
import { ChartSampler } from './chart-sampler.js'

/** Path prefix on the peer port, followed by the name of the part. etcd does not have it. */
const PEER_PATH = '/members/overview/'
/** The limit of a list of clients is part of the path, as in `clients/200`. */
const CLIENTS_PART = /^clients\/(\d{1,10})$/
/** The only part that changes a member. It needs a PUT, which no foreign web page can send. */
const THROTTLE_PATH = `${PEER_PATH}throttle/`
/** The largest response lists 10,000 clients with the longest names, about 10 MB. */
const RESPONSE_BYTES_MAX = 16 * 1024 * 1024

const methodOf = (path: string): 'GET' | 'PUT' => (path.startsWith(THROTTLE_PATH) ? 'PUT' : 'GET')

/**
 * What a caller of the peer port may read. `open-metrics` is what `/metrics` shows without a login:
 * no keys and no tenant names.
 */
export type OverviewScope = 'all' | 'open-metrics' | 'none'

interface MemberOverviewOptions {
  readonly member: Member
  readonly transport: PeerTransport
  readonly metrics: Metrics
  readonly clock: Clock
  readonly log: Log
  readonly timers: ServerTimers
  /** The slowest requests, as recorded by the member. */
  readonly slowRequests: SlowestRequests
  readonly clients: ClientTable
  readonly settings: () => readonly Setting[]
  /** Options for calls to other members. */
  readonly calls: CallOptions
}

/** Serves this member's overview, and fetches that of its peers. */
export class MemberOverview implements OverviewSource {
  readonly #options: MemberOverviewOptions
  readonly #history = new ChartSamples()
  readonly #revisions = new RevisionHistory()

  constructor(options: MemberOverviewOptions) {
    const { metrics, clock, timers } = options
    this.#options = options
    const sampler = new ChartSampler(metrics, options, clock.monotonicMs())
    timers.every(CLIENT_SAMPLE_INTERVAL_MS, () => options.clients.sample())
    timers.every(SAMPLE_INTERVAL_MS, () => {
      options.slowRequests.rotate()
      const nowMs = clock.monotonicMs()
      this.#history.add(sampler.take(nowMs), nowMs)
      if (options.member.leaderId === 0n) return
      sampleRevision(
        (done) => options.member.linearize(done),
        () => this.#revisionNow(),
        (sample) => this.#revisions.add(sample),
      )
    })
  }

  history(): ReturnType<ChartSamples['samples']> {
    return this.#history.samples(this.#options.clock.monotonicMs())
  }

  revisions(): RevisionMark[] {
    return this.#revisions.marks(this.#revisionNow())
  }

  slowRequests(): ReturnType<SlowestRequests['list']> {
    return this.#options.slowRequests.list()
  }

  clients(limit: number): ClientsResponse {
    return this.#options.clients.list(limit)
  }

  throttle(request: ThrottleRequest): ThrottleResponse | undefined {
    const { clients, log } = this.#options
    const { user, host, callsPerSecond, durationMs } = request
    const response = clients.throttle(request)
    const limit = { 'calls-per-second': callsPerSecond, duration: goDuration(durationMs) }
    if (response && durationMs > 0) log.warn('throttled a client', { user, host, ...limit })
    else if (response?.matched) log.info('lifted the throttle of a client', { user, host })
    return response
  }

  settings(): readonly Setting[] {
    return this.#options.settings()
  }

  async metrics(hasTenants = true): Promise<MetricsResponse> {
    const { metrics, clock } = this.#options
    const text = diagnosticMetrics(await metrics.text(), hasTenants)
    return { outcome: 'ANSWERED', text, timeMs: Math.round(clock.wallMs()) }
  }

  /** The response to a peer's request; undefined for a path that is not served to that peer. */
  async respondToPeer(
    path: string,
    scope: OverviewScope,
    method = 'GET',
  ): Promise<Uint8Array | 'refused' | undefined> {
    if (!path.startsWith(PEER_PATH) || method !== methodOf(path)) return undefined
    if (method === 'PUT') {
      if (scope !== 'all') return 'refused'
      const request = ThrottleRequest.decode(Buffer.from(path.slice(THROTTLE_PATH.length), 'hex'))
      const response = request.memberId === this.#options.member.id && this.throttle(request)
      return response ? ThrottleResponse.encode(response) : 'refused'
    }
    const part = path.slice(PEER_PATH.length)
    const encodeForRoot = this.#rootPartEncoder(part)
    if (encodeForRoot !== undefined) return scope === 'all' ? encodeForRoot() : 'refused'
    if (scope === 'none') return undefined
    switch (part) {
      case 'history':
        return HistoryResponse.encode(this.history())
      case 'revisions':
        return RevisionsResponse.encode({ marks: this.revisions(), linearizable: true })
      case 'metrics':
        return MetricsResponse.encode(await this.metrics(scope === 'all'))
      default:
        return undefined
    }
  }

  ask(id: MemberId, part: OverviewPart, done: (answer: PeerOverview) => void): void {
    const found = this.#options.member.membership.members().find((one) => one.id === id)
    if (found === undefined) done('not-a-member')
    else void this.#ask(found.peerUrls, `${PEER_PATH}${part}`).then(done)
  }

  /** Undefined unless clients need the root role for this part. */
  #rootPartEncoder(part: string): (() => Uint8Array) | undefined {
    if (part === 'slow-requests')
      return () => SlowRequestsResponse.encode({ requests: this.slowRequests() })
    if (part === 'settings') return () => SettingsResponse.encode({ settings: this.settings() })
    const [, limit] = CLIENTS_PART.exec(part) ?? []
    if (limit === undefined) return undefined
    return () => ClientsResponse.encode(this.clients(Number(limit)))
  }

  #revisionNow(): RevisionSample {
    const { member, clock } = this.#options
    const revision = member.currentRevision
    return { revision, monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() }
  }

  async #ask(urls: readonly string[], path: string): Promise<PeerOverview> {
    const { calls } = this.#options
    for (const url of urls) {
      try {
        const { status, body } = await callPeer({
          url: parseDialUrl(url),
          method: methodOf(path),
          isIdempotent: true,
          path,
          agent: calls,
          timeoutMs: calls.timeoutMs,
          responseBytesMax: RESPONSE_BYTES_MAX,
        })
        if (status === 200) return body
        // A member responds with 503 until it has state.
        if (status === 404) return 'not-offered'
        if (status === 403) return 'not-shared'
      } catch {
        // Try the next URL. An unreachable member has already been logged.
      }
    }
    return 'unreachable'
  }
}
