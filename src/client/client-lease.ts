import { errors } from '../base/errors.js'
import { leaseId } from '../base/ids.js'
import type { EtcdClient } from './client.js'
import { ClientError } from './client-error.js'
import { grantLease } from './grant-lease.js'
import type { KeepAlive } from './keep-alive.js'
import { LeaseLife } from './lease-life.js'
import { METHODS } from './methods.js'

/** How long a call may take. */
export type Within = Readonly<{ timeoutMs?: number }>

/** Keys that are put with a lease are deleted when it ends. It is kept alive until then. */
export class Lease {
  readonly id: bigint
  readonly #client: EtcdClient
  readonly #alive: KeepAlive
  readonly #life: LeaseLife
  readonly #within: Within

  private constructor(client: EtcdClient, id: bigint, life: LeaseLife, within: Within) {
    this.id = id
    this.#client = client
    this.#within = within
    this.#life = life
    this.#alive = client.keepAlive(id, { life })
  }

  /** `signal` ends the wait for it. */
  static async grant(
    client: EtcdClient,
    ttlSeconds: number,
    { signal, ...within }: Within & Readonly<{ signal?: AbortSignal }>,
  ): Promise<Lease> {
    const options = { ...within, ...(signal === undefined ? {} : { signal }) }
    const { id, expiresAtMs } = await grantLease(client, ttlSeconds, options)
    return new Lease(client, id, new LeaseLife(expiresAtMs), within)
  }

  /**
   * Aborted when the lease has ended without `revoke`, or may have: its time has passed since the
   * last renewal that succeeded was sent. `aborted` is right at the moment in which it is asked.
   */
  get lost(): AbortSignal {
    return this.#life.lost
  }

  /**
   * Ends it now, and deletes its keys; one that has ended already is no error. If no server can be
   * asked it ends in its time.
   */
  async revoke(options: Within = {}): Promise<void> {
    this.#life.leave()
    this.#alive.cancel()
    // The id is random, so a retry cannot revoke another client's lease.
    const within = { ...this.#within, ...options, isIdempotent: true }
    try {
      await this.#client.call(METHODS.leaseRevoke, { ID: leaseId(this.id) }, within)
    } catch (error) {
      if (ClientError.from(error).message !== errors.LEASE_NOT_FOUND.message) throw error
    }
  }
}
