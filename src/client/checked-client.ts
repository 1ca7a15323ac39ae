import type { CalledMethod, ClientStream } from '../net/grpc/client-channel.js'
import type { Encodable } from '../wire/codec.js'
import { LeaseKeepAliveResponse, WatchCreateRequest, WatchResponse } from '../wire/rpc.js'
import { checkEndpoints } from './arguments/client-options.js'
import { checkMessage, fieldsOf } from './arguments/messages.js'
import { checkOptions, requestOptions } from './arguments/options.js'
import { invalid, isRecord, toFlag, toLeaseId, toSignal } from './arguments/values.js'
import type { CallOptions } from './calls.js'
import { type ClientOptions, type CoreClient, EtcdClient } from './client.js'
import { ClientError } from './client-error.js'
import { CANCELLED } from './deadline.js'
import type { KeepAlive, KeepAliveOptions } from './lease/keep-alive.js'
import { withToJson } from './message-json.js'
import { Watch, type WatchOptions } from './watch/watch.js'

const CALL_OPTIONS = ['metadata', 'requireLeader', 'isIdempotent', 'onSent']

function checkMethod(call: string, method: unknown): void {
  if (isRecord(method) && typeof method.path === 'string') return
  throw invalid(`${call}: the method`, 'a property of METHODS, such as METHODS.range', method)
}

function checkMetadata(call: string, options: CallOptions): void {
  const { metadata = {}, requireLeader } = options
  if (toFlag(requireLeader, `${call}: requireLeader`) && requireLeader !== true)
    throw invalid(`${call}: requireLeader`, 'true or false', requireLeader)
  if (!isRecord(metadata)) throw invalid(`${call}: metadata`, 'an object of strings', metadata)
}

function toCallOptions(call: string, options: CallOptions): CallOptions {
  const checked = requestOptions(call, options, {}, CALL_OPTIONS)
  checkMetadata(call, options)
  toFlag(options.isIdempotent, `${call}: isIdempotent`)
  const { signal: _signal, timeoutMs: _timeoutMs, ...others } = options
  return { ...others, ...checked }
}

function checkStreamOptions(call: string, options: CallOptions, others: readonly string[]): void {
  checkOptions(call, options, ['signal', 'metadata', 'requireLeader', ...others])
  toSignal(options.signal, `${call}: signal`)
  checkMetadata(call, options)
}

function toRenewedLease(call: string, lease: unknown): bigint {
  if (lease === undefined || lease === null) throw invalid(`${call}: the lease`, 'a bigint', lease)
  return toLeaseId(lease, `${call}: the lease`)
}

/** Makes the responses that a loop reads serializable. */
async function* serializable<Response>(
  responses: AsyncIterable<Response>,
  codec: object,
): AsyncGenerator<Response, void, void> {
  for await (const response of responses) yield withToJson(response, fieldsOf(codec))
}

/**
 * The EtcdClient that programs get as `client.rpc`. It checks the arguments of every call, and its
 * responses can be passed to `JSON.stringify`. The commands and proxies need neither feature. This
 * client also avoids members that stop responding, whereas the commands and proxies choose
 * endpoints as etcd's do.
 */
export class CheckedClient extends EtcdClient {
  constructor(options: ClientOptions) {
    super(options, { checksLiveness: true })
  }

  /** Aborted when the client closes. */
  override get closing(): AbortSignal {
    return super.closing
  }

  /** The calls without those checks, for requests that the client has built itself. */
  get unchecked(): CoreClient {
    return {
      // A write that was cancelled beforehand must not be sent.
      call: (method, request, options) =>
        options?.signal?.aborted === true
          ? Promise.reject(new ClientError({ ...CANCELLED, isUnsent: true }))
          : super.call(method, request, options),
      watch: (request, options = {}) =>
        new Watch({ ...this.watchHost(options), tracksStore: true }, request, options),
      keepAlive: (lease, options) => super.keepAlive(lease, options),
    }
  }

  override setEndpoints(given: string | readonly string[]): void {
    checkEndpoints(given, 'setEndpoints(): the endpoints')
    super.setEndpoints(given)
  }

  override async call<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    checkMethod('rpc.call()', method)
    checkMessage(request, fieldsOf(method.request), 'rpc.call(): request')
    const response = await this.unchecked.call(
      method,
      request,
      toCallOptions('rpc.call()', options),
    )
    return withToJson(response, fieldsOf(method.response))
  }

  override stream<Request, Response>(
    method: CalledMethod<Request, Response>,
    options: CallOptions = {},
  ): ClientStream<Request, Response> {
    checkMethod('rpc.stream()', method)
    const stream = super.stream(method, toCallOptions('rpc.stream()', options))
    return {
      ...stream,
      send: async (request) => {
        checkMessage(request, fieldsOf(method.request), 'send(): request')
        await stream.send(request)
      },
      responses: serializable(stream.responses, method.response),
    }
  }

  override watch(request: Encodable<typeof WatchCreateRequest>, options: WatchOptions = {}): Watch {
    checkMessage(request, WatchCreateRequest.fields, 'rpc.watch(): request')
    checkStreamOptions('rpc.watch()', options, ['failover'])
    const known = Object.entries(request).filter(([name]) => name in WatchCreateRequest.fields)
    const watch = super.watch(Object.fromEntries(known), options)
    const read = watch[Symbol.asyncIterator].bind(watch)
    const created = watch.created.bind(watch)
    watch[Symbol.asyncIterator] = () => serializable(read(), WatchResponse)
    watch.created = async () => withToJson(await created(), WatchResponse.fields)
    return watch
  }

  override keepAlive(lease: bigint, options: KeepAliveOptions = {}): KeepAlive {
    checkStreamOptions('rpc.keepAlive()', options, ['life'])
    const keepAlive = super.keepAlive(toRenewedLease('rpc.keepAlive()', lease), options)
    const read = keepAlive[Symbol.asyncIterator].bind(keepAlive)
    keepAlive[Symbol.asyncIterator] = () => serializable(read(), LeaseKeepAliveResponse)
    return keepAlive
  }

  override async keepAliveOnce(
    lease: bigint,
    options: Omit<CallOptions, 'timeoutMs'> = {},
  ): Promise<LeaseKeepAliveResponse> {
    checkStreamOptions('rpc.keepAliveOnce()', options, [])
    const id = toRenewedLease('rpc.keepAliveOnce()', lease)
    return withToJson(await super.keepAliveOnce(id, options), LeaseKeepAliveResponse.fields)
  }
}
