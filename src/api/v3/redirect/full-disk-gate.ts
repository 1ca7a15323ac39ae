import type { ErrorCode } from '../../../base/errors.js'
import type { StreamCall } from '../../../ports/rpc.js'
import { failureOf } from '../failures.js'

/** Streams end at this interval, in election timeouts. Some clients reopen them without a backoff. */
const ROUND_TIMEOUTS = 0.5

/**
 * Turns away the clients that redirection does not reach, from a follower whose disk stays full.
 * They would otherwise keep stale data, whereas etcd exits and all its clients move.
 */
export class FullDiskGate {
  readonly #health: { readonly shouldReject: boolean }
  readonly #roundTicks: number
  readonly #watches = new Set<() => void>()
  readonly #rejected = new Set<Pick<StreamCall<unknown>, 'fail'>>()
  #ticks = 0

  constructor(health: { readonly shouldReject: boolean }, electionTicks: number) {
    this.#health = health
    this.#roundTicks = Math.ceil(ROUND_TIMEOUTS * electionTicks)
  }

  /** The error for a linearizable read, while the gate is closed. */
  get rejection(): ErrorCode | undefined {
    return this.#health.shouldReject ? 'DISK_FULL' : undefined
  }

  /** If the gate is closed, fails a new stream in the next round, and returns true. */
  maybeReject(call: Pick<StreamCall<unknown>, 'fail' | 'onCancel'>): boolean {
    if (!this.#health.shouldReject) return false
    this.#rejected.add(call)
    call.onCancel(() => this.#rejected.delete(call))
    return true
  }

  /** Calls `end` once the gate has closed. Returns a function that cancels this. */
  addWatch(end: () => void): () => void {
    this.#watches.add(end)
    return () => this.#watches.delete(end)
  }

  /** Called each `tickMs`. */
  tick(): void {
    if (++this.#ticks % this.#roundTicks !== 0) return
    for (const call of this.#rejected) call.fail(failureOf('DISK_FULL'))
    this.#rejected.clear()
    if (!this.#health.shouldReject) return
    for (const end of this.#watches) end()
    this.#watches.clear()
  }
}
