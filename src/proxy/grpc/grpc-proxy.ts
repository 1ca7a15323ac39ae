import { isDeepStrictEqual } from 'node:util'
import { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { ClientOptions } from '../../client/client.js'
import { ClientError } from '../../client/client-error.js'
import { METHODS } from '../../client/methods.js'
import { unbounded } from '../../net/grpc/typed-methods.js'
import type { DialOptions } from '../../net/peer/http/dial.js'
import { setInterval, setTimeout, sleep, waitWhile } from '../../platform/timers.js'
import type { Entropy } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import type { RpcMethod } from '../../ports/rpc.js'
import * as rpc from '../../wire/rpc.js'
import { clusterProxyMethods } from './cluster-proxy.js'
import { concurrencyProxyMethods } from './concurrency-proxy.js'
import { HttpEndpoints } from './http-endpoints.js'
import { MemberKv } from './kv/kv-calls.js'
import { KvProxy } from './kv/kv-proxy.js'
import { leaseProxyMethods } from './lease-proxy.js'
import { LeaseHolder } from './leasing/lease-holder.js'
import { LeasedKv } from './leasing/leased-kv.js'
import { LeasingProtocol } from './leasing/leasing-protocol.js'
import { passRangeStream, passThroughMethods } from './pass-through.js'
import { ProxyMetrics } from './proxy-metrics.js'
import { Registration } from './registration.js'
import { AnonymousAccess } from './upstream/anonymous-access.js'
import { KeyNamespace } from './upstream/key-namespace.js'
import { LargeResponses } from './upstream/large-responses.js'
import { LeaderWatch } from './upstream/leader-watch.js'
import { Upstream } from './upstream/upstream.js'
import { WatchBroadcasts } from './watch/watch-broadcasts.js'
import { watchProxyMethod } from './watch/watch-proxy.js'

/** Timeout of the health check's request to the cluster, ms. */
const HEALTH_TIMEOUT_MS = 1000
/** Delay between attempts to recover response ordering at startup, ms. */
const RECOVERY_PAUSE_MS = 1000
/** How long a shutdown waits for Lock and Campaign calls, ms. */
const QUEUED_CALLS_GRACE_MS = 1000

export interface GrpcProxyOptions {
  /** Options of the upstream client. It has at least one endpoint, as given by the operator. */
  readonly cluster: ClientOptions
  /** How to dial the members' HTTP endpoints, and whether an address without a scheme uses TLS. */
  readonly httpDial: DialOptions
  readonly isHttpSecure: boolean
  /** Whether /debug/pprof is enabled. */
  readonly hasProfiles: boolean
  /** Prefix added to all client keys; empty = none. */
  readonly namespace: Uint8Array
  readonly isOrdered: boolean
  /** Prefix of the lease keys, within the namespace; empty = leasing is disabled. */
  readonly leasingPrefix: Uint8Array
  readonly advertiseUrl: string
  /** '' = this proxy does not register. */
  readonly resolverPrefix: string
  readonly resolverTtlSeconds: number
  /** Interval for updating the endpoints from the member list, ms; 0 = disabled. */
  readonly syncIntervalMs: number
  readonly hostname: string
  /** Default: unlimited. */
  readonly memoryBudget?: MemoryBudget
  readonly entropy: Entropy
  readonly log: Log
}

/** etcd's gRPC proxy: serves the v3 API and forwards requests to a cluster. */
export class GrpcProxy {
  readonly methods: readonly RpcMethod[]
  readonly http: HttpEndpoints
  readonly #options: GrpcProxyOptions
  readonly #upstream: Upstream
  readonly #kv: KvProxy
  readonly #members: MemberKv
  readonly #holder: LeaseHolder | undefined
  readonly #broadcasts: WatchBroadcasts
  readonly #leader: LeaderWatch
  readonly #registration: Registration | undefined
  #timer: NodeJS.Timeout | undefined

  /** Throws when no endpoint is given. */
  constructor(options: GrpcProxyOptions) {
    this.#options = options
    const { isOrdered, log, memoryBudget: budget = new MemoryBudget() } = options
    const namespace = new KeyNamespace(options.namespace)
    const metrics = new ProxyMetrics()
    const upstream = new Upstream(options.cluster)
    this.#upstream = upstream
    const members = new MemberKv({ upstream, namespace, isOrdered })
    this.#members = members
    const anonymous = new AnonymousAccess(upstream.client)
    const protocol = new LeasingProtocol(options.leasingPrefix)
    this.#holder =
      options.leasingPrefix.length === 0
        ? undefined
        : new LeaseHolder({ upstream, namespace, members, protocol, log })
    const calls =
      this.#holder === undefined
        ? members
        : new LeasedKv({ members, protocol, holder: this.#holder, anonymous })
    const largeResponses = new LargeResponses(budget)
    this.#kv = new KvProxy({ upstream, calls, anonymous, metrics, largeResponses, isOrdered })
    this.#broadcasts = new WatchBroadcasts({ client: upstream.client, namespace, metrics })
    this.#leader = new LeaderWatch(upstream.client)
    this.#registration = this.#createRegistration(namespace)
    const { hostname, advertiseUrl } = options
    this.methods = [
      ...this.#kv.methods,
      unbounded(
        watchProxyMethod({ broadcasts: this.#broadcasts, members, leader: this.#leader, budget }),
      ),
      ...leaseProxyMethods({ upstream, namespace, leader: this.#leader }),
      ...clusterProxyMethods({
        upstream,
        kv: this.#kv,
        advertiseUrl,
        hostname,
        registration: this.#registration,
      }),
      ...passThroughMethods(upstream, () => anonymous.onAuthEnabled()),
      ...concurrencyProxyMethods(upstream, namespace),
      passRangeStream(upstream, namespace),
    ]
    this.http = new HttpEndpoints({
      metrics,
      memberUrl: () => this.#memberUrl(),
      dial: options.httpDial,
      clusterProblem: () => this.#healthProblem(),
      proxyProblem: () => this.#healthProblem(),
      advertiseUrl: options.advertiseUrl,
      hasProfiles: options.hasProfiles,
      log: options.log,
    })
  }

  #createRegistration(namespace: KeyNamespace): Registration | undefined {
    const { resolverPrefix: prefix, resolverTtlSeconds: ttlSeconds } = this.#options
    if (prefix === '') return undefined
    return new Registration({
      client: this.#upstream.client,
      namespace,
      prefix,
      ttlSeconds,
      advertiseUrl: this.#options.advertiseUrl,
      hostname: this.#options.hostname,
      log: this.#options.log,
    })
  }

  /** With serializable ordering, resolves only after a linearizable read has succeeded. */
  async start(): Promise<void> {
    const { isOrdered, syncIntervalMs, log } = this.#options
    void this.#leader.start()
    if (isOrdered) {
      log.info('waiting for linearized read from cluster to recover ordering')
      while (!(await this.#maybeRecover())) await sleep(RECOVERY_PAUSE_MS)
    }
    this.#holder?.start()
    void this.#registration?.session.start()
    if (syncIntervalMs > 0)
      this.#timer = setInterval(() => void this.#syncEndpoints(), syncIntervalMs)
  }

  /**
   * Call this after the other calls are drained. Only the member knows whether a Lock or Campaign
   * call waits for another client, so each gets the time to complete if it does not.
   */
  async awaitQueuedCalls(): Promise<void> {
    await waitWhile(() => this.#upstream.hasUnaryCalls, QUEUED_CALLS_GRACE_MS)
  }

  /** Resolves after the leased keys are released, if the members are reachable. */
  async stop(): Promise<void> {
    clearInterval(this.#timer)
    await Promise.all([this.#holder?.stop(), this.#registration?.session.stop()])
    this.#leader.stop()
    this.#broadcasts.stop()
    this.http.server.closeAllConnections()
    await this.#upstream.client.close()
  }

  async #maybeRecover(): Promise<boolean> {
    try {
      await this.#members.recoverOrder()
      return true
    } catch (error) {
      const { message } = ClientError.from(error)
      this.#options.log.warn('ordering recovery failed, retrying in 1s', { error: message })
      return false
    }
  }

  async #syncEndpoints(): Promise<void> {
    try {
      const { client } = this.#upstream
      const { members } = await client.call(METHODS.memberList, { linearizable: true })
      const urls = members.filter(({ isLearner }) => !isLearner).flatMap((one) => one.clientURLs)
      const before = client.endpoints
      if (urls.length === 0 || isDeepStrictEqual([...urls].sort(), [...before].sort())) return
      client.setEndpoints(urls)
      this.#options.log.info('set etcd endpoints by autoSync', { endpoints: urls, before })
    } catch (error) {
      const { message } = ClientError.from(error)
      this.#options.log.info('Auto sync endpoints failed.', { error: message })
    }
  }

  #memberUrl(): string {
    const { endpoints } = this.#upstream.client
    const endpoint = endpoints[this.#options.entropy.below(endpoints.length)] ?? ''
    if (endpoint.includes('://')) return endpoint
    return `${this.#options.isHttpSecure ? 'https' : 'http'}://${endpoint}`
  }

  async #healthProblem(): Promise<string | undefined> {
    const request = rpc.RangeRequest.create({ key: Uint8Array.of(0x61) })
    let timer: NodeJS.Timeout | undefined
    const timeout = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error('context deadline exceeded')), HEALTH_TIMEOUT_MS)
    })
    try {
      await Promise.race([this.#members.mayRead(request, undefined), timeout])
      return undefined
    } catch (error) {
      const { message } = ClientError.from(error)
      return message === 'etcdserver: permission denied' ? undefined : `GET ERROR:${message}`
    } finally {
      clearTimeout(timer)
    }
  }
}
