/** Connections that all threads together may drain per period. Each costs a TLS handshake. */
export const DRAINS_MAX = 512
export const DRAINS_PERIOD_MS = 2000
/** How long a reconnection is expected, ms. An idle Python client reads its sockets every 5 s. */
export const RECONNECT_MS = 10_000

// The words of the shared memory: two fields, and then a ring of the latest drains.
const IS_ACTIVE = 0
const DRAINED_COUNT = 1
const RING = 2
// The words of one drain. Its host is 0 once a connection has been matched with it.
const HOST = 0
const STREAK = 1
const DRAINED_MS = 2
const DRAIN_WORDS = 3

/** A clock that all threads share, in whole milliseconds. It wraps around like an int32. */
const sharedNowMs = (): number => Number(BigInt.asIntN(32, process.hrtime.bigint() / 1_000_000n))

/**
 * What the gRPC servers of all threads share to drain connections: whether to do so, and which
 * hosts are about to reconnect. A client may reconnect to another thread than the one it left.
 */
export class DrainState {
  readonly memory: SharedArrayBuffer
  readonly #words: Int32Array
  readonly #nowMs: () => number

  /** `memory` is that of the state on another thread. Default: a new state. */
  constructor(
    memory = new SharedArrayBuffer(4 * (RING + DRAINS_MAX * DRAIN_WORDS)),
    nowMs = sharedNowMs,
  ) {
    this.memory = memory
    this.#words = new Int32Array(memory)
    this.#nowMs = nowMs
  }

  /** Whether clients should leave this server. */
  get isActive(): boolean {
    return Atomics.load(this.#words, IS_ACTIVE) === 1
  }

  set isActive(isActive: boolean) {
    Atomics.store(this.#words, IS_ACTIVE, isActive ? 1 : 0)
  }

  /** Connections that were drained so far. */
  get drainedCount(): number {
    return Atomics.load(this.#words, DRAINED_COUNT) >>> 0
  }

  /**
   * Records that a connection from `host` is about to be drained, and how many times in a row
   * that makes for its client. Returns false at the limit of DRAINS_MAX.
   */
  tryAdd(host: string, streak: number): boolean {
    const words = this.#words
    for (;;) {
      const count = this.drainedCount
      const at = RING + (count % DRAINS_MAX) * DRAIN_WORDS
      if (count >= DRAINS_MAX && this.#ageMs(at) < DRAINS_PERIOD_MS) return false
      if (Atomics.compareExchange(words, DRAINED_COUNT, count, count + 1) >>> 0 !== count) continue
      Atomics.store(words, at + STREAK, streak)
      Atomics.store(words, at + DRAINED_MS, this.#nowMs())
      Atomics.store(words, at + HOST, hashOf(host))
      return true
    }
  }

  /**
   * Matches a new connection from `host` with the newest drain of that host, so that those of
   * clients that never return expire. Returns its `streak`, if any. Linear in DRAINS_MAX.
   */
  take(host: string): number | undefined {
    const words = this.#words
    const [hash, count] = [hashOf(host), this.drainedCount]
    for (let step = DRAINS_MAX - 1; step >= 0; step--) {
      const at = RING + ((count + step) % DRAINS_MAX) * DRAIN_WORDS
      if (Atomics.compareExchange(words, at + HOST, hash, 0) !== hash) continue
      if (this.#ageMs(at) < RECONNECT_MS) return Atomics.load(words, at + STREAK)
    }
    return undefined
  }

  #ageMs(at: number): number {
    return (this.#nowMs() - Atomics.load(this.#words, at + DRAINED_MS)) >>> 0
  }
}

/** FNV-1a, never 0. Two hosts with the same hash only swap the times for which they are held. */
function hashOf(host: string): number {
  let hash = 0x811c9dc5 | 0
  for (let at = 0; at < host.length; at++) hash = Math.imul(hash ^ host.charCodeAt(at), 0x01000193)
  return hash || 1
}
