import type { ErrorCode } from '../../../base/errors.js'
import { type LeaseId, leaseId } from '../../../base/ids.js'
import { FifoQueue } from '../../../base/scheduling/fifo-queue.js'
import { ALLOWANCE_MS } from '../../../base/scheduling/iteration-budget.js'
import { outOfMemory } from '../../../net/grpc/call-failures.js'
import { MemoryCall } from '../../../net/grpc/memory-call.js'
import type { RequestListener, RpcFailure, StreamCall } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import type { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../../wire/rpc.js'
import { checkPermission } from '../auth/permission-checks.js'
import { failureOf, type ServiceContext } from '../method.js'

/** Keeps one stream from filling a follower's queue of renewals ahead of all other streams. */
export const RENEWALS_IN_FLIGHT_MAX = 128
/** Renewals that one stream may have pending without a reservation, and the size of each more. */
const UNCOUNTED_RENEWALS = 4
const RENEWAL_BYTES = 1024

type KeepAliveCall = StreamCall<Encodable<typeof LeaseKeepAliveResponse>>

interface Renewal {
  readonly ID: LeaseId
  /** Undefined if the renewal has no reservation. */
  readonly budget: ServiceContext['memoryBudget'] | undefined
}

/**
 * Serves one keep-alive stream. A client that reconnects renews all its leases at once, so renewals
 * beyond a limit are queued. After a half-close, the stream ends once all renewals have a response.
 */
export class KeepAliveStream implements RequestListener<LeaseKeepAliveRequest> {
  readonly #context: ServiceContext
  readonly #call: KeepAliveCall
  readonly #queued = new FifoQueue<Renewal>(() => RENEWAL_BYTES)
  #inFlight = 0
  /** The time that permission checks have taken since the stream last yielded. */
  #checksMs = 0
  #isDispatching = false
  #isHalfClosed = false
  #isFinished = false

  constructor(context: ServiceContext, call: KeepAliveCall) {
    this.#context = context
    this.#call = call
  }

  onRequest(request: LeaseKeepAliveRequest): void {
    if (this.#isFinished) return
    const pending = this.#inFlight + this.#queued.count
    const budget = pending < UNCOUNTED_RENEWALS ? undefined : this.#context.memoryBudget
    if (budget?.tryReserve('requests', RENEWAL_BYTES) === false) this.#fail(outOfMemory('requests'))
    else this.#queued.add({ ID: leaseId(request.ID), budget })
    this.#dispatch()
  }

  onRequestsEnd(): void {
    this.#isHalfClosed = true
    this.#dispatch()
  }

  /** Starts queued renewals up to the limit, or drops them if the stream has ended. */
  #dispatch(): void {
    // A leader completes renewals synchronously, which would recurse once per queued renewal.
    if (this.#isDispatching) return
    this.#isDispatching = true
    for (;;) {
      const isOpen = !this.#isFinished && !this.#call.isCancelled
      const mustWait =
        this.#inFlight >= RENEWALS_IN_FLIGHT_MAX || this.#checksMs > ALLOWANCE_MS.keepAliveChecks
      if (isOpen && mustWait) break
      const renewal = this.#queued.shift()
      if (renewal === undefined) break
      if (isOpen) this.#renew(renewal)
      else release(renewal)
    }
    this.#isDispatching = false
    if (this.#isHalfClosed && this.#inFlight + this.#queued.count === 0 && !this.#isFinished) {
      this.#isFinished = true
      this.#call.end()
    }
  }

  #renew(renewal: Renewal): void {
    const { member } = this.#context
    const { ID } = renewal
    // Checked here, because the permission may have been revoked while the renewal was queued.
    const refusal = member.auth.isEnabled ? this.#checkPermission(ID) : undefined
    if (refusal !== undefined) {
      release(renewal)
      this.#fail(failureOf(refusal))
      return
    }
    const header = member.header(member.currentRevision)
    this.#inFlight++
    member.renewLease(ID, (outcome) => {
      this.#inFlight--
      release(renewal)
      if (outcome.kind !== 'failed' && this.#maybeTurnAway(ID)) this.#fail(failureOf('DISK_FULL'))
      else if (outcome.kind !== 'failed') this.#call.send({ header, ID, TTL: outcome.ttlSeconds })
      // A missing lease is not an error here: its TTL is 0.
      else if (outcome.code === 'LEASE_NOT_FOUND') this.#call.send({ header, ID, TTL: 0 })
      else this.#fail(failureOf(outcome.code))
      this.#dispatch()
    })
  }

  #checkPermission(ID: LeaseId): ErrorCode | undefined {
    const { member } = this.#context
    const startedMs = member.nowMs()
    const requested = { operation: 'leaseKeepAlive', request: { ID } } as const
    const refusal = checkPermission(this.#context, this.#call, requested)
    this.#checksMs += member.nowMs() - startedMs
    if (this.#checksMs > ALLOWANCE_MS.keepAliveChecks) setImmediate(this.#resume)
    return refusal
  }

  readonly #resume = (): void => {
    this.#checksMs = 0
    this.#dispatch()
  }

  /**
   * Whether to fail this JSON keep-alive because the follower's disk is full. That happens only
   * after all leases of the call have been renewed.
   */
  #maybeTurnAway(lease: LeaseId): boolean {
    const isLast = this.#isHalfClosed && this.#inFlight + this.#queued.count === 0
    if (!isLast || !(this.#call instanceof MemoryCall)) return false
    return this.#context.fullDiskGate?.maybeRejectRenewal(lease) === true
  }

  #fail(failure: RpcFailure): void {
    if (this.#isFinished) return
    this.#isFinished = true
    this.#call.fail(failure)
  }
}

function release({ budget }: Renewal): void {
  budget?.release('requests', RENEWAL_BYTES)
}
