import { invariant } from '../../base/invariant.js'
import { STATUS } from '../../net/grpc/status.js'
import type { EtcdClient } from '../client.js'
import { ClientError } from '../client-error.js'
import { bytesOf, Entry, type Text } from '../keys.js'
import { METHODS } from '../methods.js'
import type { Condition } from '../transaction.js'
import { type AcquireOptions, LockOwnership } from './lock-ownership.js'
import { observeLeaders } from './observe-leaders.js'
import { firstOf, prefixOf } from './waiter-queue.js'

export type CampaignOptions = AcquireOptions

/** The leadership of an election, held until it is lost or resigned. */
export class Leadership {
  readonly #ownership: LockOwnership

  constructor(ownership: LockOwnership) {
    this.#ownership = ownership
  }

  /** The key that holds the leader's value. */
  get key(): Uint8Array {
    return this.#ownership.waiterKey.key
  }

  /** A transaction condition that is true while this client leads. It does not depend on clocks. */
  get held(): Condition {
    return this.#ownership.held
  }

  /**
   * Aborted when the leadership may have been lost without a resignation. Reading `aborted` checks
   * the clock, so it is never stale.
   */
  get lost(): AbortSignal {
    return this.#ownership.lost
  }

  /** Changes the leader's value. Rejects if this client is no longer the leader. */
  async proclaim(value: Text): Promise<void> {
    if (await this.#ownership.change(bytesOf(value))) return
    throw new ClientError({ status: STATUS.FAILED_PRECONDITION, message: 'election: not leader' })
  }

  /** Gives up the leadership, so that the next candidate leads. */
  async resign(): Promise<void> {
    await this.#ownership.release()
  }
}

/** A leader election: at most one leader per name at a time, each with a value. */
export class Election {
  readonly #client: EtcdClient
  readonly #name: Uint8Array
  readonly #callOptions: { readonly timeoutMs: number }

  constructor(client: EtcdClient, name: Text, callOptions: { readonly timeoutMs: number }) {
    this.#client = client
    this.#name = bytesOf(name)
    this.#callOptions = callOptions
  }

  /** Resolves once this client leads. Others can read `value`, usually a name or an address. */
  async campaign(value: Text, options: CampaignOptions = {}): Promise<Leadership> {
    const { timeoutMs: callTimeoutMs } = this.#callOptions
    const wanted = { name: this.#name, value: bytesOf(value), callTimeoutMs }
    const ownership = await LockOwnership.acquire(this.#client, wanted, options)
    invariant(ownership !== undefined, 'a blocking campaign returns or throws')
    return new Leadership(ownership)
  }

  /** The leader's entry, or `undefined` if no one leads. */
  async leader(): Promise<Entry | undefined> {
    const request = firstOf(prefixOf(this.#name))
    const { kvs } = await this.#client.call(METHODS.range, request, this.#callOptions)
    return kvs[0] === undefined ? undefined : new Entry(kvs[0])
  }

  /**
   * Yields the current leader's entry, and again whenever the leader or its value changes.
   * Short-lived leaders may be skipped; the latest one never is.
   */
  async *observe(options: Readonly<{ signal?: AbortSignal }> = {}): AsyncGenerator<Entry, void> {
    for await (const { kvs } of observeLeaders(this.#client, this.#name, options))
      for (const kv of kvs) yield new Entry(kv)
  }
}
