import * as rpc from '../../../wire/rpc.js'
import type { KeyNamespace } from '../upstream/key-namespace.js'
import { type Caller, callFailure, type Upstream } from '../upstream/upstream.js'

const service = (name: string): string => `/etcdserverpb.KV/${name}`

const isReadOnly = ({ success, failure }: rpc.TxnRequest): boolean =>
  [...success, ...failure].every(
    ({ requestPut, requestDeleteRange, requestTxn }) =>
      (requestPut ?? requestDeleteRange) === undefined &&
      (requestTxn === undefined || isReadOnly(requestTxn)),
  )

/**
 * The KV service as clients see it: keys have no namespace prefix, and responses are encoded. An
 * implementation must copy a request's bytes if it needs them after it has returned its promise.
 * Rejects with a ClientError.
 */
export interface KvCalls {
  range(request: rpc.RangeRequest, caller: Caller): Promise<Uint8Array>
  put(request: rpc.PutRequest, caller: Caller): Promise<Uint8Array>
  deleteRange(request: rpc.DeleteRangeRequest, caller: Caller): Promise<Uint8Array>
  txn(request: rpc.TxnRequest, caller: Caller): Promise<Uint8Array>
}

interface MemberKvOptions {
  readonly upstream: Upstream
  readonly namespace: KeyNamespace
  /** `--experimental-serializable-ordering`: response revisions never decrease. */
  readonly isOrdered: boolean
}

/** The KV service of the members. Adds and removes the namespace's prefix. */
export class MemberKv implements KvCalls {
  readonly #options: MemberKvOptions
  /** The highest revision of any response, tracked when ordering is enabled. */
  #revision = 0

  constructor(options: MemberKvOptions) {
    this.#options = options
  }

  async range(request: rpc.RangeRequest, caller: Caller): Promise<Uint8Array> {
    const { namespace } = this.#options
    const encoded = rpc.RangeRequest.encode(namespace.outerRange(request))
    const response = await this.#orderedRange(encoded, caller)
    if (namespace.isEmpty) return response
    return rpc.RangeResponse.encode(namespace.innerRange(rpc.RangeResponse.decode(response)))
  }

  /** Resolves to the response header if the caller may read the range. Not subject to ordering. */
  async mayRead(
    request: rpc.RangeRequest,
    caller: Caller,
  ): Promise<rpc.ResponseHeader | undefined> {
    const { upstream, namespace } = this.#options
    const outer = rpc.RangeRequest.encode(namespace.outerRange(request))
    return rpc.RangeResponse.decode(await upstream.unary(service('Range'), outer, caller)).header
  }

  /** Performs a linearizable read, whose revision becomes the minimum for later responses. */
  async recoverOrder(): Promise<void> {
    const request = rpc.RangeRequest.create({ key: Uint8Array.of(0x5f), keysOnly: true })
    await this.#orderedRange(rpc.RangeRequest.encode(request), undefined)
  }

  /** With ordering, retries at the next member if the response is older than an earlier one. */
  async #orderedRange(encoded: Uint8Array, caller: Caller): Promise<Uint8Array> {
    const { upstream, isOrdered } = this.#options
    const attemptsMax = isOrdered ? 2 * upstream.client.endpoints.length + 1 : 1
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const response = await upstream.read(service('Range'), encoded, caller)
      if (!isOrdered) return response
      const revision = rpc.RangeResponse.decode(response).header?.revision ?? 0
      if (revision >= this.#revision) {
        this.#revision = revision
        return response
      }
    }
    throw callFailure(
      2,
      'etcdclient: no cluster members have a revision higher than the previously received revision',
    )
  }

  async put(request: rpc.PutRequest, caller: Caller): Promise<Uint8Array> {
    const { upstream, namespace } = this.#options
    const outer = rpc.PutRequest.encode({ ...request, key: namespace.outer(request.key) })
    const response = await upstream.unary(service('Put'), outer, caller)
    if (namespace.isEmpty || !request.prevKv) return response
    return rpc.PutResponse.encode(namespace.innerPut(rpc.PutResponse.decode(response)))
  }

  async deleteRange(request: rpc.DeleteRangeRequest, caller: Caller): Promise<Uint8Array> {
    const { upstream, namespace } = this.#options
    const outer = rpc.DeleteRangeRequest.encode(namespace.outerRange(request))
    const response = await upstream.unary(service('DeleteRange'), outer, caller)
    if (namespace.isEmpty || !request.prevKv) return response
    return rpc.DeleteRangeResponse.encode(
      namespace.innerDelete(rpc.DeleteRangeResponse.decode(response)),
    )
  }

  async txn(request: rpc.TxnRequest, caller: Caller): Promise<Uint8Array> {
    const { upstream, namespace, isOrdered } = this.#options
    const outer = rpc.TxnRequest.encode(namespace.outerTxn(request))
    const response = await (isReadOnly(request)
      ? upstream.read(service('Txn'), outer, caller)
      : upstream.unary(service('Txn'), outer, caller))
    if (namespace.isEmpty && !isOrdered) return response
    const decoded = rpc.TxnResponse.decode(response)
    if (isOrdered) this.#revision = Math.max(this.#revision, decoded.header?.revision ?? 0)
    return namespace.isEmpty ? response : rpc.TxnResponse.encode(namespace.innerTxn(decoded))
  }
}
