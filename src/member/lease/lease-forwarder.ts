import type { ErrorCode } from '../../base/errors.js'
import { type LeaseId, type MemberId, NO_MEMBER } from '../../base/ids.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import { requestTimeoutMs } from '../member-settings.js'
import type { KeepAliveResult, TimeToLiveResult } from '../ports.js'
import type { Leadership } from '../raft/leadership.js'
import { RequestGroups } from './request-groups.js'

/** Leases per batch. The encoded batch must fit the peer port's body limit of 64 KiB. */
export const BATCH_LEASES_MAX = 1000
/**
 * Calls in flight to the leader, each of which occupies a connection. Further requests queue.
 * Renewals and TTL requests each have their own batch calls.
 */
export const BATCH_CALLS_MAX = 8
export const SINGLE_CALLS_MAX = 128
/**
 * The number of pending requests that need no memory reservation, which keeps leases alive while
 * other clients have exhausted the budget. Further requests have their own reservations, because
 * they outlive their cancelled calls.
 */
export const UNRESERVED_REQUESTS = 1000
const REQUEST_BYTES = 1024

type Failure = { readonly kind: 'failed'; readonly code: ErrorCode }
type Outcome = KeepAliveResult | TimeToLiveResult | Failure
type KeepAliveDone = (outcome: KeepAliveResult | Failure) => void
type TimeToLiveDone = (outcome: TimeToLiveResult | Failure) => void

interface LeaseRequest {
  readonly kind: 'renew' | 'ttl'
  readonly id: LeaseId
  /** Equal for requests that can share a call. */
  readonly key: string
  readonly deadlineMs: number
  /** Undefined if the request has no reservation. */
  readonly budget: MemberOptions['memoryBudget']
  readonly done: (outcome: Outcome) => void
}

/** The batches of one kind of request. */
class Batches {
  readonly queue = new RequestGroups<LeaseRequest>()
  calls = 0
  /** False once the leader has rejected a batch, as etcd does. */
  isSupported = true
}

/** The queues and the calls in flight for one leader. */
class Route {
  readonly leaderId: MemberId
  readonly batches = { renew: new Batches(), ttl: new Batches() }
  readonly single = new RequestGroups<LeaseRequest>()
  /** Requests whose call has failed. They are queued again at the next tick. */
  readonly retries: LeaseRequest[] = []
  singleCalls = 0

  constructor(leaderId: MemberId) {
    this.leaderId = leaderId
  }

  add(request: LeaseRequest): void {
    const batches = this.batches[request.kind]
    const queue = batches.isSupported ? batches.queue : this.single
    queue.add(request)
  }
}

export interface LeaseForwarderOptions
  extends Pick<MemberOptions, 'clock' | 'leaderCalls' | 'memoryBudget' | 'scheduler' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly leadership: Pick<Leadership, 'isLeader' | 'leaderId'>
  /**
   * `renewLocally` and `timeToLiveLocally` serve the pending requests if this member wins the
   * election.
   */
  readonly renewLocally: (id: LeaseId, done: KeepAliveDone) => void
  readonly timeToLiveLocally: (id: LeaseId, done: TimeToLiveDone) => void
}

/**
 * Forwards lease requests to the leader, the only member that tracks when leases expire. They are
 * idempotent, so each is retried, across elections too, until the request timeout.
 *
 * Equal requests share a call only while they are queued. A call that is already in flight may have
 * renewed the lease before the later client asked, which would overstate the lease's lifetime.
 */
export class LeaseForwarder {
  readonly #options: LeaseForwarderOptions
  /** Oldest first. */
  readonly #pending = new Set<LeaseRequest>()
  #route = new Route(NO_MEMBER)
  #isScheduled = false
  #isStopped = false

  constructor(options: LeaseForwarderOptions) {
    this.#options = options
  }

  keepAlive(id: LeaseId, done: KeepAliveDone): void {
    this.#add('renew', id, done as LeaseRequest['done'])
  }

  timeToLive(id: LeaseId, done: TimeToLiveDone): void {
    this.#add('ttl', id, done as LeaseRequest['done'])
  }

  /** Fails the requests that have timed out, and retries the others where necessary. */
  tick(nowMs: number): void {
    const { leadership } = this.#options
    const code = leadership.leaderId === NO_MEMBER ? 'NO_LEADER' : 'TIMEOUT'
    for (const request of this.#pending) {
      if (request.deadlineMs > nowMs) break
      if (this.#remove(request)) request.done({ kind: 'failed', code })
    }
    if (leadership.isLeader) this.#serveLocally()
    for (const request of this.#route.retries.splice(0)) {
      if (this.#pending.has(request)) this.#route.add(request)
    }
    this.#dispatch()
  }

  /** Fails all pending and future requests. */
  stop(): void {
    this.#isStopped = true
    this.failPending()
  }

  /** Fails the pending requests with STOPPED. */
  failPending(): void {
    for (const request of this.#pending) {
      if (this.#remove(request)) request.done({ kind: 'failed', code: 'STOPPED' })
    }
  }

  #add(kind: LeaseRequest['kind'], id: LeaseId, done: LeaseRequest['done']): void {
    const { clock, memoryBudget, settings } = this.#options
    const budget = this.#pending.size < UNRESERVED_REQUESTS ? undefined : memoryBudget
    if (this.#isStopped || budget?.tryReserve('requests', REQUEST_BYTES) === false) {
      done({ kind: 'failed', code: this.#isStopped ? 'STOPPED' : 'TOO_MANY_REQUESTS' })
      return
    }
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs(settings)
    const request = { kind, id, key: `${kind} ${id}`, deadlineMs, budget, done }
    this.#pending.add(request)
    this.#route.add(request)
    this.#schedule()
  }

  /** Returns false if the request already has its result. */
  #remove(request: LeaseRequest): boolean {
    if (!this.#pending.delete(request)) return false
    request.budget?.release('requests', REQUEST_BYTES)
    this.#route.batches[request.kind].queue.delete(request)
    this.#route.single.delete(request)
    return true
  }

  #serveLocally(): void {
    const { renewLocally, timeToLiveLocally } = this.#options
    for (const request of [...this.#pending]) {
      if (!this.#remove(request)) continue
      const { kind, id, done } = request
      if (kind === 'renew') renewLocally(id, done)
      else timeToLiveLocally(id, done)
    }
  }

  /** The requests of one event-loop iteration leave together. */
  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#options.scheduler.soon(() => {
      this.#isScheduled = false
      this.#dispatch()
    })
  }

  #dispatch(): void {
    const { current, leadership } = this.#options
    if (this.#route.leaderId !== leadership.leaderId) {
      // The former leader may never respond, so its calls are abandoned.
      this.#route = new Route(leadership.leaderId)
      for (const request of this.#pending) this.#route.add(request)
    }
    if (this.#pending.size === 0 || leadership.isLeader) return
    const route = this.#route
    const urls = current.state.membership.member(route.leaderId)?.peerUrls
    if (urls === undefined) return
    this.#sendBatches(route, urls, 'renew')
    this.#sendBatches(route, urls, 'ttl')
    this.#sendSingles(route, urls)
  }

  #sendBatches(route: Route, urls: readonly string[], kind: LeaseRequest['kind']): void {
    const { leaderCalls } = this.#options
    const batches = route.batches[kind]
    while (!batches.queue.isEmpty && batches.calls < BATCH_CALLS_MAX) {
      const groups = batches.queue.take(BATCH_LEASES_MAX)
      const ids = groups.map(([{ id }]) => id)
      const done = (outcomes: readonly (Outcome | undefined)[] | 'unsupported'): void => {
        batches.calls--
        if (outcomes === 'unsupported') batches.isSupported = false
        for (const [at, group] of groups.entries())
          this.#onOutcome(route, group, outcomes === 'unsupported' ? undefined : outcomes[at])
      }
      batches.calls++
      if (kind === 'renew') leaderCalls.keepAliveBatch(urls, ids, done)
      else leaderCalls.timeToLiveBatch(urls, ids, done)
    }
  }

  #sendSingles(route: Route, urls: readonly string[]): void {
    const { leaderCalls } = this.#options
    for (const group of route.single.take(SINGLE_CALLS_MAX - route.singleCalls)) {
      const [{ kind, id }] = group
      const done = (outcome: Outcome): void => {
        route.singleCalls--
        this.#onOutcome(route, group, outcome)
      }
      route.singleCalls++
      if (kind === 'renew') leaderCalls.keepAlive(urls, id, done)
      else leaderCalls.timeToLive(urls, id, done)
    }
  }

  /** A request that its batch left without an outcome gets a call of its own. */
  #onOutcome(route: Route, group: readonly LeaseRequest[], outcome: Outcome | undefined): void {
    if (route !== this.#route) return
    for (const request of group) {
      if (!this.#pending.has(request)) continue
      if (outcome === undefined) route.single.add(request)
      else if (outcome.kind === 'failed' && outcome.code !== 'LEASE_NOT_FOUND')
        route.retries.push(request)
      else {
        this.#remove(request)
        request.done(outcome)
      }
    }
    if (this.#pending.size > 0) this.#schedule()
  }
}
