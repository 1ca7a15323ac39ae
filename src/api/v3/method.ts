import { DaemonError, type ErrorCode } from '../../base/errors.js'
import { STATUS } from '../../net/grpc/status.js'
import type {
  ClientStreamMethod,
  GrpcStatus,
  RequestListener,
  RpcFailure,
  RpcMethod,
  StreamCall,
  UnaryCall,
  UnaryMethod,
} from '../../ports/rpc.js'
import { canonicalEncoder } from '../../wire/canonical.js'
import { TOO_DEEP_TXN } from '../../wire/client-txn.js'
import type { Codec } from '../../wire/codec.js'
import { invalidStringCheck } from '../../wire/invalid-strings.js'
import { InternalRaftRequest } from '../../wire/raft-request.js'
import type { Caller } from './access.js'
import {
  checkCall,
  checkedMethod,
  checkStreamCall,
  type LearnerRule,
  recheckLater,
} from './call-checks.js'
import { failureOf, failureOfProposal, failureWithoutEffect } from './failures.js'
import type { ProposalOutcome } from './served-member.js'
import type { ServiceContext } from './service-context.js'

export { failureOf, type ServiceContext }

/** The gRPC status of any thrown value. Its cause is not sent to the client. */
export function failureOfThrown(thrown: unknown): RpcFailure {
  const error = DaemonError.from(thrown)
  return { status: error.grpcStatus as GrpcStatus, message: error.message }
}

/** As in etcd, a client that has exceeded the quota finds the alarm active. */
export function failWithoutSpace(
  { member }: ServiceContext,
  call: Pick<UnaryCall<never>, 'fail'>,
  message?: string,
): void {
  member.whenNoSpaceSettled(() => call.fail(failureOf('NO_SPACE', message)))
}

/** Returns a callback that responds with a proposal's outcome and adds the response header. */
export function replyWithOutcome<Init extends object>(
  context: ServiceContext,
  call: UnaryCall<Init>,
): (outcome: ProposalOutcome) => void {
  return (outcome) => {
    if (outcome.kind !== 'failed') {
      const header = context.member.header(outcome.revision)
      call.reply({ ...outcome.response, header } as unknown as Init)
    } else if (outcome.code === 'NO_SPACE') failWithoutSpace(context, call, outcome.message)
    else call.fail(failureOfProposal(call, outcome))
  }
}

/**
 * etcd 3.7 cannot decode such a request, so its members would panic on a Raft entry that holds one.
 */
const INVALID_STRING: RpcFailure = {
  status: STATUS.INTERNAL,
  message: 'grpc: error unmarshalling request: string field contains invalid UTF-8',
}
/**
 * A login is exempt from the UTF-8 check, because its request is not proposed as it is. Users whose
 * password was set in another encoding can therefore still log in.
 */
const LOGIN_PATH = '/etcdserverpb.Auth/Authenticate'

/** The request types that can enter the Raft log. A range does so only within a transaction. */
const PROPOSED_TYPES: ReadonlySet<string | undefined> = new Set(
  Object.entries(InternalRaftRequest.fields)
    .filter(([operation]) => operation !== 'range')
    .map(([, { message }]) => message?.().name),
)

/** Handlers propose the bytes that they receive, so all members must read those in the same way. */
function canonicalizerOf<Request>(
  codec: Codec<Request, unknown>,
): UnaryMethod<Request, unknown>['canonicalize'] | undefined {
  if (!PROPOSED_TYPES.has(codec.name)) return undefined
  const encode = canonicalEncoder(codec)
  return (request, bytes) => (request === TOO_DEEP_TXN ? bytes : encode(bytes))
}

/** Defines a unary method: the common checks run first, then `handle`. */
export function unary<Request, Response>(
  context: ServiceContext,
  path: string,
  codecs: {
    readonly request: Codec<Request, unknown>
    readonly response: Codec<unknown, Response>
    readonly inParts?: UnaryMethod<Request, Response>['inParts']
    readonly inChunks?: UnaryMethod<Request, Response>['inChunks']
  },
  handle: (request: Request, call: UnaryCall<Response>, bytes: Uint8Array, caller: Caller) => void,
  learnerRule: LearnerRule = 'refused-on-learner',
): RpcMethod {
  const checked = checkedMethod(path, 'unary', learnerRule)
  const hasInvalidString = path === LOGIN_PATH ? undefined : invalidStringCheck(codecs.request)
  const handleLater = (call: UnaryCall<Response>, encoded: Uint8Array): void => {
    const request = codecs.request.decode(encoded)
    const settle = (caller: Caller | ErrorCode): void => {
      if (typeof caller === 'string') call.fail(failureWithoutEffect(call, caller))
      else handle(request, call, encoded, caller)
    }
    recheckLater(context, checked, call, { request, bytes: encoded.length, settle })
  }
  return {
    kind: 'unary',
    path,
    request: codecs.request,
    response: codecs.response,
    inParts: codecs.inParts,
    inChunks: codecs.inChunks,
    canonicalize: canonicalizerOf(codecs.request),
    handle: (request: Request, call: UnaryCall<Response>, bytes: Uint8Array): void => {
      if (hasInvalidString?.(bytes)) {
        call.fail(INVALID_STRING)
        return
      }
      const caller = checkCall(context, checked, call, request)
      if (typeof caller === 'object') handle(request, call, bytes, caller)
      else if (caller === undefined) handleLater(call, new Uint8Array(bytes))
      else call.fail(failureWithoutEffect(call, caller))
    },
  } as RpcMethod
}

/** Like `member.linearize`, for a client's read of keys, which another member could serve too. */
export function linearizeRead(
  { fullDiskGate, member }: ServiceContext,
  done: (failure: ErrorCode | undefined) => void,
  nowMs: number | undefined,
  retainedBytes: number,
): void {
  if (fullDiskGate?.maybeRejectRead(done, retainedBytes) !== true)
    member.linearize(done, nowMs, retainedBytes)
}

/** The listener of a call that was rejected. */
export const IGNORE_REQUESTS: RequestListener<unknown> = {
  onRequest: () => undefined,
  onRequestsEnd: () => undefined,
}

/** Defines a bidirectional streaming method. */
export function bidiStream<Request, Response>(
  context: ServiceContext,
  path: string,
  codecs: {
    readonly request: Codec<Request, unknown>
    readonly response: Codec<unknown, Response>
  },
  handle: (call: StreamCall<Response>) => RequestListener<Request>,
): RpcMethod {
  const checked = checkedMethod(path, 'stream', 'refused-on-learner')
  const method: ClientStreamMethod<Request, Response> = {
    kind: 'bidi-stream',
    path,
    request: codecs.request,
    response: codecs.response,
    handle: (call) =>
      checkStreamCall(context, checked, call, {
        codec: codecs.request,
        open: (refusal) => {
          if (refusal === undefined) return handle(call)
          call.fail(failureOf(refusal))
          return IGNORE_REQUESTS
        },
      }),
  }
  return method as RpcMethod
}

/** Defines a server-streaming method. */
export function serverStream<Request, Response>(
  context: ServiceContext,
  path: string,
  codecs: {
    readonly request: Codec<Request, unknown>
    readonly response: Codec<unknown, Response>
  },
  handle: (request: Request, call: StreamCall<Response>) => void,
  learnerRule: LearnerRule = 'refused-on-learner',
): RpcMethod {
  const checked = checkedMethod(path, 'stream', learnerRule)
  return {
    kind: 'server-stream',
    path,
    request: codecs.request,
    response: codecs.response,
    handle: (request: Request, call: StreamCall<Response>): void => {
      const caller = checkCall(context, checked, call, request)
      if (typeof caller === 'object') handle(request, call)
      else if (caller === undefined) {
        // The copy shares no bytes with the transport's buffers.
        const encoded = codecs.request.encode(request)
        const copy = codecs.request.decode(encoded)
        const settle = (again: Caller | ErrorCode): void =>
          typeof again === 'string' ? call.fail(failureOf(again)) : handle(copy, call)
        recheckLater(context, checked, call, { request: copy, bytes: encoded.length, settle })
      } else call.fail(failureOf(caller))
    },
  } as RpcMethod
}
