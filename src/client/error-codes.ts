import { errors } from '../base/errors.js'
import { GRPC_CODES } from '../base/net/grpc-codes.js'
import { STATUS } from '../net/grpc/status.js'
import type { RpcFailure } from '../ports/rpc.js'

type Code = 'STORE_RESET' | 'SESSION_EXPIRED' | 'ELECTION_NOT_LEADER'

const precondition = (message: string): RpcFailure => ({
  status: STATUS.FAILED_PRECONDITION,
  message,
})

/** The failures that the client detects itself, by code. */
export const CLIENT_FAILURES: Readonly<Record<Code, RpcFailure>> = {
  STORE_RESET: precondition(
    'etcdclient: the cluster has a lower revision or another ID than before, as after a ' +
      'restore; read the keys again and start a new watch',
  ),
  SESSION_EXPIRED: precondition('session is expired'),
  ELECTION_NOT_LEADER: precondition('election: not leader'),
}

const CODES: ReadonlyMap<string, string> = new Map(
  Object.entries({ ...errors, ...CLIENT_FAILURES }).map(([code, { message }]) => [message, code]),
)

/** The code of a known message, and otherwise the name of the gRPC status. */
export function codeOf({ status, message }: RpcFailure): string {
  if (/^etcdserver: tenant .* has reached its limit/.test(message)) return 'TENANT_LIMIT'
  const statusName = GRPC_CODES[status] ?? 'Unknown'
  return CODES.get(message) ?? statusName.replace(/([a-z])([A-Z])/g, '$1_$2').toUpperCase()
}
