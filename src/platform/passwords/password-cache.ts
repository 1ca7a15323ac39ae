import { createHmac, randomBytes } from 'node:crypto'

/** How long an unused entry stays valid, ms: the lifetime of etcd's simple tokens. */
export const PASSWORD_CACHE_TTL_MS = 300_000
/** Cache capacity. The least recently used entry is evicted. */
export const PASSWORD_CACHE_ENTRIES_MAX = 1000

/**
 * Caches recently verified passwords, to avoid one bcrypt per request. All clients log in again
 * when a member restarts, and the v2 API sends a password with every request. Only HMAC digests are
 * stored, under a key that never leaves this process.
 */
export class PasswordCache {
  readonly #key = randomBytes(32)
  readonly #nowMs: () => number
  /** Last use of each digest, least recent first. */
  readonly #usedMs = new Map<string, number>()

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs
  }

  /** The cache key of a password and its stored hash. Changing a password changes the hash. */
  digestOf(hash: string, password: string): string {
    return createHmac('sha256', this.#key).update(`${hash} ${password}`).digest('base64')
  }

  /** Whether the password was verified recently. A hit counts as a use. */
  has(digest: string): boolean {
    const usedMs = this.#usedMs.get(digest)
    if (usedMs === undefined) return false
    this.#usedMs.delete(digest)
    if (this.#nowMs() - usedMs > PASSWORD_CACHE_TTL_MS) return false
    this.#usedMs.set(digest, this.#nowMs())
    return true
  }

  add(digest: string): void {
    this.#usedMs.set(digest, this.#nowMs())
    const [oldest] = this.#usedMs.keys()
    if (oldest !== undefined && this.#usedMs.size > PASSWORD_CACHE_ENTRIES_MAX)
      this.#usedMs.delete(oldest)
  }
}
