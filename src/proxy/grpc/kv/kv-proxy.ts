import { isBytes } from '../../../base/any-realm.js'
import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import { errors } from '../../../base/errors.js'
import { ClientError } from '../../../client/client-error.js'
import { unaryMethod } from '../../../net/grpc/typed-methods.js'
import { monotonicMs } from '../../../platform/timers.js'
import type { ChunkedResponse, GrpcStatus, RpcMethod } from '../../../ports/rpc.js'
import { ClientTxnRequest, TOO_DEEP_TXN } from '../../../wire/client-txn.js'
import type { Codec } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import type { ProxyMetrics } from '../proxy-metrics.js'
import type { AnonymousAccess } from '../upstream/anonymous-access.js'
import { type LargeResponses, ResponseReservation } from '../upstream/large-responses.js'
import { rawMessage } from '../upstream/raw-message.js'
import {
  type Caller,
  callerOfStream,
  callFailure,
  isAuthenticated,
  type Upstream,
} from '../upstream/upstream.js'
import type { KvCalls } from './kv-calls.js'
import { type CachedRange, RangeCache } from './range-cache.js'

const service = (name: string): string => `/etcdserverpb.KV/${name}`

const rangeOf = (request: {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}): CachedRange => ({
  key: latin1FromBytes(request.key),
  end: latin1FromBytes(request.rangeEnd),
})

type Call = NonNullable<Caller>

interface KvProxyOptions {
  readonly upstream: Upstream
  /** Serves what the cache cannot: from the members, or from the keys that this proxy leases. */
  readonly calls: KvCalls
  readonly anonymous: Pick<AnonymousAccess, 'isAllowed'>
  readonly metrics: ProxyMetrics
  readonly largeResponses: LargeResponses
  /** `--experimental-serializable-ordering`: response revisions never decrease. */
  readonly isOrdered: boolean
}

/**
 * The KV service with a cache: while authentication is disabled, serializable ranges are served
 * from cached responses. Everything else goes to the members.
 */
export class KvProxy {
  readonly #options: KvProxyOptions
  readonly #cache = new RangeCache(monotonicMs)

  constructor(options: KvProxyOptions) {
    this.#options = options
  }

  get methods(): RpcMethod[] {
    const method = <Request>(
      name: string,
      request: Codec<Request, never>,
      handle: (request: Request, call: Call) => Promise<Uint8Array>,
    ): RpcMethod =>
      unaryMethod<Request, Uint8Array | ChunkedResponse>({
        path: service(name),
        request,
        response: rawMessage as Codec<Uint8Array, Uint8Array | ChunkedResponse>,
        inChunks: (response) => (isBytes(response) ? undefined : response),
        handle: (decoded, call) => {
          const response = new ResponseReservation(this.#options.largeResponses, call)
          const onCancel = (listener: () => void): void => call.onCancel(listener)
          handle(decoded, Object.assign(callerOfStream(call), { onCancel, response })).then(
            (bytes) => call.reply(response.isEmpty ? bytes : response.chunksOf(bytes)),
            (error) => {
              response.release()
              call.fail(ClientError.from(error))
            },
          )
        },
      })
    return [
      method('Range', rpc.RangeRequest as Codec<rpc.RangeRequest, never>, (request, call) =>
        this.range(request, call),
      ),
      method('Put', rpc.PutRequest as Codec<rpc.PutRequest, never>, (request, call) =>
        this.#put(request, call),
      ),
      method(
        'DeleteRange',
        rpc.DeleteRangeRequest as Codec<rpc.DeleteRangeRequest, never>,
        (request, call) => this.#deleteRange(request, call),
      ),
      method('Txn', ClientTxnRequest as Codec<rpc.TxnRequest, never>, (request, call) =>
        this.#txn(request, call),
      ),
      method(
        'Compact',
        rpc.CompactionRequest as Codec<rpc.CompactionRequest, never>,
        (request, call) => this.#compact(request, call),
      ),
    ]
  }

  /** Returns the encoded response; keys have no namespace prefix. Rejects with a ClientError. */
  async range(request: rpc.RangeRequest, caller: Caller): Promise<Uint8Array> {
    this.#rejectEmptyKey(request.key)
    const { anonymous, metrics, calls, isOrdered } = this.#options
    if (isAuthenticated(caller)) return calls.range(request, caller)
    const serializable = rpc.RangeRequest.encode({ ...request, serializable: true })
    const name = latin1FromBytes(serializable)
    // A cached response may be older than the last response, which would violate ordering.
    if (request.serializable && !(isOrdered && request.revision === 0)) {
      const cached = this.#cache.get(name, request.revision)
      if (cached.kind === 'hit' && !(await anonymous.isAllowed())) {
        // The bytes of `request` are no longer valid.
        return calls.range(rpc.RangeRequest.decode(serializable), caller)
      }
      metrics.cacheUsed(cached.kind === 'miss' ? 'miss' : 'hit')
      if (cached.kind === 'hit') return cached.response
      if (cached.kind === 'compacted') throw rejection('COMPACTED')
    }
    const stamp = this.#cache.stamp()
    const entry = { ...rangeOf(request), revision: request.revision }
    const response = await calls.range(request, caller)
    this.#cache.add(name, { ...entry, response }, stamp)
    metrics.cacheSize(this.#cache.size)
    return response
  }

  async #put(request: rpc.PutRequest, call: Call): Promise<Uint8Array> {
    this.#rejectEmptyKey(request.key)
    const range = { key: latin1FromBytes(request.key), end: '' }
    return this.#write([range], () => this.#options.calls.put(request, call))
  }

  async #deleteRange(request: rpc.DeleteRangeRequest, call: Call): Promise<Uint8Array> {
    this.#rejectEmptyKey(request.key)
    return this.#write([rangeOf(request)], () => this.#options.calls.deleteRange(request, call))
  }

  async #txn(request: rpc.TxnRequest, call: Call): Promise<Uint8Array> {
    if (request === TOO_DEEP_TXN) throw rejection('TOO_MANY_OPS')
    // A failed comparison may mean that the cached value of its key is stale.
    const touched = [...request.compare.map(rangeOf), ...writtenRanges(request)]
    return this.#write(touched, () => this.#options.calls.txn(request, call))
  }

  async #compact(request: rpc.CompactionRequest, call: Call): Promise<Uint8Array> {
    const encoded = rpc.CompactionRequest.encode(request)
    const response = await this.#options.upstream.unary(service('Compact'), encoded, call)
    this.#cache.compact(request.revision)
    return response
  }

  /** Invalidates before and after the write: a concurrent read may have cached the old value. */
  async #write(
    ranges: readonly CachedRange[],
    write: () => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const invalidate = (): void => {
      for (const range of ranges) this.#cache.invalidate(range)
      this.#options.metrics.cacheSize(this.#cache.size)
    }
    invalidate()
    try {
      return await write()
    } finally {
      invalidate()
    }
  }

  /** With a namespace prefix a member would accept an empty key, but etcd's proxy rejects it. */
  #rejectEmptyKey(key: Uint8Array): void {
    if (key.length === 0) throw rejection('EMPTY_KEY')
  }
}

function rejection(code: 'COMPACTED' | 'EMPTY_KEY' | 'TOO_MANY_OPS'): ClientError {
  const { grpc, message } = errors[code]
  return callFailure(grpc as GrpcStatus, message)
}

function writtenRanges({ success, failure: otherwise }: rpc.TxnRequest): CachedRange[] {
  return [...success, ...otherwise].flatMap((op) => {
    if (op.requestPut !== undefined) return [{ key: latin1FromBytes(op.requestPut.key), end: '' }]
    if (op.requestDeleteRange !== undefined) return [rangeOf(op.requestDeleteRange)]
    return op.requestTxn === undefined ? [] : writtenRanges(op.requestTxn)
  })
}
