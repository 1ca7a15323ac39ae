import { monotonicMs, sleep } from '../../platform/timers.js'
import { type RequestOptions, requestOptions } from '../arguments/options.js'
import type { CoreClient } from '../client.js'
import { ClientError } from '../client-error.js'
import { DEADLINE_PASSED, deadlineOf, onDeadline } from '../deadline.js'
import { CLIENT_FAILURES } from '../error-codes.js'
import { textOf } from '../keys.js'
import { Lease } from '../lease/lease.js'
import { markAbsolute } from '../namespace.js'
import { isTransient } from '../recovery.js'
import type { Condition } from '../transaction.js'
import { KeyClaim } from './key-claim.js'
import { LossDetector } from './loss-detector.js'
import {
  changeValue,
  joinQueue,
  type WaiterKey,
  type WaitOptions,
  waitUntilFirst,
} from './waiter-queue.js'

/** The default TTL of the lease: the time until the lock of a crashed holder is free. */
const TTL_SECONDS = 15
/** Delay before a retry after a transient error. */
const RETRY_DELAY_MS = 100

const EXPIRED = CLIENT_FAILURES.SESSION_EXPIRED

export interface AcquireOptions {
  /** The TTL of the lease: the time until others can take over after a crash. Default: 15. */
  readonly ttlSeconds?: number
  /** A lease to use. Several locks and elections can share one. Default: a new lease. */
  readonly lease?: Lease
  /** How long to wait, in ms; 0 tries once. Default: forever. */
  readonly timeoutMs?: number
  /** Cancels the wait. It has no effect once the wait is over. */
  readonly signal?: AbortSignal
}

export interface AcquireRequest {
  readonly name: Uint8Array
  /** The value of the key, which other clients can read. */
  readonly value: Uint8Array
  /** Give up instead of waiting if another key is ahead. */
  readonly isNonBlocking?: boolean
  /** Timeout of each call. */
  readonly callTimeoutMs: number
}

/** The ownership of a lock or a leadership: the oldest key of a queue, while its lease is valid. */
export class LockOwnership {
  readonly waiterKey: WaiterKey
  readonly #lease: Lease
  readonly #waiter: Waiter
  readonly #detector: LossDetector
  readonly #callOptions: { readonly timeoutMs: number }

  private constructor(place: WaiterKey, lease: Lease, waiter: Waiter, timeoutMs: number) {
    this.waiterKey = place
    markAbsolute(place.key)
    this.#lease = lease
    this.#waiter = waiter
    this.#callOptions = { timeoutMs }
    // A holder need not release what it has lost, so free its lease or its claim here.
    const onKeyLost = (): void => void waiter.leave(this.#callOptions).catch(() => undefined)
    this.#detector = new LossDetector({ waiterKey: place, lease, timeoutMs, onKeyLost })
  }

  /**
   * Resolves once no key is ahead. Resolves to undefined if one is, and the request is
   * non-blocking.
   */
  static async acquire(
    client: CoreClient,
    wanted: AcquireRequest,
    options: AcquireOptions,
  ): Promise<LockOwnership | undefined> {
    const { ttlSeconds = TTL_SECONDS, timeoutMs = Number.POSITIVE_INFINITY, signal } = options
    if (timeoutMs === 0) {
      const once = { ...options, timeoutMs: Math.max(1, wanted.callTimeoutMs) }
      const ownership = await LockOwnership.acquire(
        client,
        { ...wanted, isNonBlocking: true },
        once,
      )
      if (ownership !== undefined || wanted.isNonBlocking === true) return ownership
      throw new ClientError(DEADLINE_PASSED)
    }
    const { callTimeoutMs } = wanted
    const deadline = { untilMs: monotonicMs() + timeoutMs, signal }
    const granting = {
      timeoutMs: Math.min(callTimeoutMs, timeoutMs),
      ...(signal === undefined ? {} : { signal }),
    }
    const lease = options.lease ?? (await Lease.grant(client, ttlSeconds, granting))
    const ending = new AbortController()
    let cause: ClientError | undefined
    const endWith = (failure: ConstructorParameters<typeof ClientError>[0]): void => {
      cause ??= new ClientError(failure)
      ending.abort()
    }
    const releases = [
      onDeadline(deadline, endWith),
      onDeadline(deadlineOf({ signal: Lease.endOf(lease) }), () => endWith(EXPIRED)),
    ]
    const claim = options.lease && new KeyClaim(client, lease, wanted.name, callTimeoutMs)
    const leaving = { timeoutMs: callTimeoutMs }
    const waiter = new Waiter(client, wanted, lease, claim, ending.signal)
    try {
      const isOurs = await waiter.wait()
      // The response may have arrived after the lease was lost or revoked.
      if (lease.lost.aborted || Lease.endOf(lease).aborted) throw new ClientError(EXPIRED)
      if (isOurs && waiter.waiterKey !== undefined)
        return new LockOwnership(waiter.waiterKey, lease, waiter, callTimeoutMs)
    } catch (error) {
      const failure = cause ?? error
      // If this fails too, the key expires with its own lease or is deleted in the background.
      await waiter.leave(leaving).catch(() => undefined)
      throw failure
    } finally {
      for (const release of releases) release()
    }
    await waiter.leave(leaving)
    return undefined
  }

  /** Aborted when the ownership may have been lost without a release. */
  get lost(): AbortSignal {
    return this.#detector.lost
  }

  /**
   * A transaction condition that is true while the ownership lasts. It does not depend on clocks.
   */
  get held(): Condition {
    const { key, createdAt: createRevision } = this.waiterKey
    return { key, createRevision }
  }

  /** Changes the value of the key. Returns false if the ownership was lost. */
  async change(value: Uint8Array, call: string, options: RequestOptions): Promise<boolean> {
    const callOptions = requestOptions(call, options, this.#callOptions)
    return !this.lost.aborted && (await changeValue(this.waiterKey, value, callOptions))
  }

  /** `call` names the public method in messages about `options`. */
  async release(call: string, options: RequestOptions): Promise<void> {
    const callOptions = requestOptions(call, options, this.#callOptions)
    this.#detector.stop()
    await this.#waiter.leave(callOptions)
  }

  /** The key as a string, and the ID of its lease as a decimal string. */
  toJSON(): { key: string; lease: string } {
    return { key: textOf(this.waiterKey.key), lease: String(this.#lease.id) }
  }
}

/** Waits in a queue. Retries are safe: a lease has one key in a queue, however often it joins. */
class Waiter {
  waiterKey: WaiterKey | undefined
  readonly #client: CoreClient
  readonly #request: AcquireRequest
  readonly #lease: Lease
  /** Undefined if the lease was granted for this waiter alone. */
  readonly #claim: KeyClaim | undefined
  readonly #signal: AbortSignal
  /** Whether a failed request to join the queue may still be applied. */
  #mayJoinLate = false

  constructor(
    client: CoreClient,
    wanted: AcquireRequest,
    lease: Lease,
    claim: KeyClaim | undefined,
    signal: AbortSignal,
  ) {
    this.#claim = claim
    this.#client = client
    this.#request = wanted
    this.#lease = lease
    this.#signal = signal
  }

  /** Whether the key has become the oldest of the queue. */
  async wait(): Promise<boolean> {
    const claim = this.#claim
    if (claim && !(await claim.take(this.#request.isNonBlocking === true, this.#signal)))
      return false
    for (;;) {
      try {
        const isFirst = await this.#try()
        if (isFirst && claim) claim.heldSince = this.waiterKey?.createdAt
        return isFirst
      } catch (thrown) {
        const error = ClientError.from(thrown)
        this.#mayJoinLate ||= this.waiterKey === undefined && isTransient(error) && !error.isUnsent
        if (this.#signal.aborted || !isTransient(error)) throw thrown
        await sleep(RETRY_DELAY_MS, this.#signal)
      }
    }
  }

  /** Removes the key from the queue. */
  async leave(options: WaitOptions): Promise<void> {
    if (this.#claim === undefined) return this.#lease.revoke(options)
    try {
      if (this.waiterKey === undefined) this.#claim.free()
      else await this.#claim.deleteKey(this.waiterKey.createdAt, options)
    } finally {
      if (this.#mayJoinLate) void this.#claim.deleteOrphans()
    }
  }

  async #try(): Promise<boolean> {
    const { name, value, isNonBlocking, callTimeoutMs: timeoutMs } = this.#request
    const wanted = { name, value, lease: this.#lease.id }
    // Not cancelled by the signal: a key that was created must be known, so that it can be deleted.
    this.waiterKey ??= await joinQueue(this.#client, wanted, { timeoutMs })
    const { earlierValue, isFirst } = this.waiterKey
    if (earlierValue !== undefined && Buffer.compare(earlierValue, value) !== 0)
      await changeValue(this.waiterKey, value, { timeoutMs })
    this.#signal.throwIfAborted()
    if (isFirst) return true
    if (isNonBlocking === true) return false
    if (await waitUntilFirst(this.waiterKey, { timeoutMs, signal: this.#signal })) return true
    throw new ClientError(EXPIRED)
  }
}
