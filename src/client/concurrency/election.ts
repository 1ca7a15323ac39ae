import { invariant } from '../../base/invariant.js'
import {
  checkOptions,
  type RequestOptions,
  requestOptions,
  warnOnce,
} from '../arguments/options.js'
import { toBytes, toSignal } from '../arguments/values.js'
import { ClientError } from '../client-error.js'
import { type Entry, entryOf } from '../entry.js'
import { CLIENT_FAILURES } from '../error-codes.js'
import type { Text } from '../keys.js'
import { METHODS } from '../methods.js'
import type { Scope } from '../scope.js'
import type { Condition } from '../transaction.js'
import { acquireOptions } from './acquire-options.js'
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

  /** The key that holds the leader's value, including the prefix of a namespace. */
  get key(): Uint8Array {
    return this.#ownership.waiterKey.key
  }

  /** A transaction condition that is true while this client leads. It does not depend on clocks. */
  get held(): Condition {
    return this.#ownership.held
  }

  /**
   * Aborted when the leadership may have been lost without a resignation: its lease may have
   * expired or was revoked, or its key was deleted. Reading `aborted` checks the clock, so an
   * expiry is never reported late.
   */
  get lost(): AbortSignal {
    return this.#ownership.lost
  }

  /** Changes the leader's value. Rejects if this client is no longer the leader. */
  async proclaim(value: Text, options: RequestOptions = {}): Promise<void> {
    const bytes = toBytes(value, 'proclaim(): the value')
    if (await this.#ownership.change(bytes, 'proclaim()', options)) return
    throw new ClientError(CLIENT_FAILURES.ELECTION_NOT_LEADER)
  }

  /** Gives up the leadership, so that the next candidate leads. */
  async resign(options: RequestOptions = {}): Promise<void> {
    await this.#ownership.release('resign()', options)
  }

  /** Resigns at the end of an `await using` scope. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.resign()
  }

  /** The key as a string, and the ID of its lease as a decimal string. */
  toJSON(): { key: string; lease: string } {
    return this.#ownership.toJSON()
  }

  /** Makes `console.log` show the key and the lease. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    return this.toJSON()
  }
}

/** A leader election: at most one leader per name at a time, each with a value. */
export class Election {
  readonly #scope: Scope
  readonly #name: Uint8Array

  constructor(scope: Scope, name: Text) {
    this.#scope = scope
    this.#name = scope.namespace.name(toBytes(name, 'election(): the name'))
  }

  /** Resolves once this client leads. Others can read `value`, usually a name or an address. */
  async campaign(value: Text, options: CampaignOptions = {}): Promise<Leadership> {
    const { client, callOptions } = this.#scope
    if (value === undefined)
      warnOnce('campaign(): no value was given, so the leader has an empty one')
    const wanted = {
      name: this.#name,
      value: toBytes(value === undefined ? '' : value, 'campaign(): the value'),
      callTimeoutMs: callOptions.timeoutMs,
    }
    const waiting = acquireOptions('campaign()', options)
    const ownership = await LockOwnership.acquire(client, wanted, waiting)
    invariant(ownership !== undefined, 'a blocking campaign returns or throws')
    return new Leadership(ownership)
  }

  /** The leader's entry, or `undefined` if no one leads. */
  async leader(options: RequestOptions = {}): Promise<Entry | undefined> {
    const { client, namespace, callOptions } = this.#scope
    const given = requestOptions('leader()', options, callOptions)
    const { kvs } = await client.call(METHODS.range, firstOf(prefixOf(this.#name)), given)
    return kvs[0] === undefined ? undefined : entryOf(kvs[0], namespace)
  }

  /**
   * Yields the current leader's entry, and again whenever the leader or its value changes.
   * Short-lived leaders may be skipped; the latest one never is.
   */
  async *observe(options: Readonly<{ signal?: AbortSignal }> = {}): AsyncGenerator<Entry, void> {
    const { client, namespace } = this.#scope
    checkOptions('observe()', options, ['signal'])
    const signal = toSignal(options.signal, 'observe(): signal')
    for await (const { kvs } of observeLeaders(client, this.#name, signal ? { signal } : {}))
      for (const kv of kvs) yield entryOf(kv, namespace)
  }
}
