/**
 * What each call of the v3 API passes, whatever carries it: admitted, authenticated, authorised,
 * handled, measured. The links before the handler are here. The last is with the transports, which
 * report to an RpcObserver: they alone know when an answer is complete.
 */
import type { ErrorCode } from '../../base/errors.js'
import { NOBODY } from '../../core/auth/authorise.js'
import type { CallContext, RequestListener } from '../../ports/rpc.js'
import type { Codec } from '../../wire/codec.js'
import type { Caller } from './access.js'
import type { ServiceContext } from './service-context.js'

/** What a learner may answer. */
export type LearnerRule = 'refused-on-learner' | 'allowed-on-learner'

/** What the chain knows of a method. */
export interface ChainedMethod {
  readonly path: string
  readonly type: 'unary' | 'stream'
  readonly learnerRule: LearnerRule
}

/**
 * Takes a call with one request through the chain: who makes it, or why it does not come to its
 * handler. With `isAhead` the refusal may not be the last word.
 */
export function passChain(
  context: ServiceContext,
  method: ChainedMethod,
  call: CallContext,
  request: unknown,
): Caller | ErrorCode {
  const caller = admit(context, method, call) ?? callerOf(context, method, call, request)
  const { turns } = context.answers
  if (turns.flooder !== undefined && typeof caller !== 'string')
    turns.onRequest(caller.username || call.remoteAddress)
  return caller
}

/** Whether a caller was refused who may be known to a member that is ahead of this one. */
export const isAhead = ({ access }: ServiceContext, call: CallContext, refusal: string): boolean =>
  refusal === 'INVALID_AUTH_TOKEN' && access.isTokenAhead(call)

/** Asks again who makes the call once this member is in step; `request` has to last until then. */
export function whenInStep(
  context: ServiceContext,
  method: ChainedMethod,
  call: CallContext,
  { request, settle }: { request: unknown; settle: (caller: Caller | ErrorCode) => void },
): void {
  context.member.linearize((failure) => {
    // A client that has left gets no handler: its end was reported before one could listen.
    if (!call.isCancelled) settle(failure ?? callerOf(context, method, call, request))
  })
}

/**
 * Who makes a call, or why they may not. As on etcd, a bad token counts only where something is
 * asked of the caller: with an old one a client can still get a new one.
 */
function callerOf(
  { access }: ServiceContext,
  { path }: ChainedMethod,
  call: CallContext,
  request: unknown,
): Caller | ErrorCode {
  const found = access.authenticate(call)
  const caller = typeof found === 'string' ? NOBODY : found
  const refusal = access.authorise(caller, path, request)
  if (refusal === undefined) return caller
  return typeof found === 'string' ? found : refusal
}

/** Requests of a stream that wait, and their bytes; a client that sends more is refused. */
const REQUESTS_HELD_MAX = 1000
const HELD_BYTES_MAX = 1 << 20

interface OpenedStream<Request> {
  readonly codec: Codec<Request, unknown>
  /** The handler's listener, or one that ignores requests after the call was refused. */
  open(refusal: ErrorCode | undefined): RequestListener<Request>
}

/**
 * Takes a call with a stream of requests through the chain. Who makes it is asked for each request
 * by the handler, as rights come and go while a stream lasts.
 */
export function passStreamChain<Request>(
  context: ServiceContext,
  method: ChainedMethod,
  call: CallContext,
  { codec, open }: OpenedStream<Request>,
): RequestListener<Request> {
  const refusal = admit(context, method, call)
  if (refusal !== undefined || !context.access.isTokenAhead(call)) return open(refusal)
  const held: Uint8Array[] = []
  let heldBytes = 0
  let isEnded = false
  let listener: RequestListener<Request> | undefined
  context.member.linearize((failure) => {
    if (listener !== undefined || call.isCancelled) return
    listener = open(failure)
    for (const encoded of held) listener.onRequest(codec.decode(encoded))
    if (isEnded) listener.onRequestsEnd()
  })
  return {
    onRequest: (request) => {
      if (listener !== undefined) {
        listener.onRequest(request)
        return
      }
      const encoded = codec.encode(request)
      heldBytes += encoded.length
      // One may be as large as any request.
      const isTooMuch = held.length > 0 && heldBytes > HELD_BYTES_MAX
      if (isTooMuch || held.length >= REQUESTS_HELD_MAX) {
        held.length = 0
        listener = open('TOO_MANY_REQUESTS')
      } else held.push(encoded)
    },
    onRequestsEnd: () => {
      isEnded = true
      listener?.onRequestsEnd()
    },
  }
}

/** Whether this member can answer such a call now. Counts those that it could. */
function admit(
  { member, clientRequests }: ServiceContext,
  { type, learnerRule }: ChainedMethod,
  call: CallContext,
): ErrorCode | undefined {
  if (!member.isServing) return 'STOPPED'
  if (learnerRule === 'refused-on-learner' && member.isLearner) return 'LEARNER_RPC_NOT_SUPPORTED'
  clientRequests.add(type, call)
  if (member.leaderId === 0n && call.metadata('hasleader') === 'true') return 'NO_LEADER'
  return undefined
}
