import { type ByteString, prefixEnd, toBase64 } from '../data/byte-string.js'
import type { MemberClient } from './member-client.js'
import type { KeyValue, TxnResponse } from './messages.js'

/** The outcome of a write that applies only if the key is unchanged since it was read. */
export type WriteOutcome =
  | Readonly<{ kind: 'written'; revision: string; deleted: number }>
  /** `now` is the key's current state; undefined = it does not exist. */
  | Readonly<{ kind: 'changed'; now: KeyValue | undefined }>

type Operation = Readonly<Record<string, unknown>>

/** Writes keys with compare-and-swap on their revision. */
export class KeyWriter {
  readonly #calls: MemberClient

  constructor(calls: MemberClient) {
    this.#calls = calls
  }

  /** `seenRevision` is the key's mod_revision when it was read; 0 = it did not exist. */
  put(
    key: ByteString,
    change: Readonly<{ value: ByteString; seenRevision: string; lease?: string }>,
  ): Promise<WriteOutcome> {
    const { value, seenRevision, lease } = change
    // A put without a lease would detach the key from its lease.
    const keepLease = seenRevision === '0' ? {} : { ignore_lease: true }
    const request_put = {
      key: toBase64(key),
      value: toBase64(value),
      ...(lease === undefined ? keepLease : { lease }),
    }
    return this.#guarded(key, seenRevision, { request_put })
  }

  delete(key: ByteString, seenRevision: string): Promise<WriteOutcome> {
    const request_delete_range = { key: toBase64(key) }
    return this.#guarded(key, seenRevision, { request_delete_range })
  }

  /** Deletes all keys with the prefix, unless one of them has changed since `revision`. */
  async deletePrefix(prefix: ByteString, revision: string): Promise<WriteOutcome> {
    const range = {
      key: toBase64(prefix === '' ? '\0' : prefix),
      range_end: toBase64(prefixEnd(prefix)),
    }
    const mod_revision = String(BigInt(revision) + 1n)
    const compare = [{ target: 'MOD', result: 'LESS', mod_revision, ...range }]
    const success = [{ request_delete_range: range }]
    return outcomeOf(await this.#calls.call<TxnResponse>('kv/txn', { compare, success }))
  }

  async #guarded(
    key: ByteString,
    mod_revision: string,
    operation: Operation,
  ): Promise<WriteOutcome> {
    const encoded = toBase64(key)
    const compare = [{ target: 'MOD', result: 'EQUAL', mod_revision, key: encoded }]
    const failure = [{ request_range: { key: encoded } }]
    const body = { compare, success: [operation], failure }
    return outcomeOf(await this.#calls.call<TxnResponse>('kv/txn', body))
  }
}

function outcomeOf({ header, succeeded, responses = [] }: TxnResponse): WriteOutcome {
  const [first] = responses
  if (succeeded !== true) return { kind: 'changed', now: first?.response_range?.kvs?.[0] }
  const deleted = Number(first?.response_delete_range?.deleted ?? 0)
  return { kind: 'written', revision: header.revision ?? '0', deleted }
}
