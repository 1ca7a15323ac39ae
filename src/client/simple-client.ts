import { revision } from '../base/ids.js'
import { type ClientOptions, EtcdClient } from './client.js'
import { Election } from './concurrency/election.js'
import { Lock, type LockOptions } from './concurrency/lock.js'
import { type Store, type TransactOptions, transact } from './concurrency/retried-transaction.js'
import { boundsOf, bytesOf, Entry, type Keys, type Text } from './keys.js'
import { Lease } from './lease/lease.js'
import { METHODS } from './methods.js'
import {
  leaseOf,
  operationResult,
  type Transaction,
  type TransactionResult,
  transactionRequest,
} from './transaction.js'
import { Changes, type WatchKeysOptions } from './watch/changes.js'

/** The default timeout of a call. */
const TIMEOUT_MS = 5000
/**
 * The default interval and timeout of keepalive pings. Without them, a watch would wait forever on
 * a connection that was dropped silently.
 */
const KEEP_ALIVE_MS = 30_000
const KEEP_ALIVE_TIMEOUT_MS = 10_000
/** The page size of `scan`. */
const PAGE_ENTRIES = 500

export interface SimpleClientOptions extends ClientOptions {
  /** Timeout of a call in ms, including the wait for a connection. Default: 5000. */
  readonly timeoutMs?: number | undefined
}

export interface ReadOptions {
  /** The revision to read at. Default: the current one. */
  readonly revision?: number
  /** Read the member's local state. That is faster, but may be stale. Default: false. */
  readonly serializable?: boolean
}

export interface ListOptions extends ReadOptions {
  /** Default: all. */
  readonly limit?: number
  /** Omit the values. Default: false. */
  readonly keysOnly?: boolean
}

export interface PutOptions {
  /** The key is deleted when this lease expires or is revoked. */
  readonly lease?: bigint | Lease
}

/** A high-level etcd client for Node.js programs. Calls reject with a ClientError. */
export class SimpleClient {
  /** The complete gRPC API, including members, users and maintenance. */
  readonly rpc: EtcdClient
  readonly #callOptions: { readonly timeoutMs: number }

  /** Throws if an endpoint is invalid or a certificate cannot be read. */
  constructor(options: SimpleClientOptions) {
    const { keepAliveTimeMs = KEEP_ALIVE_MS, keepAliveTimeoutMs = KEEP_ALIVE_TIMEOUT_MS } = options
    this.rpc = new EtcdClient({ ...options, keepAliveTimeMs, keepAliveTimeoutMs })
    this.#callOptions = { timeoutMs: options.timeoutMs ?? TIMEOUT_MS }
  }

  /** The entry of a key, or `undefined`. */
  async get(key: Text, options: ReadOptions = {}): Promise<Entry | undefined> {
    const [entry] = await this.list(key, options)
    return entry
  }

  /** Entries in the order of their keys. */
  async list(keys: Keys, options: ListOptions = {}): Promise<Entry[]> {
    const { limit = 0, keysOnly = false, serializable = false } = options
    const range = { ...boundsOf(keys), revision: revision(options.revision ?? 0) }
    const request = { ...range, limit, keysOnly, serializable }
    const { kvs } = await this.rpc.call(METHODS.range, request, this.#callOptions)
    return kvs.map((kv) => new Entry(kv))
  }

  /**
   * Like `list`, but paginated, for ranges that do not fit in memory. All pages use one revision.
   */
  async *scan(keys: Keys, options: ReadOptions = {}): AsyncGenerator<Entry, void, void> {
    const { serializable = false } = options
    let { key, rangeEnd } = boundsOf(keys)
    let at = revision(options.revision ?? 0)
    for (;;) {
      const request = { key, rangeEnd, revision: at, serializable, limit: PAGE_ENTRIES }
      const { kvs, more, header } = await this.rpc.call(METHODS.range, request, this.#callOptions)
      for (const kv of kvs) yield new Entry(kv)
      const last = kvs.at(-1)
      if (!more || last === undefined) return
      if (at === 0) at = revision(header?.revision ?? 0)
      // The next possible key.
      key = Buffer.concat([last.key, new Uint8Array([0])])
    }
  }

  async count(keys: Keys): Promise<number> {
    const request = { ...boundsOf(keys), countOnly: true }
    return (await this.rpc.call(METHODS.range, request, this.#callOptions)).count
  }

  /** Stores a value, and returns the revision of the write. */
  async put(key: Text, value: Text, options: PutOptions = {}): Promise<number> {
    const request = { key: bytesOf(key), value: bytesOf(value), lease: leaseOf(options.lease) }
    const { header } = await this.rpc.call(METHODS.put, request, this.#callOptions)
    return header?.revision ?? 0
  }

  /** Deletes keys, and returns their number. */
  async delete(keys: Keys): Promise<number> {
    return (await this.rpc.call(METHODS.deleteRange, boundsOf(keys), this.#callOptions)).deleted
  }

  /** Runs `do` atomically if all conditions hold, and `else` otherwise. */
  async txn(transaction: Transaction): Promise<TransactionResult> {
    const request = transactionRequest(transaction)
    const { succeeded, header, responses } = await this.rpc.call(
      METHODS.txn,
      request,
      this.#callOptions,
    )
    return {
      succeeded,
      revision: header?.revision ?? 0,
      results: responses.map(operationResult),
    }
  }

  /**
   * Runs `work` and commits its writes if no other client changed the keys meanwhile; otherwise
   * runs it again. Resolves to the result of the last run.
   */
  transact<Result>(
    work: (store: Store) => Promise<Result> | Result,
    options: TransactOptions = {},
  ): Promise<Result> {
    return transact(this.rpc, work, { ...options, ...this.#callOptions })
  }

  /** Watches keys from now on, or from a revision. The watch resumes after a lost connection. */
  watch(keys: Keys, options: WatchKeysOptions = {}): Changes {
    return new Changes(this.rpc, keys, options)
  }

  /** A lease that is renewed until it is revoked or the client is closed. */
  lease(ttlSeconds: number): Promise<Lease> {
    return Lease.grant(this.rpc, ttlSeconds, this.#callOptions)
  }

  /** Waits until the lock of this name is acquired. */
  lock(name: Text, options: LockOptions = {}): Promise<Lock> {
    return Lock.take(this.rpc, name, { ...options, callTimeoutMs: this.#callOptions.timeoutMs })
  }

  /** The lock of this name if it is free, otherwise `undefined`. */
  tryLock(name: Text, options: LockOptions = {}): Promise<Lock | undefined> {
    return Lock.tryTake(this.rpc, name, { ...options, callTimeoutMs: this.#callOptions.timeoutMs })
  }

  /** The election of this name, to campaign in or to observe. */
  election(name: Text): Election {
    return new Election(this.rpc, name, this.#callOptions)
  }

  /** Cancels all calls, watches and lease renewals. */
  close(): Promise<void> {
    return this.rpc.close()
  }
}

/** A client of the members at these endpoints. It connects with its first call. */
export const connect = (options: SimpleClientOptions): SimpleClient => new SimpleClient(options)
