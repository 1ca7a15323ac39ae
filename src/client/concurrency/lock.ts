import { invariant } from '../../base/invariant.js'
import type { EtcdClient } from '../client.js'
import { bytesOf, type Text } from '../keys.js'
import type { Condition } from '../transaction.js'
import { type AcquireOptions, LockOwnership } from './lock-ownership.js'

export type LockOptions = AcquireOptions

type CallTimeout = Readonly<{ callTimeoutMs: number }>

const NO_VALUE = new Uint8Array(0)

/** A distributed lock: at most one holder per name at a time. */
export class Lock {
  readonly #ownership: LockOwnership

  private constructor(ownership: LockOwnership) {
    this.#ownership = ownership
  }

  /** Waits until the lock is acquired. */
  static async take(
    client: EtcdClient,
    name: Text,
    options: LockOptions & CallTimeout,
  ): Promise<Lock> {
    const { callTimeoutMs, ...rest } = options
    const wanted = { name: bytesOf(name), value: NO_VALUE, callTimeoutMs }
    const ownership = await LockOwnership.acquire(client, wanted, rest)
    invariant(ownership !== undefined, 'a blocking acquisition returns or throws')
    return new Lock(ownership)
  }

  /** Acquires the lock if it is free, and otherwise returns undefined. */
  static async tryTake(
    client: EtcdClient,
    name: Text,
    options: LockOptions & CallTimeout,
  ): Promise<Lock | undefined> {
    const { callTimeoutMs, ...rest } = options
    const wanted = { name: bytesOf(name), value: NO_VALUE, isNonBlocking: true, callTimeoutMs }
    const ownership = await LockOwnership.acquire(client, wanted, rest)
    return ownership === undefined ? undefined : new Lock(ownership)
  }

  /** The key that exists while the lock is held. */
  get key(): Uint8Array {
    return this.#ownership.waiterKey.key
  }

  /** A transaction condition that is true while the lock is held. It does not depend on clocks. */
  get held(): Condition {
    return this.#ownership.held
  }

  /**
   * Aborted when the lock may have been lost without a release. Reading `aborted` checks the clock,
   * so it is never stale.
   */
  get lost(): AbortSignal {
    return this.#ownership.lost
  }

  async release(): Promise<void> {
    await this.#ownership.release()
  }
}
