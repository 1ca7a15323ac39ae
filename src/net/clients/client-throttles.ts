import type { ErrorCode } from '../../base/errors.js'
import { FairQueue } from '../../base/scheduling/fair-queue.js'
import { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { ClientThrottle, ThrottleRequest } from '../../wire/overviewpb.js'

export const THROTTLES_MAX = 100
/** What may wait for one throttle. A further call is rejected. */
export const WAITING_CALLS_MAX = 2048
export const WAITING_BYTES_MAX = 16 * 1024 * 1024
/** Calls that may wait for all throttles together. Each tick visits them all. */
const ALL_WAITING_CALLS_MAX = 4 * WAITING_CALLS_MAX
/** The objects that keep a call waiting, bytes. */
const CALL_BYTES = 1024
const TICK_MS = 25

/** A call of a client, or one request of its stream. */
export interface ThrottledCall {
  readonly connection: Readonly<{ host: string; address: string }>
  readonly user: string
  /** The size of the request, which is kept while the call waits. */
  readonly bytes: number
  /** Whether the client no longer waits for the response. */
  readonly isGone: () => boolean
  /** Runs once, possibly at once. A call with a failure must not be executed. */
  readonly done: (failure: ErrorCode | undefined) => void
}

/** A token bucket that holds the calls of one second. */
interface Throttle extends Pick<ClientThrottle, 'user' | 'host' | 'callsPerSecond'> {
  readonly untilMs: number
  tokens: number
  waitingCalls: number
  waitingBytes: number
}

/**
 * The rate limits that an operator has set for users and hosts, and the calls that wait for them.
 * The connections of a client are served round-robin, and the calls of each connection in order.
 */
export class ClientThrottles {
  readonly #nowMs: () => number
  readonly #throttles = new Map<string, Throttle>()
  #waiting = new FairQueue<ThrottledCall>()
  #budget = new MemoryBudget()
  #isStopped = false
  #timer: NodeJS.Timeout | undefined
  #tickedMs = 0

  /** `nowMs` is a monotonic clock. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  get count(): number {
    return this.#throttles.size
  }

  /** Call this before the member serves clients. Waiting calls reserve memory from `budget`. */
  start(budget: MemoryBudget): void {
    this.#budget = budget
    this.#isStopped = false
    this.#tick()
  }

  /** Fails the calls that wait, now and until `start`, so that they do not delay a shutdown. */
  stop(): void {
    this.#isStopped = true
    this.#tick()
  }

  /** Adds or replaces a throttle; a duration of 0 lifts it. False if there are too many. */
  set({ user, host, callsPerSecond, durationMs }: Omit<ThrottleRequest, 'memberId'>): boolean {
    const key = user === '' ? `host ${host}` : `user ${user}`
    if (durationMs > 0 && this.count >= THROTTLES_MAX && !this.#throttles.has(key)) return false
    this.#tick()
    const state = { untilMs: this.#tickedMs + durationMs, waitingCalls: 0, waitingBytes: 0 }
    this.#throttles.set(key, { user, host, callsPerSecond, tokens: 0, ...state })
    this.#tick()
    return true
  }

  list(): ClientThrottle[] {
    return Array.from(this.#throttles.values(), (throttle) => {
      const { user, host, callsPerSecond, waitingCalls, untilMs } = throttle
      const leftMs = Math.max(0, Math.ceil(untilMs - this.#nowMs()))
      return { user, host, callsPerSecond, leftMs, waitingCalls }
    })
  }

  /** The throttle of a client, if any. Of those for its user and its host, the lower one. */
  find(host: string, user: string): Throttle | undefined {
    if (this.#throttles.size === 0) return undefined
    const ofUser = this.#throttles.get(`user ${user}`)
    const ofHost = this.#throttles.get(`host ${host}`)
    return (ofUser?.callsPerSecond ?? Infinity) <= (ofHost?.callsPerSecond ?? Infinity)
      ? ofUser
      : ofHost
  }

  /** Completes `call` once its client's rate allows it, or once it cannot wait any longer. */
  wait(call: ThrottledCall): void {
    const outcome = this.#admit(call)
    if (outcome !== 'waits') call.done(outcome)
  }

  #admit(call: ThrottledCall): ErrorCode | 'waits' | undefined {
    if (call.isGone()) return 'CANCELED'
    const throttle = this.find(call.connection.host, call.user)
    if (throttle === undefined) return undefined
    if (throttle.tokens >= 1) {
      throttle.tokens--
      return undefined
    }
    if (this.#isStopped) return 'STOPPED'
    const isFull =
      throttle.waitingCalls >= WAITING_CALLS_MAX ||
      throttle.waitingBytes >= WAITING_BYTES_MAX ||
      this.#waiting.count >= ALL_WAITING_CALLS_MAX
    if (isFull || !this.#budget.tryReserve('waiters', CALL_BYTES + call.bytes))
      return 'TOO_MANY_REQUESTS'
    throttle.waitingCalls++
    throttle.waitingBytes += call.bytes
    this.#waiting.add(call.connection.address, call)
    return 'waits'
  }

  /** Refills and expires the throttles, and then admits every waiting call again. */
  #tick(): void {
    const nowMs = this.#nowMs()
    const seconds = (nowMs - this.#tickedMs) / 1000
    this.#tickedMs = nowMs
    for (const [key, throttle] of this.#throttles) {
      const { callsPerSecond, tokens, untilMs } = throttle
      throttle.tokens = Math.min(callsPerSecond, tokens + callsPerSecond * seconds)
      throttle.waitingCalls = 0
      throttle.waitingBytes = 0
      if (nowMs >= untilMs) this.#throttles.delete(key)
    }
    if (this.count === 0 || this.#isStopped) {
      clearInterval(this.#timer)
      this.#timer = undefined
    } else this.#timer ??= setInterval(() => this.#tick(), TICK_MS).unref()
    const waiting = this.#waiting
    this.#waiting = new FairQueue()
    // These run last, because a response can start the next request of its connection.
    const completions: (() => void)[] = []
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const { bytes, done } = next
      this.#budget.release('waiters', CALL_BYTES + bytes)
      const outcome = this.#admit(next)
      if (outcome !== 'waits') completions.push(() => done(outcome))
    }
    for (const complete of completions) complete()
  }
}
