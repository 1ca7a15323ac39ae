import type { LimitViolation } from '../../net/http2/server/connection.js'
import type { Log } from '../../ports/log.js'

/** Logs which client connection was closed for exceeding which limit. */
export function warnOfLimits(log: Log): (end: LimitViolation) => void {
  return ({ remoteAddress, limit, count, allowed }) =>
    log.warn('closed a client connection that exceeded a limit', {
      'remote-addr': remoteAddress,
      limit,
      count: Math.round(count),
      allowed,
    })
}
