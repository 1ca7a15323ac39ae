import { type LeaseId, leaseId } from '../../../base/ids.js'
import { MAY_MOVE_HEADER } from '../../../base/redirect-headers.js'
import { MemoryCall } from '../../../net/grpc/memory-call.js'
import { ServerCall } from '../../../net/grpc/server-call.js'
import type { CallContext, RequestListener, RpcFailure } from '../../../ports/rpc.js'
import type { LeaseKeepAliveRequest } from '../../../wire/rpc.js'

/** Election timeouts for which a stream must be stuck on a redirecting member to be moved. */
const KEEP_ALIVE_TIMEOUTS = 0.5
const WATCH_TIMEOUTS = 1.5
/**
 * The same for a watch stream that was opened while the member was already redirecting. The time is
 * longer, because that stream's client may have no other endpoint.
 */
const RETURNED_WATCH_TIMEOUTS = 10
/** Finished streams are dropped when the list has doubled, and at this interval. */
const SWEEP_TICKS = 50

interface Stream {
  readonly call: ServerCall
  /** Called once per tick while the member redirects. */
  readonly isStuck: (hasLeader: boolean) => boolean
  readonly beforeMove: (() => void) | undefined
  readonly stuckTicksMax: number
  /** Added to `stuckTicksMax` until the member has recovered. */
  extraTicks: number
  stuckTicks: number
}

/** An in-process call, such as one of the JSON gateway, has no other endpoint. */
const isRemote = (call: unknown): call is ServerCall =>
  call instanceof ServerCall && !(call instanceof MemoryCall)

/**
 * Ends the keep-alive and watch streams that an unhealthy member cannot serve. The status is
 * UNAVAILABLE, after which etcd's clients resume on their next endpoint.
 */
export class MovableStreams {
  readonly #electionTicks: number
  readonly #failure: RpcFailure
  readonly #canWait: (lease: LeaseId) => boolean
  #streams: Stream[] = []
  #sweptCount = 0
  #ticks = 0
  #isRedirecting = false
  /** Streams that were ended so far. */
  movedCount = 0

  /** `canWait` tells whether a lease outlives a renewal that waits until it times out. */
  constructor(electionTicks: number, failure: RpcFailure, canWait: (lease: LeaseId) => boolean) {
    this.#electionTicks = electionTicks
    this.#failure = failure
    this.#canWait = canWait
  }

  /**
   * The stream moves only when its renewals get no response and one of their leases cannot wait,
   * because not every client reopens it. A stream for a single renewal always stays.
   * Returns the listener to use.
   */
  addKeepAlive(
    call: CallContext,
    listener: RequestListener<LeaseKeepAliveRequest>,
  ): RequestListener<LeaseKeepAliveRequest> {
    if (!isRemote(call)) return listener
    let requestCount = 0
    let sentCount = 0
    let isHalfClosed = false
    let isUrgent = false
    const isStuck = (): boolean => {
      const hasProgressed = call.sentCount > sentCount
      sentCount = call.sentCount
      return isUrgent && requestCount > Math.max(sentCount, 1) && !hasProgressed && !isHalfClosed
    }
    const stuckTicksMax = KEEP_ALIVE_TIMEOUTS * this.#electionTicks
    this.#add({ call, isStuck, beforeMove: undefined, stuckTicksMax, extraTicks: 0, stuckTicks: 0 })
    return {
      onRequest: (request) => {
        if (requestCount++ === call.sentCount) isUrgent = false
        isUrgent ||= !this.#canWait(leaseId(request.ID))
        listener.onRequest(request)
      },
      onRequestsEnd: () => {
        isHalfClosed = true
        listener.onRequestsEnd()
      },
    }
  }

  /**
   * Registers a watch stream, which is moved only if its client has asked for that. `sendProgress`
   * runs before the move. Otherwise a quiet watch would resume from its last event, which may have
   * been compacted.
   */
  addWatch(call: CallContext, sendProgress: () => void): void {
    const needsLeader = call.metadata('hasleader') === 'true'
    if (!isRemote(call) || (!needsLeader && call.metadata(MAY_MOVE_HEADER) !== 'true')) return
    const extraTimeouts = this.#isRedirecting ? RETURNED_WATCH_TIMEOUTS - WATCH_TIMEOUTS : 0
    this.#add({
      call,
      // Without a leader, LeaderGuard ends the stream with etcd's error.
      isStuck: (hasLeader) => hasLeader || !needsLeader,
      beforeMove: sendProgress,
      stuckTicksMax: WATCH_TIMEOUTS * this.#electionTicks,
      extraTicks: extraTimeouts * this.#electionTicks,
      stuckTicks: 0,
    })
  }

  /** Called each `tickMs`. */
  tick(isRedirecting: boolean, hasLeader: boolean): void {
    if (++this.#ticks % SWEEP_TICKS === 0) this.#sweep()
    if (!isRedirecting && !this.#isRedirecting) return
    this.#isRedirecting = isRedirecting
    for (const stream of this.#streams) {
      if (!isRedirecting) stream.extraTicks = 0
      const isStuck = isRedirecting && !stream.call.isFinished && stream.isStuck(hasLeader)
      stream.stuckTicks = isStuck ? stream.stuckTicks + 1 : 0
      if (stream.stuckTicks < stream.stuckTicksMax + stream.extraTicks) continue
      stream.beforeMove?.()
      stream.call.abort(this.#failure)
      this.movedCount++
    }
  }

  #add(stream: Stream): void {
    this.#streams.push(stream)
    if (this.#streams.length > 2 * this.#sweptCount) this.#sweep()
  }

  #sweep(): void {
    this.#streams = this.#streams.filter(({ call }) => !call.isFinished)
    this.#sweptCount = this.#streams.length
  }
}
