import { errors } from '../../base/errors.js'
import { type LeaseId, leaseId } from '../../base/ids.js'
import type { ClientStream } from '../../net/grpc/client-channel.js'
import { STATUS } from '../../net/grpc/status.js'
import { monotonicMs, setTimeout } from '../../platform/timers.js'
import type { Encodable } from '../../wire/codec.js'
import type { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../wire/rpc.js'
import type { Calls } from '../calls.js'
import { ClientError } from '../client-error.js'
import { CANCELLED, onDeadline } from '../deadline.js'
import { METHODS } from '../methods.js'
import { isTransient } from '../recovery.js'
import type { StreamMetadata } from '../shared-by-metadata.js'
import { leaseNowMs } from './lease-clock.js'

/** Delay before a broken stream is reopened. */
const REOPEN_DELAY_MS = 500
/** The delay if the lease that broke the stream is not renewed again. */
const SHORT_REOPEN_DELAY_MS = 10
/** While a renewal is pending, a backoff is at most this share of its lease's remaining time. */
const BACKOFF_SHARE = 1 / 8
/** The interval at which that limit is applied, and its lower bound. */
const BACKOFF_CHECK_MS = 50

/** Response timeout of a one-time renewal. */
const ONCE_TIMEOUT_MS = 3000

/** The owner of a lease that is being renewed. */
export interface Holder {
  readonly lease: LeaseId
  /** Response timeout of a renewal, in ms. */
  readonly answerMsMax: number
  /** When the lease may expire, on the lease clock; undefined if that is unknown. */
  readonly expiresAtMs?: number
  /** `sentMs` is when the request was sent, on the lease clock. */
  onRenewed(response: LeaseKeepAliveResponse, sentMs: number): void
  /** The renewal failed permanently. */
  onRefused(error: ClientError): void
}

interface PendingRenewal {
  sentMs: number
  readonly holders: Set<Holder>
}

/** The connections of a client. */
interface Network {
  limitBackoff(backoffMsMax: number): void
}

type Stream = ClientStream<Encodable<typeof LeaseKeepAliveRequest>, LeaseKeepAliveResponse>

/**
 * Renews all leases over one stream, because servers limit the streams per connection. Requests
 * that are pending when the stream breaks are resent on the next one.
 */
export class Renewals {
  readonly #calls: Calls
  readonly #metadata: StreamMetadata
  readonly #network: Network | undefined
  readonly #holders = new Set<Holder>()
  /** Requests without a response, oldest first. */
  readonly #pending = new Map<LeaseId, PendingRenewal>()
  #stream: Stream | undefined
  #openedMs = 0
  #lastResponseMs = 0
  #reopening: NodeJS.Timeout | undefined
  #responseTimer: NodeJS.Timeout | undefined
  #backoffTimer: NodeJS.Timeout | undefined

  constructor(calls: Calls, metadata: StreamMetadata, network: Network | undefined) {
    this.#network = network
    this.#calls = calls
    this.#metadata = metadata
  }

  get isIdle(): boolean {
    return this.#holders.size === 0
  }

  /** Renews a holder's lease once. The holder is notified once, unless it leaves first. */
  renew(holder: Holder): void {
    this.#holders.add(holder)
    this.#backoffTimer ??= setTimeout(() => this.#limitBackoff(), BACKOFF_CHECK_MS)
    const known = this.#pending.get(holder.lease)
    if (known !== undefined) {
      known.holders.add(holder)
      return
    }
    this.#pending.set(holder.lease, { sentMs: leaseNowMs(), holders: new Set([holder]) })
    if (this.#reopening !== undefined) return
    if (this.#stream === undefined) this.#open()
    else this.#send(this.#stream, holder.lease)
  }

  /** The stream closes when the last holder leaves. */
  leave(holder: Holder): void {
    this.#holders.delete(holder)
    const pending = this.#pending.get(holder.lease)
    if (pending?.holders.delete(holder) === true && pending.holders.size === 0)
      this.#pending.delete(holder.lease)
    if (this.#holders.size > 0) return
    clearTimeout(this.#reopening)
    this.#reopening = undefined
    clearTimeout(this.#backoffTimer)
    this.#backoffTimer = undefined
    this.#drop()
  }

  /** A lease must not expire between two attempts to reach a server that is back. */
  #limitBackoff(): void {
    this.#backoffTimer = undefined
    if (this.#pending.size === 0) return
    this.#network?.limitBackoff(this.#backoffMsMax)
    this.#backoffTimer = setTimeout(() => this.#limitBackoff(), BACKOFF_CHECK_MS)
  }

  get #backoffMsMax(): number {
    let earliestMs = Number.POSITIVE_INFINITY
    for (const { holders } of this.#pending.values())
      for (const { expiresAtMs = earliestMs } of holders)
        earliestMs = Math.min(earliestMs, expiresAtMs)
    return Math.max(BACKOFF_CHECK_MS, (earliestMs - leaseNowMs()) * BACKOFF_SHARE)
  }

  #open(): void {
    this.#reopening = undefined
    // A member without a leader cannot renew leases, and must report that immediately.
    const stream: Stream = this.#calls.stream(METHODS.leaseKeepAlive, {
      ...this.#metadata,
      requireLeader: true,
    })
    this.#stream = stream
    this.#openedMs = monotonicMs()
    this.#lastResponseMs = leaseNowMs()
    void this.#read(stream)
    for (const lease of this.#pending.keys()) this.#send(stream, lease)
  }

  #send(stream: Stream, lease: LeaseId): void {
    const pending = this.#pending.get(lease)
    if (pending === undefined) return
    pending.sentMs = leaseNowMs()
    // A send failure also ends the responses, where it is handled.
    stream.send({ ID: lease }).catch(() => undefined)
    if (this.#responseTimer === undefined) this.#checkResponseTimeout()
  }

  async #read(stream: Stream): Promise<void> {
    let error: ClientError | undefined
    try {
      for await (const response of stream.responses) {
        if (stream !== this.#stream) return
        this.#onResponse(response)
      }
    } catch (thrown) {
      error = ClientError.from(thrown)
    }
    if (stream === this.#stream) this.#onBroken(error)
  }

  #onResponse(response: LeaseKeepAliveResponse): void {
    this.#lastResponseMs = leaseNowMs()
    const pending = this.#pending.get(response.ID)
    if (pending === undefined) return
    this.#pending.delete(response.ID)
    for (const holder of pending.holders) holder.onRenewed(response, pending.sentMs)
  }

  #onBroken(error: ClientError | undefined): void {
    this.#drop()
    if (this.#calls.closing.aborted) return
    const delayMs =
      error === undefined || this.#isTransient(error)
        ? Math.min(REOPEN_DELAY_MS, this.#backoffMsMax)
        : SHORT_REOPEN_DELAY_MS
    if (this.#pending.size > 0) this.#reopening = setTimeout(() => this.#open(), delayMs)
  }

  /** Whether a retry may succeed. If not, fails the affected holders. */
  #isTransient(error: ClientError): boolean {
    if (this.#calls.isTokenRejected(error.message, this.#openedMs, this.#metadata)) return true
    if (error.message === errors.NO_LEADER.message && this.#metadata.requireLeader === true) {
      this.#refuse([...this.#holders], error)
      return false
    }
    if (error.status === STATUS.CANCELLED || this.#calls.reopensAfter(error, true)) return true
    // A login times out while the cluster has no leader.
    if (error.isLogin && isTransient(error)) return true
    // Responses arrive in order, so the rejected request is the oldest one.
    const [oldest] = this.#pending.values()
    this.#refuse([...(oldest?.holders ?? [])], error)
    return false
  }

  #refuse(holders: readonly Holder[], error: ClientError): void {
    for (const holder of holders) {
      this.leave(holder)
      holder.onRefused(error)
    }
  }

  /** Replaces a stream whose server does not respond in time. */
  #checkResponseTimeout(): void {
    const [oldest] = this.#pending.values()
    const [holder] = oldest?.holders ?? []
    this.#responseTimer = undefined
    if (oldest === undefined || holder === undefined || this.#stream === undefined) return
    const untilMs = Math.max(oldest.sentMs, this.#lastResponseMs) + holder.answerMsMax
    const leftMs = untilMs - leaseNowMs()
    if (leftMs > 0) {
      this.#responseTimer = setTimeout(() => this.#checkResponseTimeout(), leftMs)
      return
    }
    this.#drop()
    this.#open()
  }

  #drop(): void {
    clearTimeout(this.#responseTimer)
    this.#responseTimer = undefined
    const stream = this.#stream
    this.#stream = undefined
    stream?.cancel()
  }
}

/** Renews a lease once, without keeping it alive. */
export function renewOnce(
  renewals: Renewals,
  lease: bigint,
  signal: AbortSignal | undefined,
): Promise<LeaseKeepAliveResponse> {
  if (signal?.aborted === true) return Promise.reject(new ClientError(CANCELLED))
  return new Promise((resolve, reject) => {
    const leave = (): void => {
      release()
      renewals.leave(holder)
    }
    const onRefused = (error: ClientError): void => {
      leave()
      reject(error)
    }
    const onRenewed = (response: LeaseKeepAliveResponse): void => {
      leave()
      resolve(response)
    }
    const holder = { lease: leaseId(lease), answerMsMax: ONCE_TIMEOUT_MS, onRefused, onRenewed }
    const deadline = { untilMs: Number.POSITIVE_INFINITY, signal }
    const release = onDeadline(deadline, (why) => onRefused(new ClientError(why)))
    renewals.renew(holder)
  })
}
