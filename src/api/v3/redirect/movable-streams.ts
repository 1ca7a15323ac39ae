import { MAY_MOVE_HEADER } from '../../../base/redirect-headers.js'
import type { ServerCall } from '../../../net/grpc/server-call.js'
import type { RequestListener } from '../../../ports/rpc.js'
import { failureOf } from '../method.js'

/** Election timeouts for which a stream must be stuck on a redirecting member to be moved. */
const KEEP_ALIVE_TIMEOUTS = 0.5
const WATCH_TIMEOUTS = 1.5
/** Finished streams are dropped when the list has doubled, and at this interval. */
const SWEEP_TICKS = 50

interface Stream {
  readonly call: ServerCall
  readonly stuckTicksMax: number
  /** Called once per tick while the member redirects. */
  readonly isStuck: (hasLeader: boolean) => boolean
  stuckTicks: number
}

/**
 * Ends the keep-alive and watch streams that an unhealthy member cannot serve. The status is
 * UNAVAILABLE, after which etcd's clients resume on their next endpoint.
 */
export class MovableStreams {
  readonly #electionTicks: number
  #streams: Stream[] = []
  #sweptCount = 0
  #ticks = 0
  #wasRedirecting = false

  constructor(electionTicks: number) {
    this.#electionTicks = electionTicks
  }

  /** The stream moves only when its renewals get no response. Returns the listener to use. */
  addKeepAlive(call: ServerCall, listener: RequestListener<unknown>): RequestListener<unknown> {
    let requestCount = 0
    let sentCount = 0
    this.#add(call, KEEP_ALIVE_TIMEOUTS, () => {
      const hasProgressed = call.sentCount > sentCount
      sentCount = call.sentCount
      return requestCount > sentCount && !hasProgressed
    })
    return {
      onRequest: (request) => {
        requestCount++
        listener.onRequest(request)
      },
      onRequestsEnd: () => listener.onRequestsEnd(),
    }
  }

  /** The stream moves only if its client has asked for that. */
  addWatch(call: ServerCall): void {
    // Without a leader, LeaderGuard ends the stream with etcd's error.
    if (call.metadata('hasleader') === 'true')
      this.#add(call, WATCH_TIMEOUTS, (hasLeader) => hasLeader)
    else if (call.metadata(MAY_MOVE_HEADER) === 'true') this.#add(call, WATCH_TIMEOUTS, () => true)
  }

  /** Returns the number of streams that it ended. */
  tick(isRedirecting: boolean, hasLeader: boolean): number {
    if (++this.#ticks % SWEEP_TICKS === 0) this.#sweep()
    if (!isRedirecting && !this.#wasRedirecting) return 0
    this.#wasRedirecting = isRedirecting
    let movedCount = 0
    for (const stream of this.#streams) {
      const isStuck = isRedirecting && !stream.call.isFinished && stream.isStuck(hasLeader)
      stream.stuckTicks = isStuck ? stream.stuckTicks + 1 : 0
      if (stream.stuckTicks < stream.stuckTicksMax) continue
      stream.call.abort(failureOf('TIMEOUT'))
      movedCount++
    }
    return movedCount
  }

  #add(call: ServerCall, timeouts: number, isStuck: Stream['isStuck']): void {
    const stuckTicksMax = timeouts * this.#electionTicks
    this.#streams.push({ call, stuckTicksMax, isStuck, stuckTicks: 0 })
    if (this.#streams.length > 2 * this.#sweptCount) this.#sweep()
  }

  #sweep(): void {
    this.#streams = this.#streams.filter(({ call }) => !call.isFinished)
    this.#sweptCount = this.#streams.length
  }
}
