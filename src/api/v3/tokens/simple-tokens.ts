import type { Clock, Entropy } from '../../../ports/clock.js'
import type { Caller } from '../access.js'
import type { IssuedToken, TokenCheck, TokenProvider } from './token-provider.js'

const LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ'
const RANDOM_LENGTH = 16
/** Beyond this, the least recently used token is evicted; its client logs in again. */
const SIMPLE_TOKENS_MAX = 100_000

const INVALID: TokenCheck = { kind: 'invalid' }

interface Session {
  readonly user: string
  expiresAtMs: number
}

interface SimpleTokensOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly entropy: Entropy
  /** How long a token stays valid without being used, ms. */
  readonly ttlMs: number
  /** The applied index: this member knows all tokens issued up to it. */
  readonly appliedIndex: () => number
}

/**
 * Random tokens that are replicated through the Raft log: sixteen letters, a dot and a log index.
 * They exist only in memory, and each member tracks their expiry independently.
 */
export class SimpleTokens implements TokenProvider {
  readonly #options: SimpleTokensOptions
  /** By token, least recently used first. */
  readonly #sessions = new Map<string, Session>()

  constructor(options: SimpleTokensOptions) {
    this.#options = options
  }

  /** Number of stored tokens, including expired ones that were not yet removed. */
  get count(): number {
    return this.#sessions.size
  }

  newSimpleToken(): string {
    const { entropy } = this.#options
    let random = ''
    while (random.length < RANDOM_LENGTH) random += LETTERS[entropy.below(LETTERS.length)]
    return random
  }

  issue(_caller: Caller, simpleToken: string): IssuedToken {
    return { kind: 'token', token: simpleToken }
  }

  read(token: string, authRevision: number): TokenCheck {
    const session = this.#sessions.get(token)
    if (session === undefined) return this.#unknown(token)
    const nowMs = this.#options.clock.monotonicMs()
    this.#sessions.delete(token)
    if (session.expiresAtMs <= nowMs) return INVALID
    session.expiresAtMs = nowMs + this.#options.ttlMs
    this.#sessions.set(token, session)
    return { kind: 'caller', caller: { username: session.user, authRevision } }
  }

  /**
   * The token may come from a member that is ahead of this one. As in etcd 3.5, its index is that
   * of the entry before the one that issued it.
   */
  #unknown(token: string): TokenCheck {
    const index = /^[^.]*\.(\d{1,15})$/.exec(token)?.[1]
    if (index === undefined || Number(index) < this.#options.appliedIndex()) return INVALID
    return { kind: 'ahead', index: Number(index) }
  }

  authenticated(user: string, simpleToken: string): void {
    const nowMs = this.#options.clock.monotonicMs()
    for (const [token, { expiresAtMs }] of this.#sessions) {
      if (expiresAtMs > nowMs && this.#sessions.size < SIMPLE_TOKENS_MAX) break
      this.#sessions.delete(token)
    }
    this.#sessions.set(simpleToken, { user, expiresAtMs: nowMs + this.#options.ttlMs })
  }

  userChanged(user: string): void {
    for (const [token, session] of this.#sessions)
      if (session.user === user) this.#sessions.delete(token)
  }

  disabled(): void {
    this.#sessions.clear()
  }
}
