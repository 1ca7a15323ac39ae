import { leaseId } from '../../base/ids.js'
import { sleep } from '../../platform/timers.js'
import { type RequestOptions, requestOptions, warn } from '../arguments/options.js'
import { toBytes, toInteger } from '../arguments/values.js'
import { ClientError } from '../client-error.js'
import { anySignal, deadlineOf, onDeadline } from '../deadline.js'
import { type Text, textOf } from '../keys.js'
import { METHODS } from '../methods.js'
import { isTransient } from '../recovery.js'
import type { Scope } from '../scope.js'
import { followRange } from '../watch/follow-range.js'
import { Lease } from './lease.js'

const TTL_SECONDS = 15
/** Bounds of the exponential backoff before the key is put again. */
const BACKOFF_MS_MIN = 100
const BACKOFF_MS_MAX = 2000

export interface RegisterOptions extends RequestOptions {
  /** The TTL of the lease: how long the key outlives a crash of the program. Default: 15. */
  readonly ttlSeconds?: number | undefined
}

interface RegisteredKey {
  readonly key: Uint8Array
  readonly value: Uint8Array
  readonly ttlSeconds: number
}

type CallOptions = ReturnType<typeof requestOptions>

/** A leased key that the client keeps alive, and puts again if it expires or is deleted. */
export class Registration {
  readonly #scope: Scope
  readonly #wanted: RegisteredKey
  readonly #stopping = new AbortController()
  /** The lease of the latest put, and that of the latest successful one. */
  #lease: Lease | undefined
  #attached: Lease | undefined
  #isMissing = true
  #keeping: Promise<void> | undefined

  private constructor(scope: Scope, wanted: RegisteredKey) {
    this.#scope = scope
    this.#wanted = wanted
  }

  /** Resolves once the key exists. */
  static async open(
    scope: Scope,
    key: Text,
    value: Text,
    options: RegisterOptions,
  ): Promise<Registration> {
    const callOptions = requestOptions('register()', options, scope.callOptions, ['ttlSeconds'])
    const registration = new Registration(scope, {
      // The caller may reuse its arrays.
      key: Buffer.from(scope.namespace.key(toBytes(key, 'register(): the key'))),
      value: Buffer.from(toBytes(value, 'register(): the value')),
      ttlSeconds: toInteger(options.ttlSeconds ?? TTL_SECONDS, 'register(): ttlSeconds', 0),
    })
    try {
      await registration.#put(callOptions)
    } catch (error) {
      // If the lease cannot be revoked, it expires.
      await registration.unregister().catch(() => undefined)
      throw error
    }
    registration.#keeping = registration.#keep()
    return registration
  }

  /** False from the moment the key may have expired or is seen deleted, until it is put again. */
  get isRegistered(): boolean {
    return !this.#isMissing && this.#attached?.lost.aborted === false
  }

  /**
   * Deletes the key, unless another client has overwritten it. If no server is reachable, this
   * rejects, and the key expires after its TTL.
   */
  async unregister(options: RequestOptions = {}): Promise<void> {
    const callOptions = requestOptions('unregister()', options, this.#scope.callOptions)
    this.#stopping.abort()
    await this.#keeping
    this.#isMissing = true
    // A lease that the client has given up may still exist, because a new leader extends leases.
    const leases = new Set([this.#lease, this.#attached])
    await Promise.all([...leases].map((lease) => lease?.revoke(callOptions)))
  }

  /** Unregisters at the end of an `await using` scope. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.unregister()
  }

  async #put(options: CallOptions): Promise<void> {
    const { client } = this.#scope
    const { key, value, ttlSeconds } = this.#wanted
    if (this.#lease?.lost.aborted !== false)
      this.#lease = await Lease.grant(client, ttlSeconds, options)
    const lease = this.#lease
    const request = { key, value, lease: leaseId(lease.id) }
    try {
      await client.call(METHODS.put, request, { ...options, isIdempotent: true })
    } catch (error) {
      // Another client has revoked the lease, and no renewal has found that out yet.
      if (ClientError.from(error).code === 'LEASE_NOT_FOUND') {
        this.#lease = undefined
        void lease.revoke(options).catch(() => undefined)
      }
      throw error
    }
    this.#attached = lease
    this.#isMissing = false
  }

  async #keep(): Promise<void> {
    const { callOptions, closing } = this.#scope
    const signal = anySignal(this.#stopping.signal, closing)
    while (!signal.aborted) {
      await this.#untilMissing(signal)
      this.#isMissing = true
      let isReported = false
      for (let backoffMs = BACKOFF_MS_MIN; this.#isMissing; backoffMs *= 2) {
        await sleep(Math.min(backoffMs, BACKOFF_MS_MAX) * (0.5 + Math.random()), signal)
        if (signal.aborted) return
        await this.#put({ ...callOptions, signal }).catch((thrown: unknown) => {
          const error = ClientError.from(thrown)
          const isExpected = signal.aborted || isTransient(error) || this.#lease === undefined
          if (isExpected || isReported) return
          isReported = true
          const key = JSON.stringify(textOf(this.#wanted.key))
          warn(`register(): cannot put ${key} again, and keeps trying: ${error.message}`)
        })
      }
    }
  }

  /** Resolves when the lease may have expired, the key is deleted, or `stopping` aborts. */
  #untilMissing(stopping: AbortSignal): Promise<void> {
    const deleted = new AbortController()
    const signal = anySignal(stopping, this.#attached?.lost, deleted.signal)
    followRange({
      client: this.#scope.client,
      bounds: { key: this.#wanted.key, rangeEnd: new Uint8Array(0) },
      timeoutMs: this.#scope.callOptions.timeoutMs,
      signal,
      onListed: (kvs) => {
        if (kvs.length === 0) deleted.abort()
      },
      onEvents: (events) => {
        if (events.at(-1)?.type === 'DELETE') deleted.abort()
      },
      onRetry: () => undefined,
      // Without a watch, as for a user who may only write, the lease still reports an expiry.
    }).catch(() => undefined)
    return new Promise((resolve) => void onDeadline(deadlineOf({ signal }), () => resolve()))
  }
}
