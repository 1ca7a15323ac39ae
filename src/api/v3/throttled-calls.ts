/** Which v3 calls wait for the throttle of their client, and how the requests of a stream wait. */
import { latin1FromBytes } from '../../base/bytes/latin1.js'
import { ServerCall } from '../../net/grpc/server-call.js'
import type { CallContext, RequestListener } from '../../ports/rpc.js'
import type { Codec } from '../../wire/codec.js'
import type { AlarmRequest, RangeRequest, WatchRequest } from '../../wire/rpc.js'
import { failureOf } from './failures.js'

/** The keys that `etcdctl endpoint health` and kube-apiserver read to check a member. */
const HEALTH_KEYS = ['health', '/registry/health']

/** Lease renewals, health checks, the calls of `etcdctl clients`, and the logins for them all. */
function isExempt(path: string, request: unknown): boolean {
  if (path.endsWith('/Alarm')) return (request as AlarmRequest).action === 'GET'
  if (path.endsWith('/Watch')) return (request as WatchRequest).cancelRequest !== undefined
  if (!path.endsWith('/Range'))
    return /\/(?:LeaseKeepAlive|Status|MemberList|Clients|Throttle|Authenticate)$/.test(path)
  const { key, rangeEnd } = request as RangeRequest
  return rangeEnd.length === 0 && HEALTH_KEYS.includes(latin1FromBytes(key))
}

/** Whether a request must pass `waitForThrottle`. The caller must have been identified. */
export const isThrottled = (call: CallContext, path: string, request: unknown): boolean =>
  call.meter?.isThrottled === true && !isExempt(path, request)

/** Passes on the requests of a stream in order, at the rate of its client's throttle. */
export function throttledListener<Request>(
  call: CallContext,
  { path, codec }: Readonly<{ path: string; codec: Codec<Request, unknown> }>,
  listener: RequestListener<Request>,
): RequestListener<Request> {
  if (!(call instanceof ServerCall)) return listener
  let waitingCount = 0
  let isEnded = false
  const wait = (encoded: Uint8Array): void => {
    waitingCount++
    call.waitForThrottle(encoded.length, (failure) => {
      // Unlike `fail`, this lets the handler release its watches.
      if (failure !== undefined) return call.abort(failureOf(failure))
      listener.onRequest(codec.decode(encoded))
      if (--waitingCount === 0 && isEnded) listener.onRequestsEnd()
    })
  }
  return {
    onRequest: (request) => {
      if (waitingCount > 0 || isThrottled(call, path, request)) wait(codec.encode(request))
      else listener.onRequest(request)
    },
    onRequestsEnd: () => {
      isEnded = true
      if (waitingCount === 0) listener.onRequestsEnd()
    },
  }
}
