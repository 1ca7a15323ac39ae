import { type ByteString, fromText, toBase64 } from '../../src/base/bytes/byte-string.js'
import { V3_ROOT_NEEDED } from '../../src/base/v2/auth-errors.js'
import { CallFailure, type MemberClient } from './member-client.js'
import { CREDENTIALS_HEADER, failureOf, failureOfText } from './responses.js'

/** A key or a directory of the v2 API. */
export interface V2Node {
  /** Omitted for the root. */
  readonly key?: string
  readonly dir?: boolean
  readonly value?: string
  /** Remaining seconds. */
  readonly ttl?: number
  readonly modifiedIndex?: number
  readonly createdIndex?: number
  readonly nodes?: readonly V2Node[]
}

export interface V2Request {
  readonly method: 'GET' | 'PUT' | 'DELETE'
  /** Without a leading or trailing slash; '' = the root. */
  readonly path: string
  /** Conditions and options. */
  readonly query: Readonly<Record<string, string>>
  readonly body?: Readonly<{ value?: ByteString; ttl?: string }>
}

interface V2Response {
  readonly node?: V2Node
  readonly message?: string
  readonly cause?: string
  readonly errorCode?: number
}

const COMPARE_FAILED = 101
const ALREADY_EXISTS = 105
const NEEDS_USER = 110
const RAFT_INTERNAL = 300
/** The error message of the v2 endpoints other than `/v2/keys`. */
const NO_USER = 'Insufficient credentials'
const NOT_FOUND = 'Key not found'
const NEEDS_ROOT = 'Only a user with the root role may use v2 keys.'
/** Clearer replacements for the API's error messages. */
const MESSAGES: Readonly<Record<number, string>> = {
  [COMPARE_FAILED]: 'Nothing was done, because another client has changed the key.',
  [ALREADY_EXISTS]: 'This key already exists.',
}

interface V2KeysOptions {
  readonly calls: MemberClient
  /**
   * Prompts for a v2 user (the v2 API has its own users) and calls `submit` until it succeeds.
   * False = cancelled.
   */
  readonly signIn: (submit: (name: string, password: string) => Promise<void>) => Promise<boolean>
}

const needsSignIn = (error: unknown): error is CallFailure =>
  error instanceof CallFailure && error.kind === 'sign-in'

/** The keys of the v2 API. */
export class V2Keys {
  readonly #options: V2KeysOptions
  /** Kept in memory only, so that it does not outlive the page. */
  #authorization: string | undefined
  /** Whether the last rejection asked for a v3 user. The console's own login then applies. */
  #usesToken = false

  constructor(options: V2KeysOptions) {
    this.#options = options
  }

  /** Undefined = there is no such node. A quorum read includes all completed writes. */
  async read(
    path: string,
    { signal, isQuorum = false }: Readonly<{ signal?: AbortSignal; isQuorum?: boolean }>,
  ): Promise<V2Node | undefined> {
    const query = { sorted: 'true', ...(isQuorum && { quorum: 'true' }) }
    return this.#request({ method: 'GET', path, query }, signal).catch((error: unknown) => {
      if (error instanceof CallFailure && error.message.startsWith(NOT_FOUND)) return undefined
      throw error
    })
  }

  /** Sends a write once. See `V2Writer` for conflicts and lost responses. */
  change(request: V2Request): Promise<V2Node> {
    return this.#request(request)
  }

  async #request(request: V2Request, signal?: AbortSignal): Promise<V2Node> {
    try {
      return await this.#send(request, signal)
    } catch (error) {
      if (!needsSignIn(error)) throw error
      this.#usesToken = error.message.includes(V3_ROOT_NEEDED)
      if (this.#usesToken) return this.#requestAsV3User(request, signal)
      let node: V2Node | undefined
      const isDone = await this.#options.signIn(async (name, password) => {
        const before = this.#authorization
        this.#authorization = `Basic ${toBase64(fromText(`${name}:${password}`))}`
        try {
          node = await this.#send(request, signal)
        } catch (failure) {
          // Discard credentials that failed authentication. After other errors they are still
          // useful.
          if (needsSignIn(failure)) {
            this.#authorization = before
          }
          throw failure
        }
      })
      // Not of kind `sign-in`, which would prompt for a v3 user.
      if (!isDone || node === undefined) throw new CallFailure('denied', error.message)
      return node
    }
  }

  async #requestAsV3User(request: V2Request, signal?: AbortSignal): Promise<V2Node> {
    // Prompts for a sign-in if there is no valid token.
    await this.#options.calls.call('cluster/member/list', { linearizable: false }, signal)
    return this.#send(request, signal).catch((error: unknown) => {
      throw needsSignIn(error) ? new CallFailure('denied', NEEDS_ROOT) : error
    })
  }

  async #send({ method, path, query, body }: V2Request, signal?: AbortSignal): Promise<V2Node> {
    // A browser would resolve these names, and request another endpoint.
    if (/(^|\/)\.\.?(\/|$)/.test(path))
      throw new Error(
        'A v2 key cannot have “.” or “..” as a part of its path. Choose another name.',
      )
    const encodedPath = path.split('/').map(encodeURIComponent).join('/')
    const credentials = this.#usesToken ? this.#options.calls.token : this.#authorization
    const { status, text } = await this.#options.calls.page(
      `v2/keys/${encodedPath}?${new URLSearchParams(query)}`,
      signal,
      {
        method,
        ...(body !== undefined && { body: formOf(body) }),
        headers: {
          [CREDENTIALS_HEADER]: credentials ?? '',
          ...(body !== undefined && { 'Content-Type': 'application/x-www-form-urlencoded' }),
        },
      },
    )
    return nodeOf(status, text)
  }
}

/** `URLSearchParams` takes text only, and values are bytes. */
function formOf({ value, ttl }: NonNullable<V2Request['body']>): string {
  const percent = (byte: string): string => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`
  return [
    ...(value === undefined ? [] : [`value=${value.replace(/[^A-Za-z0-9]/g, percent)}`]),
    ...(ttl === undefined ? [] : [`ttl=${encodeURIComponent(ttl)}`]),
  ].join('&')
}

function nodeOf(status: number, text: string): V2Node {
  let response: V2Response = {}
  try {
    response = JSON.parse(text) as V2Response
  } catch {
    // Not JSON: the response came from a proxy.
    if (status >= 500) throw failureOf(status, text)
  }
  const { node, message, cause = '', errorCode = 0 } = response
  if (node !== undefined) return node
  if (errorCode === RAFT_INTERNAL && cause !== '') throw failureOfText(cause)
  const plain = message ?? (text.trim().slice(0, 300) || `HTTP ${status}`)
  const reason = MESSAGES[errorCode] ?? (cause === '' ? plain : `${plain}: ${cause}`)
  const needsUser = status === 401 || errorCode === NEEDS_USER || plain.startsWith(NO_USER)
  throw new CallFailure(needsUser ? 'sign-in' : 'refused', reason)
}
