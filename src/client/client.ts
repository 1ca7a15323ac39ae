import { setMaxListeners } from 'node:events'
import { invariant } from '../base/invariant.js'
import type { CalledMethod, ClientChannel, ClientStream } from '../net/grpc/client-channel.js'
import type { Log } from '../ports/log.js'
import type { Encodable } from '../wire/codec.js'
import type { LeaseKeepAliveResponse, WatchCreateRequest } from '../wire/rpc.js'
import { ByMetadata } from './by-metadata.js'
import { type CallOptions, Calls } from './calls.js'
import { type ClientTls, type TlsDialer, tlsDialer } from './client-tls.js'
import { type Endpoint, endpointsIn, parseEndpoint } from './endpoint.js'
import { KeepAlive, type KeepAliveOptions } from './keep-alive.js'
import { NetworkChannel } from './network-channel.js'
import { Renewals, renewOnce } from './renewals.js'
import { Watch, type WatchOptions } from './watch.js'
import { WatchGroup } from './watch-group.js'

/** How long one attempt to connect may take, ms; as gRPC for Go. */
const ATTEMPT_TIMEOUT_MS = 20_000
const KEEP_ALIVE_MS_MIN = 10_000
const KEEP_ALIVE_TIMEOUT_MS = 20_000
const REQUEST_BYTES_MAX = 2 * 1024 * 1024
const RESPONSE_BYTES_MAX = 0x7fff_ffff

export interface ClientOptions {
  /**
   * `http://host:port`, `https://host:port`, `host:port`, `unix://path` … of any members: each by
   * itself, or with commas between them.
   */
  readonly endpoints?: string | readonly string[]
  /** With it endpoints without a scheme are spoken to by TLS. */
  readonly tls?: ClientTls | undefined
  /** Who asks; both or none. */
  readonly user?: string | undefined
  readonly password?: string | undefined
  /** In place of user and password: a token that was had elsewhere. */
  readonly token?: string | undefined
  /**
   * How long an attempt to connect may take, and a log-in, ms. Default 20,000, and as long as the
   * call that needs it. A call waits for a connection as long as for its answer.
   */
  readonly dialTimeoutMs?: number | undefined
  /**
   * How often a server that has calls of ours is asked for a sign of life, ms; 10,000 at least, as
   * servers refuse more. Default 0: never.
   */
  readonly keepAliveTimeMs?: number | undefined
  /** Whether one without calls is asked too; it may hang up on that. Default false. */
  readonly keepAliveWhenIdle?: boolean | undefined
  /** How long a server may take to give one, ms. Default 20,000. */
  readonly keepAliveTimeoutMs?: number | undefined
  /** Bytes of one request. Default 2 MiB. */
  readonly requestBytesMax?: number | undefined
  /** Bytes of one response. Default 2^31 - 1. */
  readonly responseBytesMax?: number | undefined
  /** Carries the calls in place of the network, as a MemoryChannel does. */
  readonly transport?: ClientChannel | undefined
  /** Closes the client when it is aborted. */
  readonly signal?: AbortSignal | undefined
  /** Gets a warning for each attempt of a call that failed. Default: nothing is logged. */
  readonly log?: Log | undefined
}

/** A client of an etcd cluster. */
export class EtcdClient {
  readonly #network: NetworkChannel | undefined
  readonly #calls: Calls
  readonly #renewals: ByMetadata<Renewals>
  readonly #watches: ByMetadata<WatchGroup>
  readonly #closing = new AbortController()
  readonly #onAbort = (): void => void this.close()
  readonly #signal: AbortSignal | undefined
  #endpoints: readonly string[]

  /** Throws when an endpoint cannot be read, or a certificate. */
  constructor(options: ClientOptions) {
    const { transport, user = '', password = '', token, log } = options
    const endpoints = endpointsIn(options.endpoints ?? [])
    if (transport === undefined) {
      if (endpoints.length === 0) throw new Error('etcdclient: no available endpoints')
      this.#network = networkTo(endpoints.map(parseEndpoint), options)
    }
    // Each call waits for it.
    setMaxListeners(0, this.#closing.signal)
    this.#signal = options.signal
    this.#signal?.addEventListener('abort', this.#onAbort)
    if (this.#signal?.aborted === true) this.#onAbort()
    this.#endpoints = endpoints
    const channel = transport ?? this.#network
    invariant(channel !== undefined, 'calls are carried by memory or the network')
    this.#calls = new Calls({
      channel,
      token,
      log,
      endpoints: () => this.#endpoints,
      loginTimeoutMs: options.dialTimeoutMs,
      closing: this.#closing.signal,
      // As in etcd's client, one without the other is no user.
      user: user === '' || password === '' ? undefined : { name: user, password },
    })
    this.#renewals = new ByMetadata((said) => new Renewals(this.#calls, said))
    this.#watches = new ByMetadata((said) => new WatchGroup(this.#calls, said))
  }

  get endpoints(): readonly string[] {
    return this.#endpoints
  }

  /** Connections to endpoints that stay are kept, also with the calls on them. */
  setEndpoints(given: string | readonly string[]): void {
    const endpoints = endpointsIn(given)
    this.#network?.setEndpoints(endpoints.map(parseEndpoint))
    this.#endpoints = endpoints
  }

  /**
   * One request, one response. Rejects with a ClientError. Made again, also at other members, where
   * that cannot make a write happen twice.
   */
  call<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    return this.#calls.unary(method, request, options)
  }

  /** A call with a stream of responses, and of requests if the method takes more than one. */
  stream<Request, Response>(
    method: CalledMethod<Request, Response>,
    options: CallOptions = {},
  ): ClientStream<Request, Response> {
    return this.#calls.stream(method, options)
  }

  /** Watches keys; goes on from its revision when a connection is lost. */
  watch(request: Encodable<typeof WatchCreateRequest>, options: WatchOptions = {}): Watch {
    const host = { group: this.#watches.of(options), closing: this.#closing.signal }
    return new Watch(host, request, options)
  }

  /** Keeps a lease alive until the loop over the responses is left, or the lease is gone. */
  keepAlive(lease: bigint, options: KeepAliveOptions = {}): KeepAlive {
    const host = { renewals: this.#renewals.of(options), closing: this.#closing.signal }
    return new KeepAlive(host, lease, options)
  }

  /** Renews a lease once; a TTL of 0 says that it has ended. Rejects with a ClientError. */
  keepAliveOnce(
    lease: bigint,
    options: Omit<CallOptions, 'timeoutMs'> = {},
  ): Promise<LeaseKeepAliveResponse> {
    return renewOnce(this.#renewals.of(options), lease, options.signal)
  }

  /** Ends all calls, watches and renewals, and every connection. */
  async close(): Promise<void> {
    this.#signal?.removeEventListener('abort', this.#onAbort)
    this.#closing.abort()
    this.#network?.close()
  }
}

function networkTo(endpoints: readonly Endpoint[], options: ClientOptions): NetworkChannel {
  const given = options.tls === undefined ? undefined : tlsDialer(options.tls)
  const pingsEveryMs = options.keepAliveTimeMs ?? 0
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
      attemptTimeoutMs: options.dialTimeoutMs ?? ATTEMPT_TIMEOUT_MS,
      keepAliveTimeMs: pingsEveryMs <= 0 ? 0 : Math.max(pingsEveryMs, KEEP_ALIVE_MS_MIN),
      keepAliveWhenIdle: options.keepAliveWhenIdle === true,
      keepAliveTimeoutMs: options.keepAliveTimeoutMs ?? KEEP_ALIVE_TIMEOUT_MS,
    }),
    requestBytesMax: options.requestBytesMax ?? REQUEST_BYTES_MAX,
    responseBytesMax: options.responseBytesMax ?? RESPONSE_BYTES_MAX,
  })
}
