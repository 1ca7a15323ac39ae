import { bytesFromLatin1 } from '../../base/bytes/latin1.js'
import { type LeaseId, revision } from '../../base/ids.js'
import { ClientError } from '../../client/client-error.js'
import { deadlineOf, onDeadline } from '../../client/deadline.js'
import type { Watch, WatchOptions } from '../../client/watch/watch.js'
import { sleep } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import type { KeyNamespace } from './key-namespace.js'
import type { KvCalls } from './kv-calls.js'
import { LeaseSession } from './lease-session.js'
import { type KnownValue, LeasedKey, LeasedKeys } from './leased-keys.js'
import { type LeasingProtocol, staysOurs } from './leasing-protocol.js'
import type { KeyRange } from './range-cache.js'
import { type Caller, optionsOf, proxyWithin, type Upstream } from './upstream.js'

/** How long a proxy that is gone keeps others from its keys, s: that of etcd's sessions. */
const TTL_SECONDS = 60
/** Between two attempts to give a key back, ms. */
const GIVE_BACK_PAUSE_MS = 100
/** How long one of them may take, ms. */
const GIVE_BACK_TIMEOUT_MS = 5000
/** gRPC codes after which a request is made again: it may not have arrived. */
const PASSING_CODES: readonly number[] = [1, 4, 14]

export interface LeaseHolderOptions {
  readonly upstream: Upstream
  readonly namespace: KeyNamespace
  readonly members: KvCalls
  readonly protocol: LeasingProtocol
  readonly log: Log
}

/**
 * The keys that this proxy leases: it answers reads of them from memory, and is their only writer.
 * A key is given back when another proxy asks for it, when the lease is lost, or when there is no
 * room.
 */
export class LeaseHolder {
  readonly #options: LeaseHolderOptions
  readonly #keys = new LeasedKeys()
  readonly #session: LeaseSession
  /** Each waits for another proxy that asks for the key. */
  readonly #watches = new Map<LeasedKey, Watch>()
  /** Keys that are being given back; until that is done they must not be taken again. */
  readonly #leaving = new Set<string>()

  constructor(options: LeaseHolderOptions) {
    this.#options = options
    const { upstream, log } = options
    this.#session = new LeaseSession({
      client: upstream.client,
      ttlSeconds: TTL_SECONDS,
      log,
      onEnd: (reason) => {
        if (reason !== undefined) log.warn('giving up the lease of cached keys', { reason })
        this.#forgetAll()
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

  within(range: KeyRange): readonly LeasedKey[] {
    return this.lease === undefined ? [] : this.#keys.within(range)
  }

  mayTake(name: string): boolean {
    return !this.#leaving.has(name) && this.#keys.mayTake(name)
  }

  /** Holds a key that was made ours under this lease. `known` is its value at that revision. */
  hold(name: string, lease: LeaseId, known: KnownValue): void {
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
      // A member refuses the watch. Without one, another proxy would ask in vain.
      ClientError.from(error)
    }
    this.release(key)
  }

  #watchLeaseKey(key: Uint8Array, startRevision: number, options: WatchOptions): Watch {
    const { upstream, namespace, protocol } = this.#options
    const wanted = { key: namespace.outer(protocol.leaseKey(key)) }
    return upstream.client.watch({ ...wanted, startRevision: revision(startRevision) }, options)
  }

  learn(key: LeasedKey, known: KnownValue): void {
    if (this.#keys.get(key.name) === key) this.#keys.learn(key, known)
  }

  /** Forgets a key and gives it back, so that those who wait for it can go on. */
  release(key: LeasedKey): void {
    const { lease } = this
    if (this.lose(key) && lease !== undefined) this.giveBack(key.name, lease)
  }

  /** Forgets a key that is no longer ours. Returns false if it was forgotten before. */
  lose(key: LeasedKey): boolean {
    if (!this.#keys.maybeRemove(key)) return false
    this.#watches.get(key)?.cancel()
    this.#watches.delete(key)
    return true
  }

  /**
   * Deletes the lease key if it still has this lease. Tries until it succeeds or the lease ends.
   */
  giveBack(name: string, lease: LeaseId): void {
    if (this.#leaving.has(name)) return
    this.#leaving.add(name)
    void this.#giveBack(name, lease).finally(() => this.#leaving.delete(name))
  }

  async #giveBack(name: string, lease: LeaseId): Promise<void> {
    const { members, protocol } = this.#options
    const request = protocol.giveBack(bytesFromLatin1(name), lease)
    // The end of the lease gives the key back too.
    while (this.lease === lease) {
      try {
        await members.txn(request, proxyWithin(GIVE_BACK_TIMEOUT_MS))
        return
      } catch (error) {
        const { status, message } = ClientError.from(error)
        if (!PASSING_CODES.includes(status)) this.#session.abandon(message)
        else await sleep(GIVE_BACK_PAUSE_MS)
      }
    }
  }

  /**
   * Resolves when another owner has given the key back, or it is time to look again. Rejects when
   * the caller waits no longer, or may not watch.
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

  #forgetAll(): void {
    for (const watch of this.#watches.values()) watch.cancel()
    this.#watches.clear()
    this.#keys.clear()
  }
}
