import { HAS_ALTERNATIVE_HEADER } from '../../base/redirect-headers.js'
import type {
  CalledMethod,
  ChannelCallOptions,
  ClientChannel,
  ClientStream,
} from '../../net/grpc/client-channel.js'
import { STATUS } from '../../net/grpc/status.js'
import { requestBlock } from '../../net/http2/client/request-headers.js'
import { monotonicMs } from '../../platform/timers.js'
import { ClientError } from '../client-error.js'
import { anySignal, type Deadline, deadlineOf } from '../deadline.js'
import { Connections } from './connections.js'
import type { Endpoint } from './endpoint.js'
import { Connection, type ConnectionOptions } from './endpoint-connection.js'
import { NetworkCall } from './network-call.js'

export interface NetworkChannelOptions {
  /** The connection options for an endpoint. */
  readonly connectionTo: (endpoint: Endpoint) => ConnectionOptions
  readonly requestBytesMax: number
  readonly responseBytesMax: number
  /** Whether the requests of unary calls are compressed (gzip). Default false. */
  readonly isCompressed?: boolean
}

/** An addition to a unary method, for the gRPC proxy. */
interface ResponseLengthCheck {
  /** Called before the response is buffered. If it throws, the call ends with that error. */
  readonly onResponseLength?: (bytes: number) => void
}

const compress = (message: Uint8Array): Promise<Uint8Array> =>
  new Promise((resolve, reject) => {
    // Loaded on first use, to keep the start of etcdctl fast.
    const { gzip } = process.getBuiltinModule('node:zlib')
    gzip(message, (error, result) => (error === null ? resolve(result) : reject(error)))
  })

const WATCH_PATH = '/etcdserverpb.Watch/Watch'
const USER_AGENT = 'etcd-client-node'
/**
 * Maximum attempts of a call that certainly reached no server, or that was moved away from a server
 * that stopped responding.
 */
const ATTEMPTS_MAX = 5
/** The largest `grpc-timeout` in milliseconds: it has eight digits. */
const TIMEOUT_MS_MAX = 99_999_999

const SILENT = { status: STATUS.UNAVAILABLE, message: 'the server does not respond' } as const

/** A channel that calls the servers of a cluster over gRPC. */
export class NetworkChannel implements ClientChannel {
  readonly #options: NetworkChannelOptions
  readonly #connections = new Connections()

  constructor(endpoints: readonly Endpoint[], options: NetworkChannelOptions) {
    this.#options = options
    this.setEndpoints(endpoints)
  }

  /** Connections to endpoints that remain in the list are kept. */
  setEndpoints(endpoints: readonly Endpoint[]): void {
    const { connectionTo } = this.#options
    this.#connections.set(
      endpoints.map(
        (endpoint) =>
          this.#connections.all.find((one) => one.endpoint.text === endpoint.text) ??
          new Connection(endpoint, connectionTo(endpoint), this.#connections.onChange),
      ),
    )
  }

  /** Waits for a connection. Resolves to the last time at which no server could be reached. */
  connected(deadline: Deadline): Promise<number> {
    return this.#connections.connected(deadline)
  }

  /** Connects again to each endpoint whose last attempt failed at least `backoffMsMax` ago. */
  limitBackoff(backoffMsMax: number): void {
    for (const connection of this.#connections.all) connection.limitBackoff(backoffMsMax)
  }

  close(): void {
    this.#connections.close()
  }

  async unary<Request, Response>(
    called: CalledMethod<Request, Response> & ResponseLengthCheck,
    request: Request,
    options: ChannelCallOptions = {},
  ): Promise<Response> {
    const encoded = this.#encode(called, request)
    const { isCompressed = false } = this.#options
    const message = isCompressed ? await compress(encoded) : encoded
    const coding = isCompressed ? { 'grpc-encoding': 'gzip' } : {}
    const deadline = deadlineOf(options)
    // Allow enough moves to get past a frozen minority of the servers, but no more: a request that
    // stalls every server must be allowed to finish on one of them.
    let movesLeft =
      options.isIdempotent === true ? Math.max(1, this.#connections.all.length >> 1) : 0
    for (let attempt = 1; ; attempt += 1) {
      let call: NetworkCall | undefined
      const move = (hasAlternative: boolean): void => {
        if (hasAlternative) call?.cancel(SILENT)
      }
      try {
        const metadata = { ...options.metadata, ...coding }
        call = await this.#begin(called.path, metadata, deadline, movesLeft > 0 ? move : undefined)
        call.onMessageLength = called.onResponseLength
        options.onSent?.()
        call.finish(message, isCompressed)
        return called.response.decode(await onlyMessage(call))
      } catch (error) {
        const failure = ClientError.from(error)
        if (call !== undefined && failure.status === STATUS.DEADLINE_EXCEEDED) {
          const endpoints = [call.endpoint]
          throw new ClientError({ ...failure, message: failure.message, endpoints }, failure.cause)
        }
        const isMoved = movesLeft > 0 && failure.message === SILENT.message
        if (isMoved) movesLeft -= 1
        const isSafe = isMoved || (failure.isUnsent && failure.status === STATUS.UNAVAILABLE)
        if (!isSafe || attempt === ATTEMPTS_MAX) throw failure
      }
    }
  }

  stream<Request, Response>(
    called: CalledMethod<Request, Response>,
    options: ChannelCallOptions = {},
  ): ClientStream<Request, Response> {
    const ended = new AbortController()
    const signal = anySignal(options.signal, ended.signal)
    const deadline = deadlineOf({ ...options, signal })
    const opening = this.#begin(called.path, options.metadata, deadline, options.onSilent)
    // The reader of the responses receives the error.
    const opened = opening.catch(() => undefined)
    return {
      send: async (request) => {
        const message = this.#encode(called, request)
        await (await opened)?.send(message)
      },
      end: async () => (await opened)?.finish(),
      responses: responsesOf(opening, called, () => ended.abort()),
      cancel: () => ended.abort(),
    }
  }

  #encode<Request>(called: CalledMethod<Request, unknown>, request: Request): Uint8Array {
    const message = called.request.encode(request)
    const { requestBytesMax } = this.#options
    if (message.length <= requestBytesMax) return message
    throw new ClientError({
      status: STATUS.RESOURCE_EXHAUSTED,
      message: `trying to send message larger than max (${message.length} vs. ${requestBytesMax})`,
    })
  }

  async #begin(
    path: string,
    metadata: ChannelCallOptions['metadata'],
    deadline: Deadline,
    onSilent: ChannelCallOptions['onSilent'],
  ): Promise<NetworkCall> {
    let connection = await this.#connections.next(deadline)
    // The connection may have closed before this function resumed.
    while (!connection.isReady) connection = await this.#connections.next(deadline)
    const hasDeadline = deadline.untilMs !== Number.POSITIVE_INFINITY
    const hasAlternative = this.#connections.hasAlternativeTo(connection)
    const block = requestBlock(
      {
        ':method': 'POST',
        ':scheme': connection.isTls ? 'https' : 'http',
        ':authority': connection.endpoint.authority,
        ':path': path,
      },
      {
        'content-type': 'application/grpc',
        'user-agent': USER_AGENT,
        te: 'trailers',
        ...(hasAlternative ? { [HAS_ALTERNATIVE_HEADER]: 'true' } : {}),
        ...(hasDeadline ? { 'grpc-timeout': timeoutText(deadline.untilMs - monotonicMs()) } : {}),
        ...metadata,
      },
    )
    const { responseBytesMax } = this.#options
    const call = new NetworkCall(
      (caller) => connection.request(block, caller),
      responseBytesMax,
      path === WATCH_PATH ? connection.watchWindow : undefined,
    )
    call.endpoint = connection.endpoint.text
    if (onSilent !== undefined && connection.liveness !== undefined)
      call.onEnd = this.#connections.whileSilent(connection.liveness, onSilent)
    call.setDeadline(deadline)
    return call
  }
}

function timeoutText(leftMs: number): string {
  const wholeMs = Math.max(1, Math.ceil(leftMs))
  if (wholeMs <= TIMEOUT_MS_MAX) return `${wholeMs}m`
  // Eight digits of seconds are more than three years.
  return `${Math.min(Math.ceil(wholeMs / 1000), TIMEOUT_MS_MAX)}S`
}

/** The single response of a unary call, once its status is OK. */
async function onlyMessage(call: NetworkCall): Promise<Uint8Array> {
  const message = await call.next()
  if (message !== undefined && (await call.next()) === undefined) return message
  throw new ClientError({
    status: STATUS.INTERNAL,
    message: `the server answered with ${message === undefined ? 'no' : 'more than one'} message`,
  })
}

async function* responsesOf<Response>(
  opening: Promise<NetworkCall>,
  called: CalledMethod<never, Response>,
  cancel: () => void,
): AsyncGenerator<Response, void, void> {
  try {
    const call = await opening
    // A suspended generator retains its variables, so the encoded message must not be one of them.
    const decode = (message: Uint8Array | undefined) =>
      message && { response: called.response.decode(message) }
    for (;;) {
      const next = await call.next().then(decode)
      if (next === undefined) return
      yield next.response
    }
  } finally {
    cancel()
  }
}
