import type { KeyObject } from 'node:crypto'
import type { Clock } from '../../../ports/clock.js'
import type { Caller } from '../access.js'
import { isJwtSignature, type JwtMethod, signJwt } from './jwt-method.js'
import type { IssuedToken, TokenCheck, TokenProvider } from './token-provider.js'

/** Size of the cache of verified tokens. Verifying costs more than the rest of a call. */
const VERIFIED_TOKENS_MAX = 4096
/** A longer token is rejected without parsing, bytes. */
const TOKEN_LENGTH_MAX = 16_384

const INVALID: TokenCheck = { kind: 'invalid' }

export interface JwtTokensOptions {
  readonly method: JwtMethod
  /** The public key, or the HMAC secret. */
  readonly verifyingKey: KeyObject
  /** `undefined` if this member only verifies tokens. */
  readonly signingKey: KeyObject | undefined
  /** Lifetime from issue, ms. Using a token does not extend it. */
  readonly ttlMs: number
  readonly clock: Pick<Clock, 'wallMs'>
}

interface VerifiedToken {
  readonly reading: TokenCheck
  /** The validity period, wall-clock ms: `fromMs` inclusive, `untilMs` exclusive. */
  readonly fromMs: number
  readonly untilMs: number
}

const encodePart = (value: object): string =>
  Buffer.from(JSON.stringify(value)).toString('base64url')

/** Decodes a token's header or payload; `undefined` if it is not a JSON object. */
function decodePart(part: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const decoded: unknown = JSON.parse(Buffer.from(part, 'base64url').toString('utf8'))
    return typeof decoded === 'object' && decoded !== null
      ? (decoded as Record<string, unknown>)
      : undefined
  } catch {
    return undefined
  }
}

/** A time claim in ms; `absent` if it is missing or 0, NaN if it is not a number. */
function claimedMs(seconds: unknown, absent: number): number {
  if (seconds === undefined || seconds === 0) return absent
  return typeof seconds === 'number' ? seconds * 1000 : Number.NaN
}

/**
 * Signed tokens that carry the user name and the auth revision at login. They need no replicated
 * state: any change of users or roles makes all of them outdated at once.
 */
export class JwtTokens implements TokenProvider {
  readonly #options: JwtTokensOptions
  /** Verified tokens, oldest first. */
  readonly #verified = new Map<string, VerifiedToken>()

  constructor(options: JwtTokensOptions) {
    this.#options = options
  }

  newSimpleToken(): string {
    return ''
  }

  issue({ username, authRevision }: Caller): IssuedToken {
    const { method, signingKey, ttlMs, clock } = this.#options
    if (signingKey === undefined) {
      const message = 'auth: token signing attempted with verify-only key'
      return { kind: 'refused', failure: { status: 2, message } }
    }
    const exp = Math.floor((clock.wallMs() + ttlMs) / 1000)
    const header = encodePart({ alg: method.name, typ: 'JWT' })
    const signed = `${header}.${encodePart({ exp, revision: authRevision, username })}`
    const signature = signJwt(method, signingKey, signed).toString('base64url')
    return { kind: 'token', token: `${signed}.${signature}` }
  }

  read(token: string): TokenCheck {
    const read = this.#verified.get(token) ?? this.#parse(token)
    if (read === undefined) return INVALID
    const nowMs = this.#options.clock.wallMs()
    return read.fromMs <= nowMs && nowMs < read.untilMs ? read.reading : INVALID
  }

  #parse(token: string): VerifiedToken | undefined {
    if (token.length > TOKEN_LENGTH_MAX || !/^[\w-]+\.[\w-]+\.[\w-]+$/.test(token)) return undefined
    const { method, verifyingKey } = this.#options
    const end = token.lastIndexOf('.')
    const signed = token.slice(0, end)
    const [header = '', payload = ''] = signed.split('.')
    // The token must not choose the algorithm: the key is for one method only.
    if (decodePart(header)?.alg !== method.name) return undefined
    const signature = Buffer.from(token.slice(end + 1), 'base64url')
    if (!isJwtSignature(method, verifyingKey, { signed, signature })) return undefined
    const read = readClaims(decodePart(payload) ?? {})
    if (read !== undefined) this.#cache(token, read)
    return read
  }

  #cache(token: string, read: VerifiedToken): void {
    const [oldest] = this.#verified.keys()
    if (oldest !== undefined && this.#verified.size >= VERIFIED_TOKENS_MAX)
      this.#verified.delete(oldest)
    this.#verified.set(token, read)
  }

  // No per-user state: the auth revision in a token shows whether it is outdated.
  authenticated(): void {}
  userChanged(): void {}
  disabled(): void {}
}

function readClaims(claims: Readonly<Record<string, unknown>>): VerifiedToken | undefined {
  const { username, revision } = claims
  if (typeof username !== 'string' || typeof revision !== 'number' || revision < 0) return undefined
  const fromMs = Math.max(claimedMs(claims.iat, 0), claimedMs(claims.nbf, 0))
  const caller = { username, authRevision: Math.floor(revision) }
  const untilMs = claimedMs(claims.exp, Number.POSITIVE_INFINITY)
  return { reading: { kind: 'caller', caller }, fromMs, untilMs }
}
