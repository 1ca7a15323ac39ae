import { setMaxListeners } from 'node:events'
import { invariant } from '../base/invariant.js'
import type { CalledMethod, ClientChannel, ClientStream } from '../net/grpc/client-channel.js'
import type { Log } from '../ports/log.js'
import type { Encodable } from '../wire/codec.js'
import type { LeaseKeepAliveResponse, WatchCreateRequest } from '../wire/rpc.js'
import { type CallOptions, Calls } from './calls.js'
import { KeepAlive, type KeepAliveOptions } from './lease/keep-alive.js'
import { Renewals, renewOnce } from './lease/renewals.js'
import type { PasswordSource } from './login.js'
import { SharedByMetadata } from './shared-by-metadata.js'
import type { ConnectionTraits } from './transport/connection-traits.js'
import { type Endpoint, endpointsIn, parseEndpoint } from './transport/endpoint.js'
import { NetworkChannel } from './transport/network-channel.js'
import { type ClientTls, type TlsDialer, tlsDialer } from './transport/tls.js'
import { Watch, type WatchHost, type WatchOptions } from './watch/watch.js'
import { WatchGroup, type WatchMethod } from './watch/watch-group.js'

/** Timeout of one connection attempt, as in gRPC for Go. */
const ATTEMPT_TIMEOUT_MS = 20_000
const KEEP_ALIVE_MS_MIN = 10_000
const KEEP_ALIVE_TIMEOUT_MS = 20_000
const REQUEST_BYTES_MAX = 2 * 1024 * 1024
const RESPONSE_BYTES_MAX = 0x7fff_ffff

export interface ClientOptions {
  /**
   * Addresses of members, such as `http://host:port`, `https://host:port`, `host:port` or
   * `unix://path`. A string may hold several, separated by commas.
   */
  readonly endpoints?: string | readonly string[]
  /** If set, endpoints without a scheme use TLS. */
  readonly tls?: ClientTls | undefined
  /** The user name and password. Set both or neither. */
  readonly user?: string | undefined
  /** A function is called for each login, so that the password can be rotated. */
  readonly password?: string | PasswordSource | undefined
  /** An auth token that was obtained elsewhere, instead of a user name and password. */
  readonly token?: string | undefined
  /**
   * Timeout of a connection attempt and of a login, in ms. Default: 20,000 for a connection
   * attempt, and the call's timeout for a login. A call waits for a connection until its own
   * timeout.
   */
  readonly dialTimeoutMs?: number | undefined
  /**
   * Interval of keepalive pings on a connection with active calls, in ms. At least 10,000, because
   * servers reject more frequent pings. Default: 0, no pings.
   */
  readonly keepAliveTimeMs?: number | undefined
  /**
   * Also ping connections without active calls. A server may close them for that. Default: false.
   */
  readonly keepAliveWhenIdle?: boolean | undefined
  /** Timeout of a keepalive ping, in ms. Default: 20,000. */
  readonly keepAliveTimeoutMs?: number | undefined
  /** Maximum size of a request. Default: 2 MiB. */
  readonly requestBytesMax?: number | undefined
  /** Maximum size of a response. Default: 2^31 - 1. */
  readonly responseBytesMax?: number | undefined
  /** A channel to use instead of the network, such as the result of `overGrpcJs()`. */
  readonly transport?: ClientChannel | undefined
  /** Closes the client when it is aborted. */
  readonly signal?: AbortSignal | undefined
  /** Receives a warning for each failed attempt of a call. Default: nothing is logged. */
  readonly log?: Log | undefined
}

/** Options that only this package's own clients set. */
type ClientTraits = ConnectionTraits & { readonly watchMethod?: WatchMethod }

/** The calls that leases, locks, elections and transactions are built on. */
export type CoreClient = Pick<EtcdClient, 'call' | 'watch' | 'keepAlive'>

/** A client of an etcd cluster. */
export class EtcdClient {
  readonly #network: NetworkChannel | undefined
  readonly #calls: Calls
  readonly #renewals: SharedByMetadata<Renewals>
  readonly #watches: SharedByMetadata<WatchGroup>
  readonly #closing = new AbortController()
  readonly #onAbort = (): void => void this.close()
  readonly #signal: AbortSignal | undefined
  #endpoints: readonly string[]

  /** Throws if an endpoint is invalid or a certificate cannot be read. */
  constructor(options: ClientOptions, { watchMethod, ...traits }: ClientTraits = {}) {
    const { transport, user = '', password = '', token, log } = options
    const endpoints = endpointsIn(options.endpoints ?? [])
    if (transport === undefined) {
      if (endpoints.length === 0) throw new Error('etcdclient: no available endpoints')
      this.#network = networkTo(endpoints.map(parseEndpoint), options, traits)
    }
    // Every call listens to this signal.
    setMaxListeners(0, this.#closing.signal)
    this.#signal = options.signal
    this.#signal?.addEventListener('abort', this.#onAbort)
    if (this.#signal?.aborted === true) this.#onAbort()
    this.#endpoints = endpoints
    const channel = transport ?? this.#network
    invariant(channel !== undefined, 'a client has an in-memory or a network transport')
    this.#calls = new Calls({
      channel,
      network: traits.checksLiveness === true ? this.#network : undefined,
      token,
      log,
      endpoints: () => this.#endpoints,
      loginTimeoutMs: options.dialTimeoutMs,
      closing: this.#closing.signal,
      // As in etcd's client, a user name without a password is ignored, and vice versa.
      user: user === '' || password === '' ? undefined : { name: user, password },
    })
    this.#renewals = new SharedByMetadata(
      (metadata) => new Renewals(this.#calls, metadata, this.#network),
    )
    this.#watches = new SharedByMetadata(
      (metadata) => new WatchGroup(this.#calls, metadata, undefined, watchMethod),
    )
  }

  get endpoints(): readonly string[] {
    return this.#endpoints
  }

  /** Connections to endpoints that remain in the list are kept, with their calls. */
  setEndpoints(given: string | readonly string[]): void {
    const endpoints = endpointsIn(given)
    this.#network?.setEndpoints(endpoints.map(parseEndpoint))
    this.#endpoints = endpoints
  }

  /**
   * A unary call. Rejects with a ClientError. It is retried, also on other members, if a retry
   * cannot apply a write twice.
   */
  call<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    return this.#calls.unary(method, request, options)
  }

  /** A server-streaming or bidirectional call. */
  stream<Request, Response>(
    method: CalledMethod<Request, Response>,
    options: CallOptions = {},
  ): ClientStream<Request, Response> {
    return this.#calls.stream(method, options)
  }

  /** Watches keys. After a lost connection the watch resumes from its last revision. */
  watch(request: Encodable<typeof WatchCreateRequest>, options: WatchOptions = {}): Watch {
    return new Watch(this.watchHost(options), request, options)
  }

  protected watchHost(options: WatchOptions): WatchHost {
    return { group: this.#watches.of(options), closing: this.closing }
  }

  protected get closing(): AbortSignal {
    return this.#closing.signal
  }

  /** Keeps a lease alive until the loop over the responses exits or the lease expires. */
  keepAlive(lease: bigint, options: KeepAliveOptions = {}): KeepAlive {
    const host = { renewals: this.#renewals.of(options), closing: this.#closing.signal }
    return new KeepAlive(host, lease, options)
  }

  /** Renews a lease once. A TTL of 0 means that it has expired. Rejects with a ClientError. */
  keepAliveOnce(
    lease: bigint,
    options: Omit<CallOptions, 'timeoutMs'> = {},
  ): Promise<LeaseKeepAliveResponse> {
    return renewOnce(this.#renewals.of(options), lease, options.signal)
  }

  /** Cancels all calls, watches and lease renewals, and closes every connection. */
  async close(): Promise<void> {
    this.#signal?.removeEventListener('abort', this.#onAbort)
    this.#closing.abort()
    this.#network?.close()
  }
}

function networkTo(
  endpoints: readonly Endpoint[],
  options: ClientOptions,
  traits: ConnectionTraits,
): NetworkChannel {
  const given = options.tls === undefined ? undefined : tlsDialer(options.tls)
  const pingIntervalMs = options.keepAliveTimeMs ?? 0
  let byDefault: TlsDialer | undefined
  const tlsOf = ({ isTls }: Endpoint): TlsDialer | undefined => {
    if (isTls === false) return undefined
    if (given !== undefined || isTls === undefined) return given
    byDefault ??= tlsDialer({})
    return byDefault
  }
  return new NetworkChannel(endpoints, {
    connectionTo: (endpoint) => ({
      tls: tlsOf(endpoint),
      ...traits,
      attemptTimeoutMs: options.dialTimeoutMs ?? ATTEMPT_TIMEOUT_MS,
      keepAliveTimeMs: pingIntervalMs <= 0 ? 0 : Math.max(pingIntervalMs, KEEP_ALIVE_MS_MIN),
      keepAliveWhenIdle: options.keepAliveWhenIdle === true,
      keepAliveTimeoutMs: options.keepAliveTimeoutMs ?? KEEP_ALIVE_TIMEOUT_MS,
    }),
    requestBytesMax: options.requestBytesMax ?? REQUEST_BYTES_MAX,
    responseBytesMax: options.responseBytesMax ?? RESPONSE_BYTES_MAX,
  })
}
