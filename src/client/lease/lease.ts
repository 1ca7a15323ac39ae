import { setMaxListeners } from 'node:events'
import { errors } from '../../base/errors.js'
import { leaseId } from '../../base/ids.js'
import { type RequestOptions, requestOptions } from '../arguments/options.js'
import type { CoreClient } from '../client.js'
import { ClientError } from '../client-error.js'
import { deadlineOf, onDeadline } from '../deadline.js'
import { METHODS } from '../methods.js'
import { grantLease } from './grant-lease.js'
import type { KeepAlive } from './keep-alive.js'
import { LeaseLife } from './lease-life.js'

/** The timeout of a call. */
export type CallTimeout = Readonly<{ timeoutMs?: number }>

/** A lease that is kept alive until it is revoked or lost. Its keys are deleted when it expires. */
export class Lease {
  readonly id: bigint
  readonly #client: CoreClient
  readonly #keepAlive: KeepAlive
  readonly #life: LeaseLife
  readonly #ending = new AbortController()
  readonly #callOptions: CallTimeout

  private constructor(client: CoreClient, id: bigint, life: LeaseLife, callOptions: CallTimeout) {
    this.id = id
    this.#client = client
    this.#callOptions = callOptions
    this.#life = life
    this.#keepAlive = client.keepAlive(id, { life })
    // Every lock of the lease may listen to this signal.
    setMaxListeners(0, this.#ending.signal)
    onDeadline(deadlineOf({ signal: life.lost }), () => this.#ending.abort())
  }

  /** Aborted when the lease is lost or revoked. */
  static endOf(lease: Lease): AbortSignal {
    return lease.#ending.signal
  }

  /** `options` apply to the grant, and `callOptions` are the defaults of `revoke`. */
  static async grant(
    client: CoreClient,
    ttlSeconds: number,
    options: CallTimeout & Readonly<{ signal?: AbortSignal }>,
    callOptions: CallTimeout = options.timeoutMs === undefined
      ? {}
      : { timeoutMs: options.timeoutMs },
  ): Promise<Lease> {
    const { id, expiresAtMs } = await grantLease(client, ttlSeconds, options)
    return new Lease(client, id, new LeaseLife(expiresAtMs), callOptions)
  }

  /**
   * Aborted when the lease has expired, or may have: its TTL has elapsed since the last successful
   * renewal was sent. Reading `aborted` checks the clock, so it is never stale. `revoke` does not
   * abort it, but aborts the `lost` of each lock and leadership that uses the lease.
   */
  get lost(): AbortSignal {
    return this.#life.lost
  }

  /**
   * Revokes the lease and deletes its keys. A lease that has already expired is not an error. If no
   * server is reachable, the lease expires after its TTL.
   */
  async revoke(options: RequestOptions = {}): Promise<void> {
    const given = requestOptions('revoke()', options, this.#callOptions)
    this.#life.leave()
    this.#ending.abort()
    this.#keepAlive.cancel()
    // The id is random, so a retry cannot revoke another client's lease.
    const callOptions = { ...given, isIdempotent: true }
    try {
      await this.#client.call(METHODS.leaseRevoke, { ID: leaseId(this.id) }, callOptions)
    } catch (error) {
      if (ClientError.from(error).message !== errors.LEASE_NOT_FOUND.message) throw error
    }
  }

  /** Revokes the lease at the end of an `await using` scope. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.revoke()
  }

  /** The ID as a decimal string, because JSON has no 64-bit integers. */
  toJSON(): { id: string } {
    return { id: String(this.id) }
  }
}
