import { errors } from '../base/errors.js'
import { monotonicMs } from '../platform/timers.js'
import { ClientError } from './client-error.js'
import type { Credentials } from './login.js'
import { recoveryOf } from './recovery.js'

/**
 * An unused token expires after a few minutes. A stream cannot be retried, so it gets a fresh one.
 */
const FRESH_MS = 60_000

/** A token of `--auth-token=simple`, which ends in the Raft log index of its login. */
const SIMPLE_TOKEN = /^\w+\.\d+$/

/** The errors for a call without a token, if the server takes the user from a certificate. */
const DENIALS: readonly string[] = [errors.PERMISSION_DENIED.message, errors.USER_NOT_FOUND.message]

/** The token of a v2 user, for a call that has failed with `V2_ROOT_NEEDED`. */
export const v2Token = ({ name, password }: Credentials): string =>
  `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}`

/** A user's auth token. It is fetched on first use, and again when a server rejects it. */
export class Tokens {
  readonly #authenticate: () => Promise<string>
  #fetching: Promise<string> | undefined
  #fetchedMs = 0
  /** When the current token arrived, if it is a simple one. */
  #simpleSinceMs: number | undefined
  #latest: Promise<string> | undefined
  /** Calls that started before this time may lack a token, because authentication was disabled. */
  #emptyUntilMs = 0

  constructor(authenticate: () => Promise<string>) {
    this.#authenticate = authenticate
  }

  /** Empty while authentication is disabled. Concurrent callers share one login. */
  current(): Promise<string> {
    this.#fetching ??= this.#fetch()
    return this.#fetching
  }

  /**
   * Like `current`, but logs in again only after a server has rejected the token, because a login
   * needs a quorum.
   */
  latest(): Promise<string> {
    return this.#latest ?? this.current()
  }

  /** Whether the token of a stream that was opened at `openedMs` may have expired. */
  mayHaveExpired(openedMs: number): boolean {
    return monotonicMs() - openedMs > FRESH_MS
  }

  /** A recently fetched token. */
  fresh(): Promise<string> {
    if (this.mayHaveExpired(this.#fetchedMs)) this.#fetching = undefined
    return this.current()
  }

  /**
   * Whether a call that started at `sinceMs` failed because of its token. If so, the next call
   * fetches a new one.
   */
  isRejected(message: string, sinceMs: number): boolean {
    const isDeniedWithoutToken = sinceMs < this.#emptyUntilMs && DENIALS.includes(message)
    if (recoveryOf(message) !== 'login' && !isDeniedWithoutToken) return false
    this.#latest = undefined
    // Concurrent rejections cause only one login.
    if (this.#fetchedMs <= sinceMs) this.#fetching = undefined
    return true
  }

  /**
   * Drops a simple token from before an outage. After a restore, etcd does not reject such a token,
   * but blocks each call until its Raft log has reached the token's index.
   */
  onOutage(atMs: number): void {
    if (this.#simpleSinceMs !== undefined && this.#simpleSinceMs < atMs) this.#fetching = undefined
  }

  #fetch(): Promise<string> {
    this.#simpleSinceMs = undefined
    this.#fetchedMs = monotonicMs()
    const fetching = this.#authenticate().then(
      (token) => {
        if (SIMPLE_TOKEN.test(token)) this.#simpleSinceMs = monotonicMs()
        this.#latest = Promise.resolve(token)
        this.#emptyUntilMs = Math.min(this.#emptyUntilMs, this.#fetchedMs)
        return token
      },
      (thrown: unknown) => {
        const error = ClientError.from(thrown)
        if (error.message === errors.AUTH_NOT_ENABLED.message) {
          this.#emptyUntilMs = Number.POSITIVE_INFINITY
          return ''
        }
        if (this.#fetching === fetching) this.#fetching = undefined
        const { status, message, isUnsent, endpoints } = error
        throw new ClientError({ status, message, isUnsent, endpoints, isLogin: true }, thrown)
      },
    )
    return fetching
  }
}
