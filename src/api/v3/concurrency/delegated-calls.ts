import type { ErrorCode } from '../../../base/errors.js'
import type { LeaseId, Revision } from '../../../base/ids.js'
import type { MemoryCallOptions } from '../../../net/grpc/memory-call.js'
import type { CalledMethod, MemoryChannel } from '../../../net/grpc/memory-channel.js'
import { RpcError } from '../../../net/grpc/rpc-error.js'
import { STATUS } from '../../../net/grpc/status.js'
import type { CallContext } from '../../../ports/rpc.js'
import type { Codec, Encodable } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import { failureOf, failureOfRead, outageCodeOf } from '../failures.js'

/** Metadata that identifies the caller and its library, and marks a gateway's certificate. */
const IDENTITY = [
  'token',
  'authorization',
  'grpcgateway-accept',
  'client-api-version',
  'user-agent',
] as const
/** TTL of the lease granted to a caller that has none, as in etcd's sessions. */
const TTL_SECONDS = 60

const method = <Request, Response>(
  name: string,
  request: Codec<unknown, Request>,
  response: Codec<Response, never>,
): CalledMethod<Request, Response> => ({ path: `/etcdserverpb.${name}`, request, response })

const RANGE = method('KV/Range', rpc.RangeRequest, rpc.RangeResponse)
const TXN = method('KV/Txn', rpc.TxnRequest, rpc.TxnResponse)
const DELETE = method('KV/DeleteRange', rpc.DeleteRangeRequest, rpc.DeleteRangeResponse)
const GRANT = method('Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse)
const WATCH = method('Watch/Watch', rpc.WatchRequest, rpc.WatchResponse)

type RangeInit = Encodable<typeof rpc.RangeRequest>
type WatchInit = Encodable<typeof rpc.WatchCreateRequest>

/** Makes v3 calls on behalf of the client whose call is being served. */
export class DelegatedCalls {
  readonly #channel: MemoryChannel
  readonly #call: CallContext
  readonly #identity: MemoryCallOptions
  readonly #cancelled = new AbortController()
  readonly #watchesEnded = new AbortController()

  constructor(channel: MemoryChannel, call: CallContext) {
    this.#channel = channel
    this.#call = call
    const metadata: Record<string, string> = {}
    for (const key of IDENTITY) {
      const value = call.metadata(key)
      if (value !== undefined) metadata[key] = value
    }
    const { remoteAddress, peerCertificate } = call
    this.#identity = { metadata, remoteAddress, peerCertificate }
    call.onCancel(() => this.cancel())
  }

  /** Cancels the calls in flight, except those of `txnToCompletion` and `detachedTxn`. */
  cancel(): void {
    this.#cancelled.abort()
    this.#watchesEnded.abort()
  }

  /** Fails the current watch and every later one. Reads and writes continue. */
  failWatches(code: ErrorCode): void {
    this.#watchesEnded.abort(new RpcError(failureOf(code)))
  }

  get isCancelled(): boolean {
    return this.#cancelled.signal.aborted
  }

  /** Runs `work` when the client has cancelled. */
  onCancel(work: () => void): void {
    this.#cancelled.signal.addEventListener('abort', work, { once: true })
  }

  /**
   * A read that is all that the client's call does. It fails in a way that lets the client retry.
   */
  async rangeOnce(request: RangeInit): Promise<rpc.RangeResponse> {
    const result = await this.#tryRange(request)
    if (typeof result === 'string') throw new RpcError(failureOfRead(this.#call, result))
    return result
  }

  /**
   * A read for a call that waits in a queue. Like that call's watch, it is retried during an
   * outage, until the client's call ends.
   */
  async range(request: RangeInit): Promise<rpc.RangeResponse> {
    for (;;) {
      const result = await this.#tryRange(request)
      if (typeof result !== 'string') return result
    }
  }

  /** Resolves to an error code after the request timeout or a leader change. */
  #tryRange(request: RangeInit): Promise<rpc.RangeResponse | ErrorCode> {
    return this.#channel.unary(RANGE, request, this.#cancellable()).catch((error: unknown) => {
      const code = error instanceof RpcError ? outageCodeOf(error) : undefined
      if (code === undefined) throw error
      return code
    })
  }

  /** A write that is cancelled with the client's call. */
  txn(request: rpc.TxnRequestInit): Promise<rpc.TxnResponse> {
    return this.#channel.unary(TXN, request, this.#cancellable())
  }

  /**
   * A write that may have to be undone. It is dropped if the client leaves before it is proposed;
   * otherwise its result is returned even after a cancellation.
   */
  txnToCompletion(request: rpc.TxnRequestInit): Promise<rpc.TxnResponse> {
    return this.#channel.unary(TXN, request, { ...this.#identity, client: this.#call })
  }

  /** A write that is made even if the client has left, such as the removal of its key. */
  detachedTxn(request: rpc.TxnRequestInit): Promise<rpc.TxnResponse> {
    return this.#channel.unary(TXN, request, this.#identity)
  }

  delete(key: Uint8Array): Promise<rpc.DeleteRangeResponse> {
    return this.#channel.unary(DELETE, { key }, this.#cancellable())
  }

  /** The caller's lease, or a new one if it has none. */
  async leaseOf(lease: LeaseId): Promise<LeaseId> {
    if (lease !== 0n) return lease
    return (await this.#channel.unary(GRANT, { TTL: TTL_SECONDS }, this.#cancellable())).ID
  }

  /**
   * Watches from a revision. Ends if that revision is compacted; the caller must then read again.
   */
  async *watch(create: WatchInit & { startRevision: Revision }): AsyncGenerator<rpc.WatchResponse> {
    const { signal } = this.#watchesEnded
    const stream = this.#channel.stream(WATCH, { ...this.#cancellable(), signal })
    await stream.send({ createRequest: rpc.WatchCreateRequest.create(create) })
    for await (const response of stream.responses) {
      if (response.compactRevision > 0) return
      if (response.canceled) {
        throw new RpcError({ status: STATUS.UNKNOWN, message: response.cancelReason })
      }
      yield response
    }
  }

  #cancellable(): MemoryCallOptions {
    return { ...this.#identity, client: this.#call, signal: this.#cancelled.signal }
  }
}
