import { latin1FromBytes } from '../../base/bytes/latin1.js'
import { errors } from '../../base/errors.js'
import { revision } from '../../base/ids.js'
import { STATUS } from '../../net/grpc/status.js'
import { sleep } from '../../platform/timers.js'
import { RangeRequest, RequestOp, TxnRequest } from '../../wire/rpc.js'
import { checkOptions, type RequestOptions, requestOptions } from '../arguments/options.js'
import { invalid, toArray, toBytes, toChoice, toInteger, toLeaseId } from '../arguments/values.js'
import type { CallOptions } from '../calls.js'
import { ClientError } from '../client-error.js'
import { type Entry, entryOf } from '../entry.js'
import { type Text, textOf } from '../keys.js'
import type { Lease } from '../lease/lease.js'
import { METHODS } from '../methods.js'
import type { Scope } from '../scope.js'
import { type Condition, type Operation, transactionRequest } from '../transaction.js'

/**
 * Which concurrent changes cause a retry.
 * - `serializable-snapshot`: a change of any key that was read or written.
 * - `serializable`: a change of any key that was read. All reads use one revision.
 * - `repeatable-reads`: a change of any key that was read.
 * - `read-committed`: none.
 */
export type Isolation =
  | 'serializable-snapshot'
  | 'serializable'
  | 'repeatable-reads'
  | 'read-committed'

const ISOLATIONS: readonly Isolation[] = [
  'serializable-snapshot',
  'serializable',
  'repeatable-reads',
  'read-committed',
]

export interface TransactOptions extends RequestOptions {
  /** Default: `serializable-snapshot`. */
  readonly isolation?: Isolation
  /** Keys to read in advance, in one call. */
  readonly prefetch?: readonly Text[]
  /** Maximum number of attempts on conflicts. Default: 1000. */
  readonly attemptsMax?: number
}

/** The view of the store inside a transaction that is retried on conflicts. */
export interface Store {
  /** The value of a key as UTF-8, including this transaction's own writes. */
  get(key: Text): Promise<string | undefined>
  /** The stored entry of a key with its metadata. It excludes this transaction's own writes. */
  entry(key: Text): Promise<Entry | undefined>
  put(key: Text, value: Text, options?: Readonly<{ lease?: bigint | Lease }>): void
  delete(key: Text): void
}

const OPTIONS = ['isolation', 'prefetch', 'attemptsMax']
const ATTEMPTS_MAX = 1000
/** After this many conflicts, each retry waits for a random backoff. */
const BACKOFF_AFTER = 3
const BACKOFF_MS_MAX = 50

/** Keys per read call. Servers limit the number of operations in a transaction. */
const READS_MAX = 100

interface Write {
  readonly key: Text
  /** Undefined = the key is deleted. */
  readonly value: Uint8Array | undefined
  readonly operation: Operation
}

interface Read {
  readonly key: Text
  readonly entry: Entry | undefined
}

/** One attempt, with its read set and write set. */
class Attempt implements Store {
  readonly #scope: Scope
  readonly #isolation: Isolation
  readonly #options: CallOptions
  readonly #reads = new Map<string, Read>()
  readonly #writes = new Map<string, Write>()
  /** The revision of the first read; 0 = there was none. */
  #revision = 0
  #isCommitting = false

  constructor(scope: Scope, isolation: Isolation, options: CallOptions) {
    this.#scope = scope
    this.#isolation = isolation
    this.#options = options
  }

  async get(key: Text): Promise<string | undefined> {
    const written = this.#writes.get(latin1FromBytes(toBytes(key, 'store.get(): the key')))
    if (written === undefined) return (await this.entry(key))?.value
    return written.value === undefined ? undefined : textOf(written.value)
  }

  async entry(key: Text): Promise<Entry | undefined> {
    const bytes = toBytes(key, 'store.entry(): the key')
    const name = latin1FromBytes(bytes)
    if (!this.#reads.has(name)) await this.#readTogether([bytes])
    return this.#reads.get(name)?.entry
  }

  put(key: Text, value: Text, options: Readonly<{ lease?: bigint | Lease }> = {}): void {
    checkOptions('store.put()', options, ['lease'])
    const bytes = toBytes(value, 'store.put(): the value')
    const lease = toLeaseId(options.lease, 'store.put(): lease')
    this.#buffer('store.put()', { key, value: bytes, operation: { put: key, value: bytes, lease } })
  }

  delete(key: Text): void {
    this.#buffer('store.delete()', { key, value: undefined, operation: { delete: key } })
  }

  #buffer(call: string, write: Write): void {
    if (this.#isCommitting)
      throw new TypeError(
        `${call}: the function given to transact() has already returned. Await all of its work.`,
      )
    this.#writes.set(latin1FromBytes(toBytes(write.key, `${call}: the key`)), write)
  }

  async read(keys: readonly Uint8Array[]): Promise<void> {
    for (let at = 0; at < keys.length; at += READS_MAX)
      await this.#readTogether(keys.slice(at, at + READS_MAX))
  }

  /** With serializable isolation, all reads use the revision of the first read. */
  async #readTogether(keys: readonly Uint8Array[]): Promise<void> {
    const { client, namespace } = this.#scope
    const isSnapshot = this.#isolation.startsWith('serializable')
    const at = revision(isSnapshot ? this.#revision : 0)
    const success = keys.map((key) => {
      const requestRange = RangeRequest.create({ key: namespace.key(key), revision: at })
      return RequestOp.create({ requestRange })
    })
    const request = TxnRequest.create({ success })
    const { header, responses } = await client.call(METHODS.txn, request, this.#options)
    if (this.#revision === 0) this.#revision = header?.revision ?? 0
    for (const [index, key] of keys.entries()) {
      const name = latin1FromBytes(key)
      const kv = responses[index]?.responseRange?.kvs[0]
      const entry = kv === undefined ? undefined : entryOf(kv, namespace)
      // Concurrent reads of one key return the same entry.
      if (!this.#reads.has(name)) this.#reads.set(name, { key, entry })
    }
  }

  /** Commits the writes. Returns false on a conflict. */
  async write(): Promise<boolean> {
    const { client, namespace } = this.#scope
    this.#isCommitting = true
    const request = transactionRequest(namespace, {
      if: [...this.#readConditions(), ...this.#writeConditions()],
      do: [...this.#writes.values()].map(({ operation }) => operation),
    })
    return (await client.call(METHODS.txn, request, this.#options)).succeeded
  }

  #readConditions(): Condition[] {
    if (this.#isolation === 'read-committed') return []
    return [...this.#reads.values()].map(({ key, entry }) => ({
      key,
      modRevision: entry?.modRevision ?? 0,
    }))
  }

  #writeConditions(): Condition[] {
    if (this.#isolation !== 'serializable-snapshot' || this.#revision === 0) return []
    const modRevision = this.#revision + 1
    return [...this.#writes.values()].map(({ key }) => ({ key, is: '<', modRevision }))
  }
}

/**
 * Runs `work` and commits its writes if there was no conflict; otherwise runs it again. Resolves to
 * the result of the last run.
 */
export async function transact<Result>(
  scope: Scope,
  work: (store: Store) => Promise<Result> | Result,
  options: TransactOptions,
): Promise<Result> {
  if (typeof work !== 'function')
    throw invalid('transact(): the first argument', 'a function, such as async (store) => {}', work)
  const callOptions = requestOptions('transact()', options, scope.callOptions, OPTIONS)
  const { signal } = callOptions
  const isolation = toChoice(options.isolation, 'transact(): isolation', ISOLATIONS)
  const attemptsMax = toInteger(options.attemptsMax ?? ATTEMPTS_MAX, 'transact(): attemptsMax', 1)
  const prefetch = toArray(options.prefetch, 'transact(): prefetch').map((key) =>
    toBytes(key, 'transact(): a key in prefetch'),
  )
  for (let count = 1; count <= attemptsMax; count += 1) {
    const attempt = new Attempt(scope, isolation, callOptions)
    try {
      if (prefetch.length > 0) await attempt.read(prefetch)
      const result = await work(attempt)
      if (await attempt.write()) return result
    } catch (error) {
      // The revision of the first read was compacted, so later reads cannot use it.
      const isGone = error instanceof ClientError && error.message === errors.COMPACTED.message
      if (!isGone) throw error
    }
    if (count > BACKOFF_AFTER) await sleep(Math.random() * BACKOFF_MS_MAX, signal)
  }
  const message = `others have changed the same keys in each of ${attemptsMax} attempts`
  throw new ClientError({ status: STATUS.ABORTED, message })
}
