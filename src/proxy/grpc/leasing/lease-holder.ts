import { bytesFromLatin1 } from '../../../base/bytes/latin1.js'
import { type LeaseId, revision } from '../../../base/ids.js'
import { ClientError } from '../../../client/client-error.js'
import { deadlineOf, onDeadline } from '../../../client/deadline.js'
import type { Watch, WatchOptions } from '../../../client/watch/watch.js'
import { sleep } from '../../../platform/timers.js'
import type { Log } from '../../../ports/log.js'
import type { KvCalls } from '../kv/kv-calls.js'
import type { CachedRange } from '../kv/range-cache.js'
import type { KeyNamespace } from '../upstream/key-namespace.js'
import { LeaseSession } from '../upstream/lease-session.js'
import { type Caller, optionsOf, proxyCaller, type Upstream } from '../upstream/upstream.js'
import { type CachedValue, LeasedKey, LeasedKeys } from './leased-keys.js'
import { type LeasingProtocol, staysOurs } from './leasing-protocol.js'

/** How long a dead proxy blocks others from its keys, in seconds: the TTL of etcd's sessions. */
const TTL_SECONDS = 60
/** Delay between attempts to delete a lease key, ms. */
const RELEASE_RETRY_MS = 100
/** Timeout of one such attempt, ms. */
const RELEASE_TIMEOUT_MS = 5000
/** gRPC codes after which the request is retried, because it may not have arrived. */
const TRANSIENT_CODES: readonly number[] = [1, 4, 14]

interface LeaseHolderOptions {
  readonly upstream: Upstream
  readonly namespace: KeyNamespace
  readonly members: KvCalls
  readonly protocol: LeasingProtocol
  readonly log: Log
}

/**
 * Manages the keys that this proxy leases: it serves reads of them from memory, and is their only
 * writer. A key is released when another proxy asks for it, when the lease is lost, or when the
 * cache is full.
 */
export class LeaseHolder {
  readonly #options: LeaseHolderOptions
  readonly #keys = new LeasedKeys()
  readonly #session: LeaseSession
  /** Watches on the lease keys, which detect another proxy's request for a key. */
  readonly #watches = new Map<LeasedKey, Watch>()
  /** Keys whose release is in flight. They must not be acquired again until it completes. */
  readonly #releasing = new Set<string>()

  constructor(options: LeaseHolderOptions) {
    this.#options = options
    const { upstream, log } = options
    this.#session = new LeaseSession({
      client: upstream.client,
      ttlSeconds: TTL_SECONDS,
      log,
      onEnd: (reason) => {
        if (reason !== undefined) log.warn('giving up the lease of cached keys', { reason })
        this.#dropAll()
      },
    })
  }

  start(): void {
    void this.#session.start()
  }

  stop(): Promise<void> {
    return this.#session.stop()
  }

  /** undefined = there is no lease at the moment, so no key is held. */
  get lease(): LeaseId | undefined {
    return this.#session.lease
  }

  get(name: string): LeasedKey | undefined {
    return this.lease === undefined ? undefined : this.#keys.get(name)
  }

  use(name: string): LeasedKey | undefined {
    return this.lease === undefined ? undefined : this.#keys.use(name)
  }

  within(range: CachedRange): readonly LeasedKey[] {
    return this.lease === undefined ? [] : this.#keys.within(range)
  }

  mayAcquire(name: string): boolean {
    return !this.#releasing.has(name) && this.#keys.mayAcquire(name)
  }

  /** Records a key that was acquired under this lease. `known` is its value at that revision. */
  hold(name: string, lease: LeaseId, known: CachedValue): void {
    if (this.lease !== lease || this.#keys.get(name) !== undefined) return
    const key = new LeasedKey(name, known.header.revision, known)
    const excess = this.#keys.add(key)
    const watch = this.#watchLeaseKey(bytesFromLatin1(name), key.revision + 1, {})
    this.#watches.set(key, watch)
    void this.#releaseWhenAsked(key, lease, watch)
    for (const one of excess) this.release(one)
  }

  /** Releases the key when another proxy asks for it, or when the watch ends. */
  async #releaseWhenAsked(key: LeasedKey, lease: LeaseId, watch: Watch): Promise<void> {
    try {
      for await (const { events } of watch)
        if (events.some((event) => !staysOurs(event, lease))) break
    } catch (error) {
      // A member rejected the watch. Without it, we would miss other proxies' requests for the key.
      ClientError.from(error)
    }
    this.release(key)
  }

  #watchLeaseKey(key: Uint8Array, startRevision: number, options: WatchOptions): Watch {
    const { upstream, namespace, protocol } = this.#options
    const wanted = { key: namespace.outer(protocol.leaseKey(key)) }
    return upstream.client.watch({ ...wanted, startRevision: revision(startRevision) }, options)
  }

  learn(key: LeasedKey, known: CachedValue): void {
    if (this.#keys.get(key.name) === key) this.#keys.learn(key, known)
  }

  /** Drops a key from memory and deletes its lease key, so that waiting writers can continue. */
  release(key: LeasedKey): void {
    const { lease } = this
    if (this.lose(key) && lease !== undefined) this.deleteLeaseKey(key.name, lease)
  }

  /** Drops a key that is no longer ours. Returns false if it was already dropped. */
  lose(key: LeasedKey): boolean {
    if (!this.#keys.maybeRemove(key)) return false
    this.#watches.get(key)?.cancel()
    this.#watches.delete(key)
    return true
  }

  /**
   * Deletes the lease key if it still has this lease. Retries until it succeeds or the lease ends.
   */
  deleteLeaseKey(name: string, lease: LeaseId): void {
    if (this.#releasing.has(name)) return
    this.#releasing.add(name)
    void this.#deleteWithRetries(name, lease).finally(() => this.#releasing.delete(name))
  }

  async #deleteWithRetries(name: string, lease: LeaseId): Promise<void> {
    const { members, protocol } = this.#options
    const request = protocol.deleteLeaseKey(bytesFromLatin1(name), lease)
    // The end of the lease deletes the lease key too.
    while (this.lease === lease) {
      try {
        await members.txn(request, proxyCaller(RELEASE_TIMEOUT_MS))
        return
      } catch (error) {
        const { status, message } = ClientError.from(error)
        if (!TRANSIENT_CODES.includes(status)) this.#session.abandon(message)
        else await sleep(RELEASE_RETRY_MS)
      }
    }
  }

  /**
   * Resolves when the owner has deleted the lease key, or when the watch ends and the caller should
   * check again. Rejects on the caller's deadline or cancellation, or if it has no permission to
   * watch.
   */
  async deletionOf(key: Uint8Array, startRevision: number, caller: Caller): Promise<void> {
    const { metadata = {}, ...within } = optionsOf(caller)
    const watch = this.#watchLeaseKey(key, startRevision, { metadata })
    const release = onDeadline(deadlineOf(within), (why) => watch.onFailed(new ClientError(why)))
    try {
      for await (const { events } of watch) if (events.some(({ type }) => type === 'DELETE')) return
    } finally {
      release()
    }
  }

  #dropAll(): void {
    for (const watch of this.#watches.values()) watch.cancel()
    this.#watches.clear()
    this.#keys.clear()
  }
}
