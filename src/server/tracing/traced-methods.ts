import { interceptedCall } from '../../api/v3/observed-call.js'
import { STATUS } from '../../net/grpc/status.js'
import type {
  CallContext,
  GrpcStatus,
  RequestListener,
  RpcMethod,
  StreamCall,
  UnaryCall,
} from '../../ports/rpc.js'
import type { Attributes } from '../../wire/otlp.js'
import type { RequestSpans, Span } from './request-spans.js'

/** The span attributes that etcd sends, which come from OpenTelemetry's gRPC instrumentation. */
function attributesOf(path: string, { remoteAddress }: CallContext): Attributes {
  const [, service = '', method = ''] = path.split('/')
  const called = { 'rpc.system': 'grpc', 'rpc.service': service, 'rpc.method': method }
  const [, host, port] = /^(.*):(\d+)$/.exec(remoteAddress) ?? []
  if (host === undefined) return called
  const address = host.replace(/^\[|\]$/g, '')
  return { ...called, 'net.sock.peer.addr': address, 'net.sock.peer.port': Number(port) }
}

type AnyCall = UnaryCall<unknown> & StreamCall<unknown>

/** Wraps the methods so that each sampled call gets a span. */
export function tracedMethods(methods: readonly RpcMethod[], spans: RequestSpans): RpcMethod[] {
  return methods.map((method) => {
    const { path } = method
    const begin = (call: CallContext): Span | undefined => spans.begin(path.slice(1), call)
    /** Handles a call within its span, which ends with the call. */
    const handle = <Result>(
      span: Span,
      call: UnaryCall<unknown> | StreamCall<unknown>,
      work: (traced: AnyCall) => Result,
    ): Result => {
      const attributes = attributesOf(path, call)
      let isEnded = false
      const end = (status: GrpcStatus, message: string): void => {
        if (isEnded) return
        isEnded = true
        spans.endCall(span, attributes, status, message)
      }
      const traced = interceptedCall(call as AnyCall, (failure, _response, respond) => {
        respond?.()
        if (respond !== undefined) end(failure?.status ?? STATUS.OK, failure?.message ?? '')
        else if (performance.now() < call.deadlineMs) end(STATUS.CANCELLED, 'context canceled')
        else end(STATUS.DEADLINE_EXCEEDED, 'context deadline exceeded')
      })
      try {
        return spans.within(span, () => work(traced))
      } catch (error) {
        end(STATUS.INTERNAL, 'the handler failed')
        throw error
      }
    }
    switch (method.kind) {
      case 'unary':
        return {
          ...method,
          handle: (request: unknown, call: UnaryCall<unknown>, bytes: Uint8Array): void => {
            const span = begin(call)
            if (span === undefined) method.handle(request, call, bytes)
            else handle(span, call, (traced) => method.handle(request, traced, bytes))
          },
        }
      case 'server-stream':
        return {
          ...method,
          handle: (request: unknown, call: StreamCall<unknown>): void => {
            const span = begin(call)
            if (span === undefined) method.handle(request, call)
            else handle(span, call, (traced) => method.handle(request, traced))
          },
        }
      default:
        return {
          ...method,
          handle: (call: StreamCall<unknown>) => {
            const span = begin(call)
            if (span === undefined) return method.handle(call)
            const listener = handle(span, call, (traced) => method.handle(traced))
            return within(spans, span, listener)
          },
        }
    }
  })
}

const within = (
  spans: RequestSpans,
  span: Span,
  listener: RequestListener<unknown>,
): RequestListener<unknown> => ({
  onRequest: (request) => spans.within(span, () => listener.onRequest(request)),
  onRequestsEnd: () => spans.within(span, () => listener.onRequestsEnd()),
})
