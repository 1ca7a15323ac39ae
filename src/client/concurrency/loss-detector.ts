import { setTimeout } from '../../platform/timers.js'
import type { KeyValue } from '../../wire/mvccpb.js'
import { RangeRequest } from '../../wire/rpc.js'
import { ClientError } from '../client-error.js'
import { deadlineOf, onDeadline } from '../deadline.js'
import { Lease } from '../lease/lease.js'
import { checkOnRead } from '../lease/lease-life.js'
import { METHODS } from '../methods.js'
import { followRange } from '../watch/follow-range.js'
import type { WaiterKey } from './waiter-queue.js'

/** Delay before the key is watched, so that a briefly held lock costs no further request, ms. */
const WATCH_DELAY_MS = 50
/** Interval at which the key is read while its tenant has no watch left, ms. */
const POLL_MS = 1000

const DELETED_TEXT = 'the key was deleted, or its lease has ended'
const REVOKED_TEXT = 'the lease was revoked'
const UNWATCHED_TEXT = 'the key cannot be watched'

interface LossDetectorOptions {
  readonly waiterKey: WaiterKey
  readonly lease: Lease
  /** Timeout of each call. */
  readonly timeoutMs: number
  /** Runs after a loss that the lease has not reported, so the lease may still be renewed. */
  readonly onKeyLost: () => void
}

/** Detects the loss of a lock or a leadership: its lease may have ended, or its key is gone. */
export class LossDetector {
  readonly #options: LossDetectorOptions
  readonly #lost = new AbortController()
  #timer: NodeJS.Timeout
  readonly #detach: (() => void) | undefined
  #watching: AbortController | undefined
  #isStopped = false

  constructor(options: LossDetectorOptions) {
    const { lease } = options
    this.#options = options
    // Reading the lease's signal checks the clock, and ends the lease if it may have expired.
    checkOnRead(this.#lost.signal, () => lease.lost.aborted)
    this.#timer = setTimeout(() => this.#watch(), WATCH_DELAY_MS)
    this.#detach = onDeadline(deadlineOf({ signal: Lease.endOf(lease) }), () => this.#onLeaseEnd())
  }

  /** Aborted when the ownership may have been lost before `stop`. */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  /** Ends the detection. It still reports a lease that has been lost by now. */
  stop(): void {
    if (this.#isStopped) return
    this.#isStopped = true
    clearTimeout(this.#timer)
    this.#detach?.()
    this.#watching?.abort()
    const { lost } = this.#options.lease
    if (lost.aborted) this.#lost.abort(lost.reason)
  }

  #onLeaseEnd(): void {
    this.stop()
    // This has no effect if `stop` has reported an expiry.
    this.#lost.abort(new Error(REVOKED_TEXT))
  }

  #watch(): void {
    const { waiterKey, timeoutMs } = this.#options
    this.#watching = new AbortController()
    followRange({
      client: waiterKey.client,
      bounds: { key: waiterKey.key, rangeEnd: new Uint8Array(0) },
      timeoutMs,
      signal: this.#watching.signal,
      onListed: (kvs) => this.#onRead(kvs),
      onEvents: (events) => {
        if (events.some(({ type }) => type === 'DELETE')) this.#onKeyLost(new Error(DELETED_TEXT))
      },
      onRetry: () => undefined,
    }).catch((cause: Error) => {
      if (ClientError.from(cause).code === 'TENANT_LIMIT') this.#poll()
      else this.#onKeyLost(new Error(`${UNWATCHED_TEXT}: ${cause.message}`, { cause }))
    })
  }

  /** Reads the key once, and tries to watch it later. That attempt reports a lasting failure. */
  #poll(): void {
    if (this.#isStopped) return
    const { waiterKey, timeoutMs } = this.#options
    this.#timer = setTimeout(() => this.#watch(), POLL_MS)
    waiterKey.client
      .call(METHODS.range, RangeRequest.create({ key: waiterKey.key }), { timeoutMs })
      .then(
        ({ kvs }) => this.#onRead(kvs),
        () => undefined,
      )
  }

  #onRead([kv]: readonly KeyValue[]): void {
    if (kv?.createRevision !== this.#options.waiterKey.createdAt)
      this.#onKeyLost(new Error(DELETED_TEXT))
  }

  #onKeyLost(reason: Error): void {
    if (this.#isStopped) return
    this.stop()
    this.#lost.abort(reason)
    this.#options.onKeyLost()
  }
}
