/**
 * The checks that every v3 call passes before its handler, on any transport: admission,
 * authentication and authorization. Metrics are recorded by the transports, which report to an
 * RpcObserver: only they know when a response is complete.
 */
import type { ErrorCode } from '../../base/errors.js'
import { ANONYMOUS } from '../../core/auth/authorize.js'
import type { CallContext, RequestListener } from '../../ports/rpc.js'
import type { Codec } from '../../wire/codec.js'
import type { Caller } from './access.js'
import type { ServiceContext } from './service-context.js'
import { isThrottled, throttledListener } from './throttled-calls.js'
import { isWriteCall, type WriteKind, writeKindOf } from './write-calls.js'

/** Whether a learner serves the method. */
export type LearnerRule = 'refused-on-learner' | 'allowed-on-learner'

/** What the checks need to know about a method. */
export interface CheckedMethod {
  readonly path: string
  readonly type: 'unary' | 'stream'
  readonly learnerRule: LearnerRule
  readonly writeKind: WriteKind
}

/** Describes a method to the checks. */
export const checkedMethod = (
  path: string,
  type: CheckedMethod['type'],
  learnerRule: LearnerRule,
): CheckedMethod => ({ path, type, learnerRule, writeKind: writeKindOf(path) })

/**
 * Checks a call with a single request. Returns the caller, or the error that rejects the call. If
 * the result is undefined, the call must wait in `recheckLater`.
 */
export function checkCall(
  context: ServiceContext,
  method: CheckedMethod,
  call: CallContext,
  request: unknown,
): Caller | ErrorCode | undefined {
  const caller = admit(context, method, call) ?? callerOf(context, method, call, request)
  const hasThrottles = call.meter?.hasThrottles === true
  if (hasThrottles && isThrottled(call, method.path, request)) return undefined
  // A token that another member has just issued may be that of a throttled user.
  const needsUser = caller === 'INVALID_AUTH_TOKEN' || (hasThrottles && caller === ANONYMOUS)
  return needsUser && context.access.isTokenAhead(call) ? undefined : caller
}

/**
 * Checks the caller again once this member knows its token, and its throttle lets it pass. Even a
 * call that is rejected waits, so that a retry loop slows down. `request` must stay valid.
 */
export function recheckLater(
  context: ServiceContext,
  method: CheckedMethod,
  call: CallContext,
  later: { request: unknown; bytes: number; settle: (caller: Caller | ErrorCode) => void },
): void {
  const { request, bytes, settle } = later
  const check = (): Caller | ErrorCode =>
    stateRefusal(context, method, call) ?? callerOf(context, method, call, request)
  const onCaughtUp = (failure: ErrorCode | undefined): void => {
    // Skip the handler of a cancelled call: it would never get the cancellation event.
    if (call.isCancelled) return
    const caller = failure ?? check()
    if (!isThrottled(call, method.path, request)) settle(caller)
    else call.waitForThrottle?.(bytes, (refusal) => settle(refusal ?? check()))
  }
  if (context.member.isServing && context.access.isTokenAhead(call))
    context.member.linearize(onCaughtUp)
  else onCaughtUp(undefined)
}

/**
 * Authenticates and authorizes a call. As in etcd, an invalid token matters only if the method
 * needs a permission, so a client with an expired token can still log in.
 */
function callerOf(
  { access }: ServiceContext,
  { path, writeKind }: CheckedMethod,
  call: CallContext,
  request: unknown,
): Caller | ErrorCode {
  const found = access.authenticate(call)
  const caller = typeof found === 'string' ? ANONYMOUS : found
  call.meter?.identify(caller.username, isWriteCall(writeKind, request))
  const refusal = access.authorize(caller, path, request)
  if (refusal === undefined) return caller
  return typeof found === 'string' ? found : refusal
}

/**
 * Limits on the requests that a stream buffers while its token is unknown. Exceeding one fails the
 * call.
 */
const BUFFERED_REQUESTS_MAX = 1000
const BUFFERED_BYTES_MAX = 1 << 20

interface OpenedStream<Request> {
  readonly codec: Codec<Request, unknown>
  /** Returns the handler's listener, or one that ignores requests if the call is rejected. */
  open(refusal: ErrorCode | undefined): RequestListener<Request>
}

/**
 * Checks a call with a request stream. The handler also authorizes each request, because
 * permissions can change during the stream.
 */
export function checkStreamCall<Request>(
  context: ServiceContext,
  method: CheckedMethod,
  call: CallContext,
  stream: OpenedStream<Request>,
): RequestListener<Request> {
  const { codec } = stream
  const open = (refusal: ErrorCode | undefined): RequestListener<Request> =>
    throttledListener(call, { path: method.path, codec }, stream.open(refusal))
  const refusal = admit(context, method, call)
  const authorize = (): ErrorCode | undefined => {
    const caller = callerOf(context, method, call, undefined)
    return typeof caller === 'string' ? caller : undefined
  }
  if (refusal !== undefined || !context.access.isTokenAhead(call))
    return open(refusal ?? authorize())
  const buffered: Uint8Array[] = []
  let bufferedBytes = 0
  let isEnded = false
  let listener: RequestListener<Request> | undefined
  context.member.linearize((failure) => {
    if (listener !== undefined || call.isCancelled) return
    listener = open(failure ?? authorize())
    for (const encoded of buffered) listener.onRequest(codec.decode(encoded))
    if (isEnded) listener.onRequestsEnd()
  })
  return {
    onRequest: (request) => {
      if (listener !== undefined) {
        listener.onRequest(request)
        return
      }
      const encoded = codec.encode(request)
      bufferedBytes += encoded.length
      // The first request may be as large as any request.
      const isTooMuch = buffered.length > 0 && bufferedBytes > BUFFERED_BYTES_MAX
      if (isTooMuch || buffered.length >= BUFFERED_REQUESTS_MAX) {
        buffered.length = 0
        listener = open('TOO_MANY_REQUESTS')
      } else buffered.push(encoded)
    },
    onRequestsEnd: () => {
      isEnded = true
      listener?.onRequestsEnd()
    },
  }
}

/** Whether this member can serve the call now. Also counts it by client API version. */
function admit(
  context: ServiceContext,
  method: CheckedMethod,
  call: CallContext,
): ErrorCode | undefined {
  const refusal = stateRefusal(context, method, call)
  if (refusal === undefined || refusal === 'NO_LEADER')
    context.clientRequests.add(method.type, call)
  return refusal
}

function stateRefusal(
  { member }: ServiceContext,
  { learnerRule }: CheckedMethod,
  call: CallContext,
): ErrorCode | undefined {
  if (!member.isServing) return 'STOPPED'
  if (learnerRule === 'refused-on-learner' && member.isLearner) return 'LEARNER_RPC_NOT_SUPPORTED'
  if (member.leaderId === 0n && call.metadata('hasleader') === 'true') return 'NO_LEADER'
  return undefined
}
