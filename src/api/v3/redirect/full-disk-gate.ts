import type { ErrorCode } from '../../../base/errors.js'
import type { LeaseId } from '../../../base/ids.js'
import type { StreamCall } from '../../../ports/rpc.js'
import { failureOf } from '../failures.js'

/**
 * The length of a round, in election timeouts. Watches are ended only once per round, because some
 * clients reopen them without a backoff.
 */
const ROUND_TIMEOUTS = 0.5
/** The most leases whose clients get an error. Renewals of further leases succeed. */
const LEASES_MAX = 10_000
/** The memory of all reads that wait for the next round. Further reads are rejected at once. */
const READS_BYTES_MAX = 4 * 1024 ** 2
/** Approximate heap size of a waiting read without its request. */
const READ_OVERHEAD_BYTES = 1024

/**
 * Turns away the clients that redirection does not reach, from a follower whose disk stays full.
 * They would otherwise keep stale data, whereas etcd exits and all its clients move.
 */
export class FullDiskGate {
  readonly #health: { readonly shouldReject: boolean }
  readonly #roundTicks: number
  readonly #watches = new Set<() => void>()
  readonly #rejected = new Set<Pick<StreamCall<unknown>, 'fail'>>()
  readonly #rejectedLeases = new Set<LeaseId>()
  readonly #reads: ((failure: ErrorCode) => void)[] = []
  #readsBytes = 0
  #ticks = 0

  constructor(health: { readonly shouldReject: boolean }, electionTicks: number) {
    this.#health = health
    this.#roundTicks = Math.ceil(ROUND_TIMEOUTS * electionTicks)
  }

  /**
   * If the gate is closed, fails a linearizable read in the next round, and returns true. Without
   * that delay, a client would use up its retries in seconds.
   */
  maybeRejectRead(done: (failure: ErrorCode) => void, retainedBytes: number): boolean {
    if (!this.#health.shouldReject) return false
    const bytes = this.#readsBytes + retainedBytes + READ_OVERHEAD_BYTES
    if (bytes > READS_BYTES_MAX) done('DISK_FULL')
    else {
      this.#readsBytes = bytes
      this.#reads.push(done)
    }
    return true
  }

  /** If the gate is closed, fails a new watch stream in the next round, and returns true. */
  maybeReject(call: Pick<StreamCall<unknown>, 'fail' | 'onCancel'>): boolean {
    if (!this.#health.shouldReject) return false
    this.#rejected.add(call)
    call.onCancel(() => this.#rejected.delete(call))
    return true
  }

  /**
   * Whether the client of this lease must get an error, which is the only thing that makes an idle
   * Patroni try another member. True only once per lease: a client that returns has no other
   * member, and must keep its lease.
   */
  maybeRejectRenewal(lease: LeaseId): boolean {
    const leases = this.#rejectedLeases
    if (!this.#health.shouldReject || leases.has(lease) || leases.size >= LEASES_MAX) return false
    leases.add(lease)
    return true
  }

  /** Calls `end` in each round while the gate is closed. Returns a function that removes it. */
  addWatch(end: () => void): () => void {
    this.#watches.add(end)
    return () => this.#watches.delete(end)
  }

  /** Called each `tickMs`. */
  tick(): void {
    if (++this.#ticks % this.#roundTicks !== 0) return
    for (const call of this.#rejected) call.fail(failureOf('DISK_FULL'))
    this.#rejected.clear()
    this.#readsBytes = 0
    for (const done of this.#reads.splice(0)) done('DISK_FULL')
    if (this.#health.shouldReject) for (const end of this.#watches) end()
    else this.#rejectedLeases.clear()
  }
}
