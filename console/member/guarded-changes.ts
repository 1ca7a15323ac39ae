import { type ByteString, toBase64 } from '../data/byte-string.js'
import { countOf, countText } from '../data/format-numbers.js'
import { CallFailure, type MemberClient } from './member-client.js'
import type { TxnResponse } from './messages.js'

/** etcd's default limits are 128 operations per transaction and 1.5 MiB per request. */
const OPERATIONS_MAX = 100
const BYTES_MAX = 512 * 1024

/** A put if there is a value, else a deletion. */
export interface GuardedChange {
  readonly key: ByteString
  /** The mod_revision that the key must still have; 0 = the key must not exist. */
  readonly seenRevision: string
  readonly value?: ByteString
  /** `0` = no lease; undefined = an existing key keeps its lease. */
  readonly lease?: string | undefined
}

/** Batches conditional writes to many keys into transactions within etcd's size limits. */
export class GuardedChanges {
  readonly #calls: MemberClient
  #pending: GuardedChange[] = []
  #pendingBytes = 0
  #done = 0
  #lastDone: GuardedChange | undefined
  #inDoubt: readonly GuardedChange[] = []

  constructor(calls: MemberClient) {
    this.#calls = calls
  }

  /** The number of changes committed so far. */
  get done(): number {
    return this.#done
  }

  get lastDone(): GuardedChange | undefined {
    return this.#lastDone
  }

  /** The changes of a transaction that got no response, and may or may not have been committed. */
  get inDoubt(): readonly GuardedChange[] {
    return this.#inDoubt
  }

  /** Adds the progress to an error. `what` follows the count: `of 9 keys were written`. */
  failure(cause: unknown, what: string): Error {
    const reason = cause instanceof Error ? cause.message : String(cause)
    const { length } = this.#inDoubt
    const doubt =
      length === 0 ? '' : ` The outcome for the next ${countOf(length, 'key')} is unknown.`
    return new Error(`${countText(this.#done)} ${what}.${doubt} Cause: ${reason}`, { cause })
  }

  /** Changes passed in one call are committed in the same transaction. */
  async add(...changes: readonly GuardedChange[]): Promise<void> {
    const bytes = changes.reduce((sum, { key, value = '' }) => sum + key.length + value.length, 0)
    const isFull =
      this.#pending.length + changes.length > OPERATIONS_MAX ||
      this.#pendingBytes + bytes > BYTES_MAX
    if (isFull) await this.flush()
    this.#pending.push(...changes)
    this.#pendingBytes += bytes
  }

  /**
   * Rejects if a key has changed since it was read. None of the pending changes is then applied.
   */
  async flush(): Promise<void> {
    const changes = this.#pending
    this.#pending = []
    this.#pendingBytes = 0
    if (changes.length === 0) return
    const compare = changes.map(({ key, seenRevision }) => ({
      target: 'MOD',
      result: 'EQUAL',
      mod_revision: seenRevision,
      key: toBase64(key),
    }))
    const success = changes.map(operationOf)
    const { succeeded } = await this.#calls
      .call<TxnResponse>('kv/txn', { compare, success })
      .catch((error: unknown) => {
        if (!isRejection(error)) this.#inDoubt = changes
        throw error
      })
    if (succeeded !== true) throw new Error('Another client has changed one of the keys.')
    this.#done += changes.length
    this.#lastDone = changes.at(-1)
  }
}

/** Whether the member responded that it did not apply a request. */
const isRejection = (error: unknown): boolean =>
  error instanceof CallFailure && error.kind !== 'unreachable' && error.kind !== 'late'

function operationOf({ key, seenRevision, value, lease }: GuardedChange): unknown {
  if (value === undefined) return { request_delete_range: { key: toBase64(key) } }
  // A put without a lease would detach the key from its lease.
  const keepLease = seenRevision === '0' ? {} : { ignore_lease: true }
  const leaseFields = lease === undefined ? keepLease : { lease }
  return { request_put: { key: toBase64(key), value: toBase64(value), ...leaseFields } }
}
