import { errors } from '../base/errors.js'
import { API_VERSION } from '../base/version.js'
import type {
  CalledMethod,
  ChannelCallOptions,
  ClientCallOptions,
  ClientChannel,
  ClientStream,
} from '../net/grpc/client-channel.js'
import { STATUS } from '../net/grpc/status.js'
import { monotonicMs, sleep } from '../platform/timers.js'
import type { Log } from '../ports/log.js'
import { ClientError } from './client-error.js'
import {
  anySignal,
  CLOSED,
  type Deadline,
  deadlineOf,
  joinSignals,
  withDeadline,
} from './deadline.js'
import { isLocalCall } from './local-calls.js'
import { type Credentials, createLogin, credentialsOf, type User } from './login.js'
import { METHODS } from './methods.js'
import { isTransient, recoveryOf } from './recovery.js'
import { ATTEMPTS_MAX, backoffBefore, isIdempotent, isSafeToRetry } from './retry-policy.js'
import { Tokens, v2Token } from './tokens.js'

const TOKEN_CHECK_TIMEOUT_MS = 5000

export interface CallOptions extends ClientCallOptions {
  /** Fail the call or the stream if the server has no leader. Default: false. */
  readonly requireLeader?: boolean
  /**
   * Whether the request may be retried when a failed attempt may have been applied. Default: true
   * for reads, false for writes.
   */
  readonly isIdempotent?: boolean
}

export interface CallsOptions {
  readonly channel: ClientChannel
  /** If given, the client logs in again after an outage of all endpoints. Go's client does not. */
  readonly network?: { connected(deadline: Deadline): Promise<number> } | undefined
  readonly endpoints: () => readonly string[]
  readonly user: User | undefined
  /** An auth token that was obtained elsewhere. */
  readonly token: string | undefined
  /**
   * Timeout of a login in ms. If undefined, the timeout of the call that needs the login applies.
   */
  readonly loginTimeoutMs: number | undefined
  readonly log: Log | undefined
  /** Aborted when the client closes. Cancels all calls. */
  readonly closing: AbortSignal
}

/** Adds to a channel what etcd's client adds to calls: authentication, and retries where safe. */
export class Calls {
  readonly #options: CallsOptions
  readonly #tokens: Tokens | undefined
  #tokenCheck: Promise<unknown> | undefined

  constructor(options: CallsOptions) {
    this.#options = options
    const { user, channel, loginTimeoutMs: timeoutMs } = options
    const login = { isIdempotent: true, ...(timeoutMs === undefined ? {} : { timeoutMs }) }
    const authenticate = async (credentials: Credentials): Promise<string> =>
      (await channel.unary(METHODS.authenticate, credentials, login)).token
    if (user !== undefined)
      this.#tokens = new Tokens(createLogin(user, authenticate, options.closing))
  }

  /** Aborted when the client closes. */
  get closing(): AbortSignal {
    return this.#options.closing
  }

  get endpointCount(): number {
    return this.#options.endpoints().length
  }

  /** One request, one response. Rejects with a ClientError. */
  async unary<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    const { signal, release } = joinSignals([options.signal, this.closing])
    const sent = { attempts: 0 }
    try {
      return await this.#unary(method, request, { ...options, signal }, sent)
    } catch (error) {
      if (!this.closing.aborted) throw ClientError.from(error)
      throw new ClientError({ ...CLOSED, isUnsent: sent.attempts === 0 }, error)
    } finally {
      release()
    }
  }

  /** Counts in `sent` the attempts that may have reached a server. */
  async #unary<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
    options: CallOptions,
    sent: { attempts: number },
  ): Promise<Response> {
    const isLocal = this.#tokens !== undefined && isLocalCall(method.path, request)
    if (this.#tokens !== undefined) await this.#logIn(isLocal, options)
    const deadline = deadlineOf(options)
    const { untilMs, signal } = deadline
    const { network, user } = this.#options
    const isRepeatable = options.isIdempotent ?? isIdempotent(method.path, request)
    for (let attempt = 0; ; attempt += 1) {
      const servers = this.endpointCount
      const backoffMs = backoffBefore(attempt, servers)
      if (backoffMs > 0) await sleep(Math.min(backoffMs, untilMs - monotonicMs()), signal)
      const sinceMs = monotonicMs()
      const sentBefore = sent.attempts
      try {
        if (network !== undefined) this.#tokens?.onOutage(await network.connected(deadline))
        const token = await withDeadline(deadline, this.#tokenFor(isLocal))
        if (this.closing.aborted) throw new ClientError(CLOSED)
        sent.attempts += 1
        return await this.#options.channel.unary(method, request, {
          ...this.#channelOptions(options, token),
          isIdempotent: isRepeatable,
          ...(options.timeoutMs === undefined ? {} : { timeoutMs: untilMs - monotonicMs() }),
        })
      } catch (thrown) {
        const error = ClientError.from(thrown)
        if (error.isUnsent) sent.attempts = sentBefore
        if (error.code === 'V2_ROOT_NEEDED' && user && options.metadata?.token === undefined) {
          const metadata = { ...options.metadata, token: v2Token(await credentialsOf(user)) }
          return this.#unary(method, request, { ...options, metadata }, sent)
        }
        this.#report(method.path, attempt, error, signal)
        // The missing user may be the user that the request names. Another login cannot change
        // that.
        if (error.code === 'USER_NOT_FOUND' && attempt > 0) throw error
        const isSafe =
          this.isTokenRejected(error.message, sinceMs, options) ||
          isSafeToRetry(isRepeatable, error, servers, untilMs - monotonicMs())
        if (!isSafe || attempt + 1 >= ATTEMPTS_MAX) throw error
      }
    }
  }

  #tokenFor(isLocal: boolean): Promise<string> | undefined {
    return isLocal ? this.#tokens?.latest() : this.#tokens?.current()
  }

  /** As in etcd's client, a login has its own timeout. */
  async #logIn(isLocal: boolean, { timeoutMs, signal }: CallOptions): Promise<void> {
    const isBounded = this.#options.loginTimeoutMs !== undefined
    try {
      const deadline = deadlineOf({ timeoutMs: isBounded ? undefined : timeoutMs, signal })
      await withDeadline(deadline, this.#tokenFor(isLocal))
    } catch (thrown) {
      const error = ClientError.from(thrown)
      this.#report(METHODS.authenticate.path, 0, error, signal)
      // A learner cannot log in. The call's further attempts repeat the login on the other
      // endpoints.
      if (error.code !== 'LEARNER_RPC_NOT_SUPPORTED' || this.endpointCount < 2) throw error
    }
  }

  /** Opens a stream. A failure is thrown from its responses, as a ClientError. */
  stream<Request, Response>(
    method: CalledMethod<Request, Response>,
    options: CallOptions = {},
    onSilent?: ChannelCallOptions['onSilent'],
  ): ClientStream<Request, Response> {
    const ended = new AbortController()
    const bounded = { ...options, signal: anySignal(options.signal, ended.signal, this.closing) }
    const open = async (): Promise<ClientStream<Request, Response>> => {
      const token = await this.#streamToken(deadlineOf(bounded))
      return this.#options.channel.stream(method, {
        ...this.#channelOptions(bounded, token),
        ...(onSilent && this.#options.network && { onSilent }),
      })
    }
    return streamOf(open(), () => ended.abort())
  }

  async #streamToken(deadline: Deadline): Promise<string | undefined> {
    if (this.#tokens === undefined) return undefined
    if (this.#tokenCheck !== undefined) await withDeadline(deadline, this.#tokenCheck)
    const { network } = this.#options
    if (network !== undefined) this.#tokens.onOutage(await network.connected(deadline))
    try {
      return await withDeadline(deadline, this.#tokens.fresh())
    } catch (thrown) {
      const error = ClientError.from(thrown)
      if (network === undefined || !error.isLogin || !isTransient(error)) throw error
      // A login times out while the cluster has no leader yet. Watches and leases must try again.
      throw new ClientError({ ...error, message: error.message, isUnsent: true }, error)
    }
  }

  /**
   * Whether to reopen a stream that has failed. Until the stream `isEstablished`, an overload is
   * reported to the caller instead.
   */
  reopensAfter(error: ClientError, isEstablished: boolean): boolean {
    const { status, message, code, isUnsent, isLogin } = error
    if (isUnsent || status === STATUS.UNAVAILABLE || status === STATUS.INTERNAL) return true
    if (code === 'LEARNER_RPC_NOT_SUPPORTED') return this.endpointCount > 1
    return isEstablished && !isLogin && recoveryOf(message, status) === 'retry'
  }

  /**
   * Tests the token by reading `key` at each endpoint, which causes a login only if a member
   * rejects the token. New streams wait for this test. Returns false if the client has no password.
   */
  maybeCheckToken(key: Uint8Array): boolean {
    if (this.#tokens === undefined) return false
    const request = { key, serializable: true, countOnly: true }
    const read = (): Promise<unknown> =>
      this.unary(METHODS.range, request, { timeoutMs: TOKEN_CHECK_TIMEOUT_MS })
    this.#tokenCheck ??= Promise.allSettled(
      Array.from({ length: Math.max(1, this.endpointCount) }, read),
    ).finally(() => {
      this.#tokenCheck = undefined
    })
    return true
  }

  /** Whether a call that started at `sinceMs` should be retried with a new token. */
  isTokenRejected(message: string, sinceMs: number, { metadata }: ClientCallOptions): boolean {
    // A token in the caller's metadata is the caller's to renew.
    if (metadata?.token !== undefined) return false
    // A client that authenticates by certificate has no token: users or roles changed meanwhile.
    if (this.#tokens === undefined) return message === errors.AUTH_OLD_REVISION.message
    return this.#tokens.isRejected(message, sinceMs)
  }

  /** Whether the token of a stream that was opened at `openedMs` may have expired. */
  hasOldToken(openedMs: number): boolean {
    return this.#tokens?.mayHaveExpired(openedMs) === true
  }

  #channelOptions(options: CallOptions, fetched: string | undefined): ClientCallOptions {
    const { metadata, requireLeader, timeoutMs, signal, onSent } = options
    const token = this.#options.token ?? fetched ?? ''
    return {
      metadata: {
        'client-api-version': API_VERSION,
        ...(requireLeader === true ? { hasleader: 'true' } : {}),
        ...(token === '' ? {} : { token }),
        ...metadata,
      },
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
      ...(signal === undefined ? {} : { signal }),
      ...(onSent === undefined ? {} : { onSent }),
    }
  }

  /** Logs a failed attempt, unless the caller has cancelled it with `signal`. */
  #report(method: string, attempt: number, error: ClientError, signal?: AbortSignal): void {
    if (signal?.aborted === true) return
    this.#options.log?.warn('retrying of unary invoker failed', {
      target: this.#options.endpoints()[0] ?? 'memory',
      method,
      attempt,
      error: error.statusText,
      ...(error.endpoints.length === 0 ? {} : { endpoints: error.endpoints.join(',') }),
    })
  }
}

/** A stream that can be used while it is still opening. */
function streamOf<Request, Response>(
  opening: Promise<ClientStream<Request, Response>>,
  cancel: () => void,
): ClientStream<Request, Response> {
  // The reader of the responses receives the error.
  const opened = opening.catch(() => undefined)
  return {
    send: async (request) => (await opened)?.send(request),
    end: async () => (await opened)?.end(),
    responses: responsesOf(opening, cancel),
    cancel,
  }
}

async function* responsesOf<Response>(
  opening: Promise<Pick<ClientStream<never, Response>, 'responses'>>,
  cancel: () => void,
): AsyncGenerator<Response, void, void> {
  try {
    yield* (await opening).responses
  } catch (error) {
    throw ClientError.from(error)
  } finally {
    cancel()
  }
}
