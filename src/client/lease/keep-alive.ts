import { type LeaseId, leaseId } from '../../base/ids.js'
import { setTimeout } from '../../platform/timers.js'
import type { LeaseKeepAliveResponse } from '../../wire/rpc.js'
import type { CallOptions } from '../calls.js'
import { ClientError } from '../client-error.js'
import { CANCELLED, onDeadline } from '../deadline.js'
import { Feed } from './feed.js'
import { leaseNowMs } from './lease-clock.js'
import { LeaseLife } from './lease-life.js'
import type { Holder, Renewals } from './renewals.js'

/** The assumed remaining TTL of a lease before its first renewal, as in etcd's client. */
const UNKNOWN_TTL_MS = 5000
/** Bounds of the response timeout of a renewal. */
const RESPONSE_TIMEOUT_MS_MIN = 1000
const RESPONSE_TIMEOUT_MS_MAX = 10_000
const UNREAD_MAX = 16

export interface KeepAliveOptions extends Omit<CallOptions, 'timeoutMs'> {
  /**
   * Tracks until when the lease is certainly valid. Default: 5 seconds, until the first response.
   */
  readonly life?: LeaseLife
}

export interface KeepAliveHost {
  readonly renewals: Renewals
  /** Aborted when the client closes. */
  readonly closing: AbortSignal
}

/**
 * Renews a lease after each third of its TTL, whether or not the responses are read. The loop over
 * the responses exits when the lease is gone, or when its TTL elapses without a renewal.
 */
export class KeepAlive implements AsyncIterable<LeaseKeepAliveResponse>, Holder {
  readonly lease: LeaseId
  readonly #renewals: Renewals
  readonly #life: LeaseLife
  readonly #responses = new Feed<LeaseKeepAliveResponse>(UNREAD_MAX)
  readonly #releases: (() => void)[] = []
  #next: NodeJS.Timeout | undefined
  #responseTimeoutMs: number
  #isFinished = false

  constructor({ renewals, closing }: KeepAliveHost, lease: bigint, options: KeepAliveOptions) {
    this.lease = leaseId(lease)
    this.#renewals = renewals
    this.#life = options.life ?? new LeaseLife(leaseNowMs() + UNKNOWN_TTL_MS)
    this.#responseTimeoutMs = responseTimeoutOf(this.#life.untilMs - leaseNowMs())
    const forEver = { untilMs: Number.POSITIVE_INFINITY }
    const { lost } = this.#life
    this.#releases.push(
      onDeadline({ ...forEver, signal: closing }, () => this.cancel()),
      onDeadline({ ...forEver, signal: options.signal }, () =>
        this.#finish(new ClientError(CANCELLED)),
      ),
      onDeadline({ ...forEver, signal: lost }, () => this.cancel()),
    )
    if (this.#isFinished) this.#release()
    else renewals.renew(this)
  }

  get answerMsMax(): number {
    return this.#responseTimeoutMs
  }

  get expiresAtMs(): number {
    return this.#life.untilMs
  }

  /** Stops the renewals. The lease expires after its TTL. */
  cancel(): void {
    this.#finish()
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<LeaseKeepAliveResponse, void, void> {
    try {
      yield* this.#responses
    } finally {
      this.cancel()
    }
  }

  onRenewed(response: LeaseKeepAliveResponse, sentMs: number): void {
    if (response.TTL > 0) this.#life.prolong(sentMs, response.TTL)
    else this.#life.end()
    // The response may have arrived after the lease was considered lost.
    if (this.#life.lost.aborted || this.#isFinished) return
    const thirdMs = (response.TTL * 1000) / 3
    this.#responseTimeoutMs = responseTimeoutOf(response.TTL * 1000)
    this.#responses.push(response)
    const pauseMs = Math.max(0, sentMs + thirdMs - leaseNowMs())
    this.#next = setTimeout(() => this.#renewals.renew(this), pauseMs)
  }

  onRefused(error: ClientError): void {
    this.#finish(error)
  }

  #finish(error?: ClientError): void {
    if (this.#isFinished) return
    this.#isFinished = true
    clearTimeout(this.#next)
    this.#renewals.leave(this)
    this.#release()
    this.#responses.end(error)
    this.#life.end()
  }

  #release(): void {
    for (const release of this.#releases.splice(0)) release()
  }
}

/** A hung server must not cost the lease, so another one is tried well within the TTL. */
const responseTimeoutOf = (ttlMs: number): number =>
  Math.min(Math.max(ttlMs / 3, RESPONSE_TIMEOUT_MS_MIN), RESPONSE_TIMEOUT_MS_MAX)
