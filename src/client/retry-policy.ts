/**
 * Which calls are retried after which failures. These are the rules of etcd's Go client, except
 * that it also retries lease grants, lease revocations and alarm changes, which are not idempotent.
 */

import { isBytes } from '../base/any-realm.js'
import { errors } from '../base/errors.js'
import type { CalledMethod } from '../net/grpc/client-channel.js'
import { STATUS } from '../net/grpc/status.js'
import type { AlarmRequest } from '../wire/rpc.js'
import type { ClientError } from './client-error.js'
import { METHODS } from './methods.js'

/** Maximum number of attempts of a call. */
export const ATTEMPTS_MAX = 100
/** Backoff after each round of attempts over a quorum of the servers. */
const BACKOFF_MS = 25
const JITTER = 0.1
/** A timeout this close to the deadline of the call counts as that deadline. */
const DEADLINE_MARGIN_MS = 100

const idempotentMethods: readonly CalledMethod<never, unknown>[] = [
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
/** The idempotent methods, which are safe to retry even if the first attempt was applied. */
const IDEMPOTENT_PATHS: ReadonlySet<string> = new Set(idempotentMethods.map(({ path }) => path))

/** Whether executing the request twice has the effect of executing it once. */
export function isIdempotent(path: string, request: unknown): boolean {
  if (path !== METHODS.alarm.path) return IDEMPOTENT_PATHS.has(path)
  // The gRPC proxy forwards encoded requests, whose action is unknown here.
  if (isBytes(request)) return false
  const { action = 'GET' } = request as Partial<AlarmRequest>
  return action === 'GET'
}

/** Whether a retry may succeed, and cannot repeat the effect of the failed attempt. */
export function isSafeToRetry(
  isRepeatable: boolean,
  { status, message, isUnsent, isLogin }: ClientError,
  serverCount: number,
  leftMs: number,
): boolean {
  // The other endpoints may be voters.
  if (message === errors.LEARNER_RPC_NOT_SUPPORTED.message) return serverCount > 1
  // This is the server's own timeout, for example while it has no leader. etcd and proxies may have
  // forwarded a write before they timed out.
  if (status === STATUS.DEADLINE_EXCEEDED)
    return isRepeatable && !isLogin && leftMs > DEADLINE_MARGIN_MS
  return status === STATUS.UNAVAILABLE && (isUnsent || isRepeatable)
}

/** The backoff before an attempt. Attempts count from 0. */
export function backoffBefore(attempt: number, serverCount: number): number {
  const quorum = Math.floor(serverCount / 2) + 1
  if (attempt === 0 || attempt % quorum !== 0) return 0
  return BACKOFF_MS * (1 + JITTER * (2 * Math.random() - 1))
}
