/**
 * Which calls are retried after which failures. These are the rules of etcd's Go client, except
 * that it also retries lease grants, lease revocations and alarm changes, which are not idempotent.
 */
import { errors } from '../base/errors.js'
import type { CalledMethod } from '../net/grpc/client-channel.js'
import { STATUS } from '../net/grpc/status.js'
import type { AlarmRequest } from '../wire/rpc.js'
import type { ClientError } from './client-error.js'
import { METHODS } from './methods.js'

/** How often a call is made at most. */
export const ATTEMPTS_MAX = 100
/** Between two rounds of a call over most of the servers, ms. */
const PAUSE_MS = 25
const JITTER = 0.1

const repeatable: readonly CalledMethod<never, unknown>[] = [
  METHODS.range,
  METHODS.leaseTimeToLive,
  METHODS.leaseLeases,
  METHODS.memberList,
  METHODS.status,
  METHODS.hash,
  METHODS.hashKV,
  METHODS.moveLeader,
  METHODS.userGet,
  METHODS.userList,
  METHODS.roleGet,
  METHODS.roleList,
]
/** Once more does no harm, also when the first time may have had an effect. */
const REPEATABLE: ReadonlySet<string> = new Set(repeatable.map(({ path }) => path))

/** Whether executing the request twice has the effect of executing it once. */
export function isIdempotent(path: string, request: unknown): boolean {
  if (path !== METHODS.alarm.path) return REPEATABLE.has(path)
  // The gRPC proxy forwards encoded requests, whose action is unknown here.
  if (request instanceof Uint8Array) return false
  const { action = 'GET' } = request as Partial<AlarmRequest>
  return action === 'GET'
}

/** Whether a retry may succeed, and cannot repeat the effect of the failed attempt. */
export function isSafeToRepeat(
  isRepeatable: boolean,
  { status, message, isUnsent }: ClientError,
  serverCount: number,
): boolean {
  // The others may be voters.
  if (message === errors.LEARNER_RPC_NOT_SUPPORTED.message) return serverCount > 1
  return status === STATUS.UNAVAILABLE && (isUnsent || isRepeatable)
}

/** How long to wait before an attempt, counted from 0. */
export function pauseBefore(attempt: number, serverCount: number): number {
  const quorum = Math.floor(serverCount / 2) + 1
  if (attempt === 0 || attempt % quorum !== 0) return 0
  return PAUSE_MS * (1 + JITTER * (2 * Math.random() - 1))
}
