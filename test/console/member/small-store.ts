import type { Calls } from '../../../console/member/lost-response.js'
import type { KeyValue } from '../../../console/member/messages.js'
import { fromBase64, toBase64 } from '../../../src/base/bytes/byte-string.js'

interface Range {
  readonly key: string
  readonly range_end?: string
  readonly limit?: number
  readonly revision?: string
}
interface Txn {
  readonly compare?: readonly Readonly<{ key: string; mod_revision: string }>[]
  readonly success: readonly Readonly<{
    request_put?: Readonly<{ key: string; value: string; lease?: string }>
    request_delete_range?: Readonly<{ key: string }>
    request_range?: Range
  }>[]
}

/** A mock of the KV calls that the console makes, with a copy of the keys for each revision. */
export class SmallStore {
  /** By revision, from 1 on. */
  readonly #states: Map<string, KeyValue>[] = [new Map(), new Map()]
  readonly transactions: Txn[] = []
  /** Runs before each transaction that writes. */
  beforeWrite: () => void = () => undefined
  /** Runs after such a transaction. It throws to lose the response. */
  afterWrite: () => void = () => undefined

  get revision(): number {
    return this.#states.length - 1
  }

  readonly calls = {
    call: async (path: string, body: unknown) => {
      if (path === 'kv/range') return this.#range(body as Range)
      return this.#txn(body as Txn)
    },
  } as Calls

  /** Undefined deletes the key. */
  set(key: string, value: string | undefined, lease?: string): void {
    this.#states.push(new Map(this.#states.at(-1)))
    this.#amend(key, value, lease)
  }

  /** Changes a key within the newest revision. */
  #amend(key: string, value: string | undefined, lease?: string): void {
    const next = this.#states.at(-1) ?? new Map<string, KeyValue>()
    const mod_revision = String(this.revision)
    const create_revision = next.get(key)?.create_revision ?? mod_revision
    const held = lease === undefined || lease === '0' ? {} : { lease }
    const entry = {
      key: toBase64(key),
      value: toBase64(value ?? ''),
      create_revision,
      mod_revision,
    }
    if (value === undefined) next.delete(key)
    else next.set(key, { ...entry, ...held })
  }

  all(): Record<string, string> {
    const entries = [...(this.#states.at(-1) ?? [])].sort(([a], [b]) => (a < b ? -1 : 1))
    return Object.fromEntries(entries.map(([key, { value }]) => [key, fromBase64(value)]))
  }

  leaseOf(key: string): string | undefined {
    return this.#states.at(-1)?.get(key)?.lease
  }

  #range({ key, range_end, limit = Infinity, revision }: Range) {
    const state = this.#states[Number(revision ?? this.revision)] ?? new Map<string, KeyValue>()
    const from = fromBase64(key)
    const end = range_end === undefined ? `${from}\0` : fromBase64(range_end)
    const found = [...state.keys()]
      .filter((one) => one >= from && (end === '\0' || one < end))
      .sort()
    const kvs = found.slice(0, limit).map((one) => state.get(one))
    const header = { revision: String(this.revision) }
    return { header, kvs, more: kvs.length < found.length, count: String(found.length) }
  }

  #txn(txn: Txn) {
    if (txn.compare !== undefined) this.beforeWrite()
    this.transactions.push(txn)
    const state = this.#states.at(-1)
    const succeeded = (txn.compare ?? []).every(
      ({ key, mod_revision }) =>
        (state?.get(fromBase64(key))?.mod_revision ?? '0') === mod_revision,
    )
    const responses = txn.success.map(({ request_range: range }) => ({
      ...(range !== undefined && { response_range: this.#range(range) }),
    }))
    if (succeeded && txn.compare !== undefined) this.#states.push(new Map(state))
    for (const { request_put: put, request_delete_range: range } of succeeded ? txn.success : []) {
      if (put !== undefined) this.#amend(fromBase64(put.key), fromBase64(put.value), put.lease)
      if (range !== undefined) this.#amend(fromBase64(range.key), undefined)
    }
    if (txn.compare !== undefined) this.afterWrite()
    return { header: { revision: String(this.revision) }, succeeded, responses }
  }
}
