/**
 * The console's client for the JSON gateway and the HTTP endpoints of the member that served it.
 */

import { QUORUM_REMEDY } from '../../src/diagnosis/check-members.js'
import type { WatchResponse } from './messages.js'
import {
  CallFailure,
  CREDENTIALS_HEADER,
  failureOf,
  parseResponse,
  parseStreamLine,
} from './responses.js'
import type { Login } from './saved-login.js'
import type { WatchRequest } from './watch-socket.js'
import { type Visibility, Watches } from './watches.js'

export { CallFailure, failureOfText } from './responses.js'

/** Calls that a member serves locally. */
const NEED_NO_QUORUM: ReadonlySet<string> = new Set(['maintenance/status', 'cluster/member/list'])
/** A timeout error is better than a page that waits forever. */
const CALL_TIMEOUT_MS = 60_000

/** Includes the browser's credentials, which a password-protected proxy needs. */
const FETCH_OPTIONS = { cache: 'no-store', credentials: 'same-origin' } as const

/** A request or response body. */
type Json = Readonly<Record<string, unknown>>

export interface MemberClientOptions {
  /** Ends with `/`; the APIs are below it. */
  readonly base: URL
  /** The user and the current token. Default: an anonymous user. */
  readonly login?: () => Login | undefined
  /** Aborts all calls and watches, including later ones. */
  readonly signal?: AbortSignal
  /** Resolves when the user has a new token, or `signal` has aborted. Default: calls just fail. */
  readonly signIn?: (() => Promise<void>) | undefined
  /** Called when a request gets no response from the member. */
  readonly onUnreachable?: () => void
  /** Explains why a request timed out; undefined = the member does not know. */
  readonly explainDelay?: () => Promise<string | undefined>
  readonly visibility?: Visibility
}

/** Makes the calls of one user. Another user needs another client. */
export class MemberClient {
  readonly #options: MemberClientOptions
  readonly #watches: Watches

  constructor(options: MemberClientOptions) {
    this.#options = options
    this.#watches = new Watches({
      base: options.base,
      token: () => this.token,
      visibility: options.visibility,
      stream: (create_request, signal) => this.stream('watch', { create_request }, signal),
    })
  }

  /** The name of the user that has signed in. */
  get user(): string | undefined {
    return this.#options.login?.()?.user
  }

  /** The token of that user. */
  get token(): string | undefined {
    return this.#options.login?.()?.token
  }

  /** Rejects with the reason when the name or the password is wrong. */
  async authenticate(name: string, password: string): Promise<Login> {
    const body = JSON.stringify({ name, password })
    const response = await this.#send('v3/auth/authenticate', {
      method: 'POST',
      body,
      signal: withTimeout(undefined),
    })
    const text = await textOf(response)
    if (!response.ok) {
      const failure = failureOf(response.status, text)
      if (failure.kind === 'late') {
        const advice = `Signing in needs a quorum, because it is a write. If the cluster has lost its quorum, ${QUORUM_REMEDY}.`
        throw new CallFailure('late', `${advice} (${failure.message})`)
      }
      if (!failure.message.endsWith('no password user')) throw failure
      throw new CallFailure('refused', noPasswordAdvice(name))
    }
    return { user: name, token: parseResponse<{ token?: string }>(text).token }
  }

  /** Calls a method of the gateway; `path` is what follows `/v3/`. */
  async call<Result>(path: string, body: Json = {}, signal?: AbortSignal): Promise<Result> {
    const response = await this.#authorized(path, body, signal)
    return parseResponse<Result>(await textOf(response))
  }

  /**
   * Calls a server-streaming method, until the stream ends or `signal` aborts. `credentials` replace
   * the token.
   */
  async *stream<Result>(
    path: string,
    body: Json,
    signal: AbortSignal,
    credentials?: string,
  ): AsyncGenerator<Result, void, void> {
    const response = await this.#authorized(path, body, signal, true, credentials)
    let rest = ''
    for await (const text of textsOf(response, this.#scoped(signal))) {
      const lines = (rest + text).split('\n')
      rest = lines.pop() ?? ''
      for (const line of lines) if (line !== '') yield parseStreamLine<Result>(line)
    }
    if (rest !== '') yield parseStreamLine<Result>(rest)
  }

  /**
   * Yields watch responses until the watch ends or `signal` aborts. Any number of tabs may watch.
   */
  watch(request: WatchRequest, signal: AbortSignal): AsyncGenerator<WatchResponse, void, void> {
    return this.#watches.watch(request, this.#scoped(signal))
  }

  /** Asks for a progress notification. A member ignores that while a watch is catching up. */
  requestProgress(): void {
    this.#watches.requestProgress()
  }

  /** Fetches `/metrics`. With authentication enabled, the series of tenants need the token. */
  metrics(signal?: AbortSignal): Promise<{ status: number; text: string }> {
    return this.page('metrics', signal, {
      headers: { [CREDENTIALS_HEADER]: this.token ?? '' },
    })
  }

  /** Fetches an HTTP endpoint of the member as text: `metrics`, `health`, `v2/keys/…`. */
  async page(
    path: string,
    signal?: AbortSignal,
    request: Readonly<{ method?: string; headers?: Record<string, string>; body?: string }> = {},
  ): Promise<{ status: number; text: string }> {
    const response = await this.#send(path, { ...request, signal: withTimeout(signal) })
    return { status: response.status, text: await textOf(response) }
  }

  async #authorized(
    path: string,
    body: Json,
    signal: AbortSignal | undefined,
    isStream = false,
    credentials?: string,
  ): Promise<Response> {
    for (;;) {
      const token = this.token
      const response = await this.#send(`v3/${path}`, {
        method: 'POST',
        body: JSON.stringify(body),
        signal: isStream ? (signal ?? null) : withTimeout(signal),
        headers: { [CREDENTIALS_HEADER]: credentials ?? token ?? '' },
      })
      if (response.ok) return response
      const failure = failureOf(response.status, await textOf(response))
      if (failure.kind === 'late' && !NEED_NO_QUORUM.has(path)) throw await this.#explained(failure)
      const { signIn } = this.#options
      this.#options.signal?.throwIfAborted()
      if (failure.kind !== 'sign-in' || credentials !== undefined || !signIn) throw failure
      // Another call may have signed in meanwhile.
      if (token === this.token || this.token === undefined) await signIn()
    }
  }

  /** Adds the cause and the remedy, which a bare timeout error lacks. */
  async #explained(failure: CallFailure): Promise<CallFailure> {
    const reason = await this.#options.explainDelay?.().catch(() => undefined)
    if (reason === undefined) return failure
    return new CallFailure('late', `${reason} (${failure.message})`)
  }

  #scoped(signal: AbortSignal | null | undefined): AbortSignal {
    return AbortSignal.any([signal ?? [], this.#options.signal ?? []].flat())
  }

  async #send(path: string, init: RequestInit): Promise<Response> {
    const signal = this.#scoped(init.signal)
    try {
      const headers = { [CREDENTIALS_HEADER]: '', ...init.headers }
      const url = new URL(path, this.#options.base)
      const response = await fetch(url, { ...init, headers, signal, ...FETCH_OPTIONS })
      if ([502, 504].includes(response.status)) this.#options.onUnreachable?.()
      return response
    } catch (error) {
      if (signal.aborted && !isTimeout(signal.reason)) throw error
      this.#options.onUnreachable?.()
      throw new CallFailure('unreachable', 'The member is not responding.')
    }
  }
}

/** `etcdctl user passwd` succeeds for such a user, as in etcd, but sets no password. */
export const noPasswordAdvice = (name: string): string =>
  `The user "${name}" was created without a password, for client certificates only, and cannot get one later. Create another user with "etcdctl user add NAME", give it a role with "etcdctl user grant-role NAME ROLE", and sign in as that user.`

const isTimeout = (reason: unknown): boolean =>
  reason instanceof DOMException && reason.name === 'TimeoutError'

function withTimeout(signal: AbortSignal | undefined): AbortSignal {
  const limit = AbortSignal.timeout(CALL_TIMEOUT_MS)
  return signal === undefined ? limit : AbortSignal.any([signal, limit])
}

const connectionLost = (): CallFailure =>
  new CallFailure('unreachable', 'The connection to the member was lost.')

const textOf = (response: Response): Promise<string> =>
  response.text().catch((error: unknown) => {
    throw error instanceof DOMException && error.name === 'AbortError' ? error : connectionLost()
  })

async function* textsOf(response: Response, signal: AbortSignal): AsyncGenerator<string> {
  if (response.body === null) return
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
  try {
    for (;;) {
      const { done, value } = await reader.read()
      if (done) return
      yield value
    }
  } catch (error) {
    if (signal.aborted) throw error
    throw connectionLost()
  } finally {
    void reader.cancel().catch(() => undefined)
  }
}
