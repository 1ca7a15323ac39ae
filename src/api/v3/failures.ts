/**
 * The gRPC statuses of errors. etcd's Go client decides by the status whether to retry, so it gets
 * another status than the catalogue's in some cases. The message is the same for all clients.
 */
import { type ErrorCode, errors } from '../../base/errors.js'
import { isGoClient } from '../../base/net/go-client.js'
import { STATUS } from '../../net/grpc/status.js'
import type { CallContext, GrpcStatus, RpcFailure } from '../../ports/rpc.js'
import type { ProposalOutcome } from './served-member.js'

type Call = Pick<CallContext, 'metadata'>

/** The errors of a request that waited for a leader without success. */
const OUTAGE_CODES: readonly ErrorCode[] = [
  'LEADER_CHANGED',
  'TIMEOUT',
  'TIMEOUT_CONNECTION_LOST',
  'TIMEOUT_LEADER_FAILURE',
]

/** The gRPC status of a catalogued error. `text` overrides its message. */
export function failureOf(code: ErrorCode, text?: string): RpcFailure {
  const { grpc, message } = errors[code]
  return { status: grpc as GrpcStatus, message: text ?? message }
}

/** The code of a failure, if it is one of the `OUTAGE_CODES`. */
export const outageCodeOf = ({ message }: RpcFailure): ErrorCode | undefined =>
  OUTAGE_CODES.find((code) => errors[code].message === message)

/**
 * The failure of a unary call that certainly had no effect, and will have none. Go's client retries
 * any call after DEADLINE_EXCEEDED while it has time left. It tries another endpoint after a
 * learner's error only if the status is that of its own etcd version, which changed in 3.6.
 */
export function failureWithoutEffect(call: Call, code: ErrorCode): RpcFailure {
  const failure = failureOf(code)
  if ((OUTAGE_CODES.includes(code) || code === 'DISK_FULL') && isGoClient(call))
    return { ...failure, status: STATUS.DEADLINE_EXCEEDED }
  if (code !== 'LEARNER_RPC_NOT_SUPPORTED' || !isGoClient(call)) return failure
  const [major = 0, minor = 0] = (call.metadata('client-api-version') ?? '').split('.').map(Number)
  const isSince36 = major > 3 || (major === 3 && minor >= 6)
  return isSince36 ? { ...failure, status: STATUS.FAILED_PRECONDITION } : failure
}

/**
 * The failure of a read that Go's client would not retry if it came from etcd. After a timeout, the
 * status makes the client retry only if the call has a deadline, because the client would otherwise
 * block for the whole outage.
 */
export function failureOfRead(call: CallContext, code: ErrorCode): RpcFailure {
  const isPrompt = code === 'LEADER_CHANGED' || code === 'DISK_FULL'
  const isBounded = isPrompt || call.deadlineMs !== Number.POSITIVE_INFINITY
  return isBounded ? failureWithoutEffect(call, code) : failureOf(code)
}

/** The failure of a write. Its status invites a retry only if Raft never accepted the proposal. */
export const failureOfProposal = (
  call: Call,
  { code, message, isUnsubmitted }: ProposalOutcome & { readonly kind: 'failed' },
): RpcFailure => (isUnsubmitted ? failureWithoutEffect(call, code) : failureOf(code, message))
