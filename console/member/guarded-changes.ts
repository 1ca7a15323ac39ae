import { type ByteString, toBase64 } from '../data/byte-string.js'
import type { MemberCalls } from './member-calls.js'
import type { TxnAnswer } from './messages.js'

/** etcd's default for the operations of a transaction is 128, for the bytes of a request 1.5 MiB. */
const OPERATIONS_MAX = 100
const BYTES_MAX = 512 * 1024

/** A put if there is a value, else a deletion. */
export interface GuardedChange {
  readonly key: ByteString
  /** The mod_revision that the key must still have; 0 = it must not be there. */
  readonly seenRevision: string
  readonly value?: ByteString
  /** Undefined = an existing key keeps its own. */
  readonly lease?: string | undefined
}

/** Changes that belong to many keys, in transactions of a size that etcd takes. */
export class GuardedChanges {
  readonly #calls: MemberCalls
  #waiting: GuardedChange[] = []
  #waitingBytes = 0
  #done = 0

  constructor(calls: MemberCalls) {
    this.#calls = calls
  }

  /** How many changes were made. */
  get done(): number {
    return this.#done
  }

  /** Changes that are given together are made together. */
  async add(...changes: readonly GuardedChange[]): Promise<void> {
    const bytes = changes.reduce((sum, { key, value = '' }) => sum + key.length + value.length, 0)
    const isFull =
      this.#waiting.length + changes.length > OPERATIONS_MAX ||
      this.#waitingBytes + bytes > BYTES_MAX
    if (isFull) await this.flush()
    this.#waiting.push(...changes)
    this.#waitingBytes += bytes
  }

  /** Rejects when a key has changed since it was read: then none of those that waited is changed. */
  async flush(): Promise<void> {
    const changes = this.#waiting
    this.#waiting = []
    this.#waitingBytes = 0
    if (changes.length === 0) return
    const compare = changes.map(({ key, seenRevision }) => ({
      target: 'MOD',
      result: 'EQUAL',
      mod_revision: seenRevision,
      key: toBase64(key),
    }))
    const success = changes.map(operationOf)
    const { succeeded } = await this.#calls.call<TxnAnswer>('kv/txn', { compare, success })
    if (succeeded !== true)
      throw new Error('Keys were changed meanwhile. The rest was left as it is.')
    this.#done += changes.length
  }
}

function operationOf({ key, seenRevision, value, lease }: GuardedChange): unknown {
  if (value === undefined) return { request_delete_range: { key: toBase64(key) } }
  // A put without a lease would take the key's lease away.
  const kept = seenRevision === '0' ? {} : { ignore_lease: true }
  const held = lease === undefined ? kept : { lease }
  return { request_put: { key: toBase64(key), value: toBase64(value), ...held } }
}
