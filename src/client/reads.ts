/** The read calls, shared by the clients for text and for JSON values. */
import { revision } from '../base/ids.js'
import type { RangeRequest, RangeResponse } from '../wire/rpc.js'
import { type RequestOptions, requestOptions } from './arguments/options.js'
import { toBounds } from './arguments/selectors.js'
import { toFlag, toInteger } from './arguments/values.js'
import type { CallOptions } from './calls.js'
import type { CoreClient } from './client.js'
import { type Decoder, Entry } from './entry.js'
import type { Keys } from './keys.js'
import { METHODS } from './methods.js'
import type { Scope } from './scope.js'

export interface ReadOptions extends RequestOptions {
  /** The revision to read at. Default: the current one. */
  readonly revision?: number
  /** Read the member's local state. That is faster, but may be stale. Default: false. */
  readonly serializable?: boolean
}

export interface ListOptions extends ReadOptions {
  /** The maximum number of entries. Default: all. */
  readonly limit?: number
  /** Omit the values. Default: false. */
  readonly keysOnly?: boolean
}

/** The result of `listWithRevision`. */
export interface Listing<Value = string> {
  readonly entries: Entry<Value>[]
  /** The revision at which the entries were read. Watch from this revision plus one. */
  readonly revision: number
}

/** The page size of `scan`. */
const PAGE_ENTRIES = 500
const OPTIONS = ['revision', 'serializable', 'limit', 'keysOnly']

interface Read {
  readonly request: Pick<
    RangeRequest,
    'key' | 'rangeEnd' | 'revision' | 'serializable' | 'limit' | 'keysOnly'
  >
  readonly callOptions: CallOptions
}

function readOf(call: string, scope: Scope, keys: Keys, options: ListOptions): Read {
  const { key, rangeEnd } = toBounds(keys, call, scope.namespace)
  const callOptions = requestOptions(call, options, scope.callOptions, OPTIONS)
  const request = {
    key,
    rangeEnd,
    revision: revision(Math.max(0, toInteger(options.revision ?? 0, `${call}: revision`))),
    serializable: toFlag(options.serializable, `${call}: serializable`),
    limit: Math.max(0, toInteger(options.limit ?? 0, `${call}: limit`)),
    keysOnly: toFlag(options.keysOnly, `${call}: keysOnly`),
  }
  return { request, callOptions }
}

/** The selected entries, in one request. `call` names the public method in error messages. */
export async function list<Value>(
  call: string,
  scope: Scope,
  keys: Keys,
  options: ListOptions,
  decode: Decoder<Value>,
): Promise<Listing<Value>> {
  const { request, callOptions } = readOf(call, scope, keys, options)
  const { kvs, header } = await scope.client.call(METHODS.range, request, callOptions)
  return {
    entries: kvs.map((kv) => new Entry(kv, scope.namespace, decode)),
    revision: request.revision || (header?.revision ?? 0),
  }
}

/** The selected entries, read in pages at one revision. */
export async function* scan<Value>(
  scope: Scope,
  keys: Keys,
  options: ListOptions,
  decode: Decoder<Value>,
): AsyncGenerator<Entry<Value>, void, void> {
  for await (const { kvs } of pages(scope.client, readOf('scan()', scope, keys, options)))
    for (const kv of kvs) yield new Entry(kv, scope.namespace, decode)
}

/** The responses to a paginated read. All pages use the revision of the first. */
export async function* pages(
  client: CoreClient,
  { request, callOptions }: Read,
): AsyncGenerator<RangeResponse, void, void> {
  let { key, revision: at } = request
  let left = request.limit === 0 ? Number.POSITIVE_INFINITY : request.limit
  while (left > 0) {
    const page = { ...request, key, revision: at, limit: Math.min(left, PAGE_ENTRIES) }
    const response = await client.call(METHODS.range, page, callOptions)
    yield response
    const { kvs, more, header } = response
    const last = kvs.at(-1)
    if (!more || last === undefined) return
    if (at === 0) at = revision(header?.revision ?? 0)
    left -= kvs.length
    // The next possible key.
    key = Buffer.concat([last.key, new Uint8Array([0])])
  }
}

/** The number of selected keys. */
export async function count(scope: Scope, keys: Keys, options: ReadOptions): Promise<number> {
  const { request, callOptions } = readOf('count()', scope, keys, options)
  const counting = { ...request, countOnly: true }
  return (await scope.client.call(METHODS.range, counting, callOptions)).count
}
