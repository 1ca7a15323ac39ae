import { invariant } from '../../base/invariant.js'
import type { RequestOptions } from '../arguments/options.js'
import { toBytes } from '../arguments/values.js'
import type { Text } from '../keys.js'
import type { Scope } from '../scope.js'
import type { Condition } from '../transaction.js'
import { acquireOptions } from './acquire-options.js'
import { type AcquireOptions, LockOwnership } from './lock-ownership.js'

export type LockOptions = AcquireOptions

const NO_VALUE = new Uint8Array(0)

/** A distributed lock: at most one holder per name at a time. */
export class Lock {
  readonly #ownership: LockOwnership

  private constructor(ownership: LockOwnership) {
    this.#ownership = ownership
  }

  /** Waits until the lock is acquired. */
  static async take(scope: Scope, name: Text, options: LockOptions): Promise<Lock> {
    const ownership = await acquire('lock()', scope, name, options, false)
    invariant(ownership !== undefined, 'a blocking acquisition returns or throws')
    return new Lock(ownership)
  }

  /** Acquires the lock if it is free, and otherwise returns undefined. */
  static async tryTake(scope: Scope, name: Text, options: LockOptions): Promise<Lock | undefined> {
    const ownership = await acquire('tryLock()', scope, name, options, true)
    return ownership === undefined ? undefined : new Lock(ownership)
  }

  /** The key that exists while the lock is held, including the prefix of a namespace. */
  get key(): Uint8Array {
    return this.#ownership.waiterKey.key
  }

  /** A transaction condition that is true while the lock is held. It does not depend on clocks. */
  get held(): Condition {
    return this.#ownership.held
  }

  /**
   * Aborted when the lock may have been lost without a release: its lease may have expired or was
   * revoked, or its key was deleted. Reading `aborted` checks the clock, so an expiry is never
   * reported late.
   */
  get lost(): AbortSignal {
    return this.#ownership.lost
  }

  async release(options: RequestOptions = {}): Promise<void> {
    await this.#ownership.release('release()', options)
  }

  /** Releases the lock at the end of an `await using` scope. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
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

function acquire(
  call: string,
  { client, namespace, callOptions }: Scope,
  name: Text,
  options: LockOptions,
  isNonBlocking: boolean,
): Promise<LockOwnership | undefined> {
  const wanted = {
    name: namespace.name(toBytes(name, `${call}: the name`)),
    value: NO_VALUE,
    isNonBlocking,
    callTimeoutMs: callOptions.timeoutMs,
  }
  return LockOwnership.acquire(client, wanted, acquireOptions(call, options))
}
