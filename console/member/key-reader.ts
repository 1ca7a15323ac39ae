import {
  type ByteString,
  fromBase64,
  prefixEnd,
  toBase64,
} from '../../src/base/bytes/byte-string.js'
import { readInParts } from '../../src/key-restore/key-store.js'
import { type Entry, entriesOf, type Level, type LevelPage } from '../data/keys/key-level.js'
import type { Calls } from './lost-response.js'
import { CallFailure } from './member-client.js'
import type { KeyValue, RangeResponse, TxnResponse } from './messages.js'

const KEYS_PER_REQUEST = 200
/** Entries that a level shows before it offers to load more. */
const ENTRIES_PER_PAGE = 100
/** Maximum number of requests per page. A large folder takes one, even with millions of keys. */
const REQUESTS_PER_PAGE = 100
/** etcd's default limit is 128 operations per transaction. */
const COUNTS_PER_REQUEST = 100

interface KeyReaderOptions {
  readonly calls: Calls
  readonly signal?: AbortSignal
  /** The revision to read at; undefined = the current one. */
  readonly revision?: string | undefined
  /** Reads the member's local data, which may be stale but needs no quorum. */
  readonly isSerializable?: boolean
}

/** Whether a read failed because its revision has been compacted. */
export const isCompacted = (error: unknown): boolean =>
  error instanceof CallFailure && error.message.includes('has been compacted')

/** Reads keys level by level, never a whole range. */
export class KeyReader {
  readonly #options: KeyReaderOptions

  constructor(options: KeyReaderOptions) {
    this.#options = options
  }

  /** The next entries of a level, starting at the key `from`. */
  async page(level: Level, from = level.prefix): Promise<LevelPage> {
    const entries: Entry[] = []
    let next: ByteString | undefined = from
    for (let request = 0; next !== undefined && request < REQUESTS_PER_PAGE; request++) {
      const { kvs = [], more = false } = await this.#range({
        // etcd rejects an empty key.
        key: toBase64(next === '' ? '\0' : next),
        range_end: toBase64(prefixEnd(level.prefix)),
        limit: KEYS_PER_REQUEST,
        keys_only: true,
      })
      const keys = kvs.map(({ key }) => fromBase64(key))
      const page = entriesOf(level, keys, more)
      const revisions = new Map(keys.map((key, at) => [key, kvs[at]?.mod_revision]))
      for (const entry of page.entries)
        entries.push(
          entry.kind === 'key' ? { ...entry, modRevision: revisions.get(entry.key) } : entry,
        )
      next = page.next
      if (entries.length >= ENTRIES_PER_PAGE) break
    }
    return { entries, next }
  }

  /** How many keys begin with each prefix. */
  async counts(prefixes: readonly ByteString[]): Promise<Map<ByteString, number>> {
    const counts = new Map<ByteString, number>()
    for (let at = 0; at < prefixes.length; at += COUNTS_PER_REQUEST) {
      const part = prefixes.slice(at, at + COUNTS_PER_REQUEST)
      const ranges = part.map((prefix) => ({
        key: toBase64(prefix || '\0'),
        range_end: toBase64(prefixEnd(prefix)),
        count_only: true,
      }))
      const responses = await this.#ranges(ranges)
      for (const [index, prefix] of part.entries())
        counts.set(prefix, Number(responses[index]?.count ?? 0))
    }
    return counts
  }

  /** The cluster's revision. The read needs permission for the first key of the prefix only. */
  async currentRevision(prefix: ByteString): Promise<string> {
    const { header } = await this.#range({ key: toBase64(prefix || '\0'), count_only: true })
    return header.revision ?? '0'
  }

  /** One key with its value; undefined = it does not exist. */
  async get(key: ByteString, revision?: string): Promise<KeyValue | undefined> {
    const at = revision === undefined ? {} : { revision }
    return (await this.#range({ key: toBase64(key), ...at })).kvs?.[0]
  }

  /** The revision of a key's last change, without its value; undefined = it does not exist. */
  async modRevisionOf(key: ByteString): Promise<string | undefined> {
    return (await this.#range({ key: toBase64(key), keys_only: true })).kvs?.[0]?.mod_revision
  }

  /** Several keys with their values; undefined = the key does not exist. */
  async getAll(keys: readonly ByteString[]): Promise<readonly (KeyValue | undefined)[]> {
    const responses = await this.#ranges(keys.map((key) => ({ key: toBase64(key) })))
    return responses.map((response) => response?.kvs?.[0])
  }

  #ranges(requests: readonly object[]): Promise<readonly (RangeResponse | undefined)[]> {
    const { calls, signal, revision, isSerializable: serializable = false } = this.#options
    return readInParts(requests, async (part) => {
      const success = part.map((one) => ({ request_range: { ...one, serializable, revision } }))
      const { responses = [] } = await calls.call<TxnResponse>('kv/txn', { success }, signal)
      return responses.map(({ response_range }) => response_range)
    })
  }

  #range(request: Readonly<Record<string, unknown>>): Promise<RangeResponse> {
    const { calls, signal, revision, isSerializable = false } = this.#options
    const options = { serializable: isSerializable, ...(revision !== undefined && { revision }) }
    return calls.call('kv/range', { ...options, ...request }, signal)
  }
}
