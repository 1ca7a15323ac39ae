import { toClientOptions } from './arguments/client-options.js'
import { type RequestOptions, requestOptions } from './arguments/options.js'
import { toBytes, toInteger, toNumber } from './arguments/values.js'
import { autoSync } from './auto-sync.js'
import { CheckedClient } from './checked-client.js'
import type { ClientOptions, EtcdClient } from './client.js'
import { Election } from './concurrency/election.js'
import { Lock, type LockOptions } from './concurrency/lock.js'
import { type Store, type TransactOptions, transact } from './concurrency/retried-transaction.js'
import { AS_TEXT, type Entry } from './entry.js'
import { JsonClient } from './json-client.js'
import type { Keys, Text } from './keys.js'
import { Lease } from './lease/lease.js'
import { type RegisterOptions, Registration } from './lease/registration.js'
import { METHODS } from './methods.js'
import { Namespace } from './namespace.js'
import { count, type Listing, type ListOptions, list, type ReadOptions, scan } from './reads.js'
import type { Scope } from './scope.js'
import {
  operationResult,
  type Transaction,
  type TransactionResult,
  transactionRequest,
} from './transaction.js'
import { Changes, type WatchKeysOptions } from './watch/changes.js'
import { LiveMap } from './watch/live-map.js'
import { deleteKeys, type PutOptions, put } from './writes.js'

/** The default timeout of a call. */
const TIMEOUT_MS = 5000
/**
 * The default interval and timeout of keepalive pings. Without them, a watch would wait forever on
 * a connection that was dropped silently.
 */
const KEEP_ALIVE_MS = 30_000
const KEEP_ALIVE_TIMEOUT_MS = 10_000

export interface SimpleClientOptions extends ClientOptions {
  /** Timeout of a call in ms, including the wait for a connection. Default: 5000. */
  readonly timeoutMs?: number | undefined
  /** A prefix for all keys, locks and elections, as with `namespace()`. Default: none. */
  readonly namespace?: Text | undefined
  /**
   * Interval in ms at which the endpoints are replaced with the client URLs that the voting members
   * advertise. Default: 0, never.
   */
  readonly autoSyncIntervalMs?: number | undefined
}

/** The connection of a client, and the namespace that the client has on it. */
class Binding {
  readonly rpc: EtcdClient
  readonly scope: Scope

  constructor(rpc: EtcdClient, scope: Scope) {
    this.rpc = rpc
    this.scope = scope
  }
}

function bindingOf(options: SimpleClientOptions): Binding {
  if (options instanceof Binding) return options
  const checked = toClientOptions(options)
  const { keepAliveTimeMs = KEEP_ALIVE_MS, keepAliveTimeoutMs = KEEP_ALIVE_TIMEOUT_MS } = checked
  const timeoutMs = toNumber(options.timeoutMs ?? TIMEOUT_MS, 'connect(): timeoutMs')
  const namespace = Namespace.ROOT.nested(toBytes(options.namespace ?? '', 'connect(): namespace'))
  const intervalMs = toInteger(options.autoSyncIntervalMs ?? 0, 'connect(): autoSyncIntervalMs', 0)
  if (intervalMs > 0 && checked.transport !== undefined)
    throw new TypeError('connect(): autoSyncIntervalMs needs endpoints, and not a transport')
  const rpc = new CheckedClient({ ...checked, keepAliveTimeMs, keepAliveTimeoutMs })
  const { closing } = rpc
  if (intervalMs > 0) void autoSync(rpc, { ...checked, intervalMs, timeoutMs, closing })
  return new Binding(rpc, { client: rpc.unchecked, namespace, closing, callOptions: { timeoutMs } })
}

/**
 * A high-level etcd client for Node.js programs. A call rejects with a TypeError if an argument is
 * invalid, and with a ClientError if the request fails.
 */
export class SimpleClient {
  /** The complete gRPC API, including members, users and maintenance. It ignores namespaces. */
  readonly rpc: EtcdClient
  readonly #scope: Scope

  /** Throws if an option is invalid or a certificate cannot be read. */
  constructor(options: SimpleClientOptions) {
    const { rpc, scope } = bindingOf(options)
    this.rpc = rpc
    this.#scope = scope
  }

  /**
   * A client that adds `prefix` to all keys and to the names of locks and elections, and removes it
   * from results. It shares this client's connections, so closing either client closes both.
   */
  namespace(prefix: Text): SimpleClient {
    const namespace = this.#scope.namespace.nested(toBytes(prefix, 'namespace(): the prefix'))
    return new SimpleClient(new Binding(this.rpc, { ...this.#scope, namespace }) as object)
  }

  /**
   * A client for JSON values in the same namespace. `validate` runs on every value that is read or
   * written, and must return the value or throw.
   */
  json<Value = unknown>(validate?: (value: unknown) => Value): JsonClient<Value> {
    return new JsonClient(this.#scope, validate)
  }

  /** The entry of a key, or `undefined`. */
  async get(key: Text, options: ReadOptions = {}): Promise<Entry | undefined> {
    return (await list('get()', this.#scope, key, options, AS_TEXT)).entries[0]
  }

  /** Entries in the order of their keys. */
  async list(keys: Keys, options: ListOptions = {}): Promise<Entry[]> {
    return (await list('list()', this.#scope, keys, options, AS_TEXT)).entries
  }

  /** The entries of a key or a range, and the revision of the read even if there are none. */
  async listWithRevision(keys: Keys, options: ListOptions = {}): Promise<Listing> {
    return list('listWithRevision()', this.#scope, keys, options, AS_TEXT)
  }

  /**
   * Like `list`, but paginated, for ranges that do not fit in memory. All pages use one revision.
   */
  scan(keys: Keys, options: ListOptions = {}): AsyncGenerator<Entry, void, void> {
    return scan(this.#scope, keys, options, AS_TEXT)
  }

  count(keys: Keys, options: ReadOptions = {}): Promise<number> {
    return count(this.#scope, keys, options)
  }

  /** Stores a value, and returns the revision of the write. */
  put(key: Text, value: Text, options: PutOptions = {}): Promise<number> {
    return put(this.#scope, key, value, options)
  }

  /** Deletes keys, and returns their number. */
  delete(keys: Keys, options: RequestOptions = {}): Promise<number> {
    return deleteKeys(this.#scope, keys, options)
  }

  /** Runs `do` atomically if all conditions hold, and `else` otherwise. */
  async txn(transaction: Transaction, options: RequestOptions = {}): Promise<TransactionResult> {
    const { client, namespace, callOptions } = this.#scope
    const request = transactionRequest(namespace, transaction)
    const given = requestOptions('txn()', options, callOptions)
    const { succeeded, header, responses } = await client.call(METHODS.txn, request, given)
    return {
      succeeded,
      revision: header?.revision ?? 0,
      results: responses.map((response) => operationResult(response, namespace)),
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
    return transact(this.#scope, work, options)
  }

  /** Watches keys from now on, or from a revision. The watch resumes after a lost connection. */
  watch(keys: Keys, options: WatchKeysOptions = {}): Changes {
    return new Changes(this.#scope, keys, options, AS_TEXT)
  }

  /** Loads the keys into a map that follows their changes. The option `signal` closes the map. */
  liveMap(keys: Keys, options: RequestOptions = {}): Promise<LiveMap> {
    return LiveMap.open(this.#scope, keys, options, AS_TEXT)
  }

  /**
   * A lease that is renewed until it is revoked or the client is closed. The options apply to the
   * grant, not to the renewals.
   */
  async lease(ttlSeconds: number, options: RequestOptions = {}): Promise<Lease> {
    const { client, callOptions } = this.#scope
    const ttl = toInteger(ttlSeconds, 'lease(): the TTL in seconds', 0)
    return Lease.grant(client, ttl, requestOptions('lease()', options, callOptions), callOptions)
  }

  /**
   * Puts a key with a lease, keeps it alive, and puts it again if it expires or is deleted. The
   * options `signal` and `timeoutMs` apply to the first put.
   */
  register(key: Text, value: Text, options: RegisterOptions = {}): Promise<Registration> {
    return Registration.open(this.#scope, key, value, options)
  }

  /** Waits until the lock of this name is acquired. */
  lock(name: Text, options: LockOptions = {}): Promise<Lock> {
    return Lock.take(this.#scope, name, options)
  }

  /** The lock of this name if it is free, otherwise `undefined`. */
  tryLock(name: Text, options: LockOptions = {}): Promise<Lock | undefined> {
    return Lock.tryTake(this.#scope, name, options)
  }

  /** The election of this name, to campaign in or to observe. */
  election(name: Text): Election {
    return new Election(this.#scope, name)
  }

  /** Cancels all calls, watches and lease renewals. */
  close(): Promise<void> {
    return this.rpc.close()
  }

  /** Closes the client at the end of an `await using` scope. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

/** A client of the members at these endpoints. It connects with its first call. */
export const connect = (options: SimpleClientOptions): SimpleClient => new SimpleClient(options)
