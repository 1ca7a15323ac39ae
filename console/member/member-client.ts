/**
 * The console's client for the JSON gateway and the HTTP endpoints of the member that served it.
 */

import type { Header, WatchResponse } from './messages.js'
import {
  CallFailure,
  CREDENTIALS_HEADER,
  failureOf,
  parseResponse,
  parseStreamLine,
} from './responses.js'
import type { Login, LoginStore } from './saved-login.js'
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

interface MemberClientOptions {
  /** Ends with `/`; the APIs are below it. */
  readonly base: URL
  /** Prompts for a user name and password; false = cancelled. Called once for all waiting calls. */
  readonly signIn: () => Promise<boolean>
  /** A user signed in or out. */
  readonly onUser: () => void
  readonly onReachable: (isReachable: boolean) => void
  /** Receives the revision in each response header. */
  readonly onRevision?: (revision: string) => void
  /** Explains why a request timed out; undefined = the member does not know. */
  readonly explainDelay?: () => Promise<string | undefined>
  readonly visibility?: Visibility
  /** Keeps the login across reloads. Default: in memory only. */
  readonly logins?: LoginStore
}

export class MemberClient {
  readonly #options: MemberClientOptions
  readonly #watches: Watches
  #login: Login | undefined
  #signingIn: Promise<boolean> | undefined
  /** The user cancelled the sign-in dialog, so polling calls must not open it again. */
  #isDeclined = false

  constructor(options: MemberClientOptions) {
    this.#options = options
    this.#login = options.logins?.load()
    this.#watches = new Watches({
      base: options.base,
      token: () => this.#login?.token,
      visibility: options.visibility,
      stream: (create_request, signal) => this.stream('watch', { create_request }, signal),
    })
  }

  /** The name of the user that has signed in. */
  get user(): string | undefined {
    return this.#login?.user
  }

  /** The token of that user. */
  get token(): string | undefined {
    return this.#login?.token
  }

  /** Rejects with the reason when the name or the password is wrong. */
  async authenticate(name: string, password: string): Promise<void> {
    const body = JSON.stringify({ name, password })
    const response = await this.#send('v3/auth/authenticate', { method: 'POST', body })
    const text = await response.text()
    if (!response.ok) {
      const failure = failureOf(response.status, text)
      if (!failure.message.endsWith('no password user')) throw failure
      throw new CallFailure('refused', noPasswordAdvice(name))
    }
    this.#setLogin({ user: name, token: parseResponse<{ token?: string }>(text).token })
  }

  signOut(): void {
    this.#setLogin(undefined)
  }

  #setLogin(login: Login | undefined): void {
    this.#login = login
    this.#options.logins?.save(login)
    this.#options.onUser()
  }

  /** Signs out and prompts for a sign-in. Concurrent callers share one dialog. */
  signIn(): Promise<boolean> {
    if (this.#signingIn !== undefined) return this.#signingIn
    this.signOut()
    this.#signingIn = this.#options.signIn().then((isSignedIn) => {
      this.#isDeclined = !isSignedIn
      this.#signingIn = undefined
      return isSignedIn
    })
    return this.#signingIn
  }

  /** Calls a method of the gateway; `path` is what follows `/v3/`. */
  async call<Result>(path: string, body: Json = {}, signal?: AbortSignal): Promise<Result> {
    const response = await this.#authorized(path, body, signal)
    const result = parseResponse<Result & { readonly header?: Header }>(await response.text())
    if (result.header?.revision !== undefined) this.#options.onRevision?.(result.header.revision)
    return result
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
    for await (const text of textsOf(response, signal)) {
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
    return this.#watches.watch(request, signal)
  }

  /** Fetches `/metrics`. With authentication enabled, the series of tenants need the token. */
  metrics(signal?: AbortSignal): Promise<{ status: number; text: string }> {
    return this.page('metrics', signal, {
      headers: { [CREDENTIALS_HEADER]: this.#login?.token ?? '' },
    })
  }

  /** Fetches an HTTP endpoint of the member as text: `metrics`, `health`, `v2/keys/…`. */
  async page(
    path: string,
    signal?: AbortSignal,
    request: Readonly<{ method?: string; headers?: Record<string, string>; body?: string }> = {},
  ): Promise<{ status: number; text: string }> {
    const response = await this.#send(path, { ...request, signal: withTimeout(signal) })
    return { status: response.status, text: await response.text() }
  }

  async #authorized(
    path: string,
    body: Json,
    signal: AbortSignal | undefined,
    isStream = false,
    credentials?: string,
  ): Promise<Response> {
    for (;;) {
      const token = this.#login?.token
      const response = await this.#send(`v3/${path}`, {
        method: 'POST',
        body: JSON.stringify(body),
        signal: isStream ? (signal ?? null) : withTimeout(signal),
        headers: { [CREDENTIALS_HEADER]: credentials ?? token ?? '' },
      })
      if (response.ok) return response
      const failure = failureOf(response.status, await response.text())
      if (failure.kind === 'late' && !NEED_NO_QUORUM.has(path)) throw await this.#explained(failure)
      if (failure.kind !== 'sign-in' || credentials !== undefined) throw failure
      // Another call may have signed in meanwhile.
      if (token !== this.#login?.token) continue
      if (this.#isDeclined || !(await this.signIn())) throw failure
      signal?.throwIfAborted()
    }
  }

  /** Adds the cause and the remedy, which a bare timeout error lacks. */
  async #explained(failure: CallFailure): Promise<CallFailure> {
    const reason = await this.#options.explainDelay?.().catch(() => undefined)
    if (reason === undefined) return failure
    return new CallFailure('late', `${reason} (${failure.message})`)
  }

  async #send(path: string, init: RequestInit): Promise<Response> {
    try {
      const headers = { [CREDENTIALS_HEADER]: '', ...init.headers }
      const url = new URL(path, this.#options.base)
      const response = await fetch(url, { ...init, headers, ...FETCH_OPTIONS })
      this.#options.onReachable(![502, 504].includes(response.status))
      return response
    } catch (error) {
      if (init.signal?.aborted === true && !isTimeout(init.signal.reason)) throw error
      this.#options.onReachable(false)
      throw new CallFailure('unreachable', 'The member is not responding.')
    }
  }
}

/** `etcdctl user passwd` succeeds for such a user, as in etcd, but sets no password. */
const noPasswordAdvice = (name: string): string =>
  `The user "${name}" was created without a password, for client certificates only, and cannot get one later. Create another user with "etcdctl user add NAME", give it a role with "etcdctl user grant-role NAME ROLE", and sign in as that user.`

const isTimeout = (reason: unknown): boolean =>
  reason instanceof DOMException && reason.name === 'TimeoutError'

function withTimeout(signal: AbortSignal | undefined): AbortSignal {
  const limit = AbortSignal.timeout(CALL_TIMEOUT_MS)
  return signal === undefined ? limit : AbortSignal.any([signal, limit])
}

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
    throw new CallFailure('unreachable', 'The connection to the member was lost.')
  } finally {
    void reader.cancel().catch(() => undefined)
  }
}
