import {
  type ByteString,
  fromBase64,
  keyAfter,
  prefixEnd,
  toBase64,
} from '../../src/base/bytes/byte-string.js'
import type { Calls } from './lost-response.js'
import type { KeyValue, RangeResponse } from './messages.js'

/** The limit of the first request. Later limits aim at responses of `RESPONSE_CHARACTERS`. */
const FIRST_KEYS = 50
const RESPONSE_CHARACTERS = 1024 * 1024
/** The limit grows by at most this factor per request, because later values may be larger. */
const GROWTH = 4
/** The JSON overhead per key in a response. */
const FRAME_CHARACTERS = 100

export interface KeyScanOptions {
  readonly calls: Calls
  readonly signal: AbortSignal
  readonly prefix: ByteString
  /** Undefined = the revision that is current when the scan starts. */
  readonly revision?: string | undefined
  /** The first key; undefined = the first with the prefix. */
  readonly from?: ByteString | undefined
  readonly isKeysOnly?: boolean
  /** Reads the member's local data, which may be stale but needs no quorum. */
  readonly isSerializable?: boolean
}

export interface KeyScanPart {
  readonly keys: readonly KeyValue[]
  /** The revision of the whole scan. */
  readonly revision: string
  /** The number of keys in this page and all later ones. */
  readonly remaining: number
}

/** Reads all keys with a prefix at one revision, page by page. */
export async function* scanKeys(options: KeyScanOptions): AsyncGenerator<KeyScanPart, void, void> {
  const { calls, signal, prefix, isKeysOnly = false } = options
  let { revision, from = prefix } = options
  let limit = FIRST_KEYS
  for (;;) {
    const request = {
      // etcd rejects an empty key.
      key: toBase64(from === '' ? '\0' : from),
      range_end: toBase64(prefixEnd(prefix)),
      limit,
      keys_only: isKeysOnly,
      ...(options.isSerializable === true && { serializable: true }),
      ...(revision !== undefined && { revision }),
    }
    const response = await calls.call<RangeResponse>('kv/range', request, signal)
    const { header, kvs = [], more = false, count = '0' } = response
    revision ??= header.revision ?? '0'
    yield { keys: kvs, revision, remaining: Number(count) }
    const last = kvs.at(-1)
    if (!more || last === undefined) return
    from = keyAfter(fromBase64(last.key))
    const characters = kvs.reduce(
      (sum, { key, value = '' }) => sum + key.length + value.length + FRAME_CHARACTERS,
      0,
    )
    limit = Math.min(limit * GROWTH, Math.ceil((limit * RESPONSE_CHARACTERS) / characters))
  }
}
