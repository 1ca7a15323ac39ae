import { type ErrorCode, errors } from '../base/errors.js'
import { STATUS } from '../net/grpc/status.js'
import type { GrpcStatus, RpcFailure } from '../ports/rpc.js'
import { codeOf } from './error-codes.js'

/**
 * What watches, live maps and lease renewals do after a failure:
 * - `retry`: continue after a backoff.
 * - `login`: continue with a new token. Without a password, end.
 * - `relist`: a live map lists its keys again. A watch ends.
 * - `end`: report the failure.
 */
export type Recovery = 'retry' | 'login' | 'relist' | 'end'

type Code = ErrorCode | 'STORE_RESET' | 'UNAVAILABLE' | 'RESOURCE_EXHAUSTED' | 'UNKNOWN'

/**
 * The recovery for each `error.code`; other codes mean `end`. The gRPC status cannot be used,
 * because it depends on the server.
 */
const RECOVERIES: Readonly<Record<string, Recovery>> = {
  UNAVAILABLE: 'retry',
  NO_LEADER: 'retry',
  LEADER_CHANGED: 'retry',
  NOT_CAPABLE: 'retry',
  NOT_PRIMARY_LESSOR: 'retry',
  STOPPED: 'retry',
  UNHEALTHY_CLUSTER: 'retry',
  DISK_FULL: 'retry',
  LEARNER_RPC_NOT_SUPPORTED: 'retry',
  DEADLINE_EXCEEDED: 'retry',
  TIMEOUT: 'retry',
  TIMEOUT_LEADER_FAILURE: 'retry',
  TIMEOUT_CONNECTION_LOST: 'retry',
  TIMEOUT_WAIT_APPLIED: 'retry',
  TOO_MANY_REQUESTS: 'retry',
  RESOURCE_EXHAUSTED: 'retry',
  INTERNAL: 'retry',
  INVALID_AUTH_TOKEN: 'login',
  AUTH_OLD_REVISION: 'login',
  USER_EMPTY: 'login',
  COMPACTED: 'relist',
  FUTURE_REVISION: 'relist',
  STORE_RESET: 'relist',
  // A server or a proxy that shuts down may cancel a call.
  CANCELED: 'relist',
  WATCH_CANCELED: 'relist',
  UNKNOWN: 'relist',
} satisfies Partial<Record<Code, Recovery>>

/** The recovery from a failure. The cancel reason of a watch is a message without a status. */
export function recoveryOf(message: string, status: GrpcStatus = STATUS.UNKNOWN): Recovery {
  // An exhausted memory budget adds details, and etcd reports some timeouts as UNKNOWN.
  if (message.startsWith(errors.TOO_MANY_REQUESTS.message)) return 'retry'
  if (message === 'context deadline exceeded') return 'retry'
  // Size limits have the same status as overload.
  if (status === STATUS.RESOURCE_EXHAUSTED && /^grpc: |larger than max/.test(message)) return 'end'
  return RECOVERIES[codeOf({ status, message })] ?? 'end'
}

/** Whether a call failed because of an outage or overload, which may end by itself. */
export const isTransient = ({ status, message }: RpcFailure): boolean =>
  status !== STATUS.INTERNAL && recoveryOf(message, status) === 'retry'
