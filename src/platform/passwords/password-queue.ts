import { isCallerGone } from '../../base/caller-gone.js'
import { DeficitRoundRobin } from '../../base/scheduling/deficit-round-robin.js'
import { FifoQueue } from '../../base/scheduling/fifo-queue.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { PasswordCaller, PasswordFailure } from '../../ports/passwords.js'

/**
 * Reserved per waiting request, bytes. This is several times what its call holds as `requests`, so
 * waiting logins reach their limit long before other requests do.
 */
export const PASSWORD_WAITER_BYTES = 8192
/** Minimum interval between two searches of the whole queue for callers that have left, ms. */
const SWEEP_INTERVAL_MS = 1000

/** A job for a worker, which responds with the hash or with whether the password matches. */
export type PasswordJob =
  | { readonly kind: 'hash'; readonly password: string; readonly cost: number }
  | { readonly kind: 'check'; readonly password: string; readonly hash: string }

export type JobResult = { readonly kind: 'result'; readonly value: unknown } | PasswordFailure

/** A job with the requests that wait for its result. */
export interface SharedJob {
  readonly job: PasswordJob
  /** Identifies a check. Hashes are never shared. */
  readonly digest: string | undefined
  readonly waiters: Set<Waiter>
  isStarted: boolean
}

interface Waiter {
  readonly shared: SharedJob
  readonly caller: PasswordCaller | undefined
  readonly connection: string
  readonly bytes: number
  readonly done: (result: JobResult) => void
}

const one = (): number => 1

/**
 * The requests that wait for a bcrypt thread, within the memory budget. Hosts are served
 * round-robin, and so are the connections of each host. Identical checks share one job, which
 * starts when the first of them is due.
 */
export class PasswordQueue {
  readonly #budget: MemoryBudget
  readonly #nowMs: () => number
  readonly #waiting = new DeficitRoundRobin<Waiter, string>({
    quantumBytes: 1,
    bytesOf: one,
    keyOf: ({ connection }) => connection.replace(/:\d+$/, ''),
    createQueue: () =>
      new DeficitRoundRobin<Waiter, string>({
        quantumBytes: 1,
        bytesOf: one,
        keyOf: ({ connection }) => connection,
        createQueue: () => new FifoQueue<Waiter>(one),
      }),
  })
  readonly #checks = new Map<string, SharedJob>()
  readonly #countsByConnection = new Map<string, number>()
  #sweptMs = Number.NEGATIVE_INFINITY

  constructor(budget: MemoryBudget, nowMs: () => number = () => performance.now()) {
    this.#budget = budget
    this.#nowMs = nowMs
  }

  /** `done` is called once and never synchronously: with `busy` if the budget is exhausted. */
  add(
    { job, digest }: Pick<SharedJob, 'job' | 'digest'>,
    caller: PasswordCaller | undefined,
    done: (result: JobResult) => void,
  ): void {
    this.#maybeSweep()
    const connection = caller?.remoteAddress ?? ''
    const count = this.#countsByConnection.get(connection) ?? 0
    const requestBytes = caller?.requestBytes ?? job.password.length
    const bytes = PASSWORD_WAITER_BYTES + requestBytes
    // Always admit one small request per connection, so that a flood cannot lock other clients out.
    if (count === 0 && requestBytes < PASSWORD_WAITER_BYTES) this.#budget.reserve('waiters', bytes)
    else if (!this.#budget.tryReserve('waiters', bytes)) {
      setImmediate(done, { kind: 'busy' })
      return
    }
    const known = digest === undefined ? undefined : this.#checks.get(digest)
    const shared = known ?? { job, digest, waiters: new Set<Waiter>(), isStarted: false }
    if (digest !== undefined) this.#checks.set(digest, shared)
    const waiter = { shared, caller, connection, bytes, done }
    shared.waiters.add(waiter)
    this.#countsByConnection.set(connection, count + 1)
    if (!shared.isStarted) this.#waiting.add(waiter)
  }

  /** The next job that a caller still waits for. Pass it to `finish` when it has run. */
  take(): SharedJob | undefined {
    this.#maybeSweep()
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
      if (!this.#staysQueued(next)) continue
      next.shared.isStarted = true
      return next.shared
    }
    return undefined
  }

  /** Passes the result to all requests that wait for it. */
  finish(shared: SharedJob, result: JobResult): void {
    const waiters = [...shared.waiters]
    for (const waiter of waiters) this.#remove(waiter)
    for (const { done } of waiters) done(result)
  }

  /**
   * Whether the request stays in the queue. It fails if its caller has left, and needs no position
   * in the queue once its job has started.
   */
  #staysQueued(waiter: Waiter): boolean {
    if (waiter.shared.isStarted) return false
    if (!isCallerGone(waiter.caller)) return true
    this.#remove(waiter)
    setImmediate(waiter.done, { kind: 'cancelled' })
    return false
  }

  #maybeSweep(): void {
    const nowMs = this.#nowMs()
    if (nowMs - this.#sweptMs < SWEEP_INTERVAL_MS) return
    this.#sweptMs = nowMs
    this.#waiting.retain((waiter) => this.#staysQueued(waiter))
  }

  #remove(waiter: Waiter): void {
    const { shared, connection, bytes } = waiter
    shared.waiters.delete(waiter)
    if (shared.waiters.size === 0 && shared.digest !== undefined) this.#checks.delete(shared.digest)
    this.#budget.release('waiters', bytes)
    const count = (this.#countsByConnection.get(connection) ?? 0) - 1
    if (count > 0) this.#countsByConnection.set(connection, count)
    else this.#countsByConnection.delete(connection)
  }
}
