import { createHash } from 'node:crypto'

/** Failures without backoff: people mistype, and clients start at the same time. */
const FREE_FAILURES = 5
/** Longest backoff between two attempts, ms. */
const DELAY_MS_MAX = 5000
/** An attempt that would wait longer is rejected at once, ms. */
const WAIT_MS_MAX = 30_000
/** A record expires this long after its last wrong password, ms. */
const EXPIRY_MS = 600_000
/** Tracked pairs of user and address. Beyond this, the oldest are evicted. */
export const TRACKED_MAX = 10_000
/** User names are truncated to this length, because a client can send any length. */
const NAME_LENGTH_MAX = 128

/** Wrong passwords remembered per user and address. Beyond this, the oldest is evicted. */
const WRONG_MAX = 8

/** Passwords per user and address that wait for their check. Beyond this, the oldest is evicted. */
const WAITING_MAX = 64

/** A submitted password, and the hash that it is checked against ('' for an unknown user). */
export interface Attempt {
  readonly password: string
  readonly passwordHash: string
}

interface FailureRecord {
  /** Digests of recent wrong passwords. */
  readonly wrong: string[]
  /** When each waiting password may be checked, by its digest. */
  readonly slots: Map<string, number>
  failures: number
  lastMs: number
  /** Earliest time of the next password check. */
  nextMs: number
}

/**
 * Throttles password guessing. After a few failures, a user's attempts from one address are checked
 * one at a time, with exponential backoff.
 */
export class LoginThrottle {
  readonly #firstMs: number
  readonly #nowMs: () => number
  readonly #onFailed: ((user: string, address: string) => void) | undefined
  /** By address and user, in the order of their last failure. */
  readonly #records = new Map<string, FailureRecord>()

  /**
   * `firstMs` is the initial backoff; 0 disables it. `onFailed` is called for each wrong password.
   */
  constructor(
    firstMs: number,
    nowMs: () => number,
    onFailed?: (user: string, address: string) => void,
  ) {
    this.#firstMs = firstMs
    this.#nowMs = nowMs
    this.#onFailed = onFailed
  }

  get trackedCount(): number {
    return this.#records.size
  }

  /** Attempts by outcome. Delayed attempts are also counted under their outcome. */
  readonly counts = { success: 0, failure: 0, refused: 0, delayed: 0 }

  /**
   * Whether this exact password already failed. Rejecting it again at once is cheap and does not
   * help guessing, and a program with an old password then does not lock out others of its user.
   */
  isKnownWrong(user: string, address: string, attempt: Attempt): boolean {
    const record = this.#records.get(keyOf(user, address))
    if (record === undefined || this.#nowMs() - record.lastMs > EXPIRY_MS) return false
    if (!record.wrong.includes(digestOf(attempt))) return false
    this.counts.failure++
    return true
  }

  /** Whether attempts are subject to the backoff. */
  isThrottled(user: string, address: string): boolean {
    const record = this.#records.size === 0 ? undefined : this.#records.get(keyOf(user, address))
    if (record === undefined || this.#nowMs() - record.lastMs > EXPIRY_MS) return false
    return record.failures >= FREE_FAILURES
  }

  /**
   * How long an attempt that arrives now must wait, ms; `undefined` if it is rejected. Attempts
   * with one password are one guess and wait together, because each v2 request is a login.
   */
  waitMs(user: string, address: string, attempt: Attempt): number | undefined {
    const record = this.#records.get(keyOf(user, address))
    const nowMs = this.#nowMs()
    if (record === undefined || nowMs - record.lastMs > EXPIRY_MS) return 0
    const doubled = record.failures - FREE_FAILURES
    if (doubled < 0) return 0
    const digest = digestOf(attempt)
    const slotMs = record.slots.get(digest)
    const waitMs = Math.max(0, (slotMs ?? record.nextMs) - nowMs)
    if (waitMs > WAIT_MS_MAX) {
      this.counts.refused++
      return undefined
    }
    if (waitMs > 0) this.counts.delayed++
    if (slotMs !== undefined) return waitMs
    const [oldest = ''] = record.slots.keys()
    if (record.slots.set(digest, nowMs + waitMs).size > WAITING_MAX) record.slots.delete(oldest)
    record.nextMs = nowMs + waitMs + Math.min(DELAY_MS_MAX, this.#firstMs * 2 ** doubled)
    return waitMs
  }

  failed(user: string, address: string, attempt: Attempt): void {
    this.counts.failure++
    this.#onFailed?.(user.slice(0, NAME_LENGTH_MAX), address)
    if (this.#firstMs === 0) return
    const key = keyOf(user, address)
    const nowMs = this.#nowMs()
    const known = this.#records.get(key)
    const isFresh = known !== undefined && nowMs - known.lastMs <= EXPIRY_MS
    const record: FailureRecord = isFresh
      ? known
      : { wrong: [], slots: new Map(), failures: 0, lastMs: 0, nextMs: 0 }
    const digest = digestOf(attempt)
    record.slots.delete(digest)
    // Concurrent logins with one outdated password are one guess.
    if (record.wrong.includes(digest)) return
    if (record.wrong.push(digest) > WRONG_MAX) record.wrong.shift()
    record.failures++
    record.lastMs = nowMs
    if (record.failures === FREE_FAILURES) record.nextMs = nowMs + this.#firstMs
    this.#records.delete(key)
    const [oldest] = this.#records.keys()
    if (oldest !== undefined && this.#records.size >= TRACKED_MAX) this.#records.delete(oldest)
    this.#records.set(key, record)
  }

  succeeded(user: string, address: string): void {
    this.counts.success++
    this.#records.delete(keyOf(user, address))
  }
}

/** Includes the hash, which is salted and changes with the user's password. */
const digestOf = ({ password, passwordHash }: Attempt): string =>
  createHash('sha256').update(`${passwordHash} ${password}`).digest('base64')

/** Omits the port, which changes with each connection. */
const keyOf = (user: string, address: string): string =>
  `${address.replace(/:\d+$/, '')} ${user.slice(0, NAME_LENGTH_MAX)}`
