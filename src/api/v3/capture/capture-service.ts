import type { MemoryBudget } from '../../../base/scheduling/memory-budget.js'
import { unbounded } from '../../../net/grpc/typed-methods.js'
import { setInterval } from '../../../platform/timers.js'
import type { RpcMethod, StreamCall } from '../../../ports/rpc.js'
import { CallsRequest, CallsResponse } from '../../../wire/capturepb.js'
import type { Encodable } from '../../../wire/codec.js'
import { adminStreamCheck } from '../auth/admin-stream.js'
import { failureOf, serverStream } from '../method.js'
import type { ServiceContext } from '../service-context.js'
import { CaptureBacklog } from './capture-backlog.js'
import type { CaptureTap } from './capture-tap.js'

/** Concurrent captures. Each one receives all calls. */
const CAPTURES_MAX = 4
const SEND_INTERVAL_MS = 50

/** Streams the calls that this member receives, for as long as the caller has the root role. */
export const captureMethod = (
  context: ServiceContext,
  tap: CaptureTap,
  budget: MemoryBudget,
): RpcMethod =>
  unbounded(
    serverStream(
      context,
      '/capturepb.Capture/Calls',
      { request: CallsRequest, response: CallsResponse },
      (_request, call) => {
        if (tap.listenerCount < CAPTURES_MAX)
          capture(context, tap, new CaptureBacklog(budget), call)
        else call.fail({ status: 8, message: 'etcdserver: too many captures at a time' })
      },
      'allowed-on-learner',
    ),
  )

function capture(
  context: ServiceContext,
  tap: CaptureTap,
  backlog: CaptureBacklog,
  call: StreamCall<Encodable<typeof CallsResponse>>,
): void {
  const checkPermission = adminStreamCheck(context, call)
  let canSendMore = true
  const stopListening = tap.listen((one) => backlog.add(one))
  const stop = (): void => {
    clearInterval(timer)
    stopListening()
    backlog.clear()
  }
  const timer = setInterval(() => {
    // Calls leave only here, so none is sent after the permission was lost.
    const rejection = checkPermission()
    if (rejection !== undefined) {
      stop()
      call.fail(failureOf(rejection))
    }
    while (canSendMore && !backlog.isEmpty) canSendMore = call.send(backlog.takeBatch())
  }, SEND_INTERVAL_MS).unref()
  call.onDrain(() => {
    canSendMore = true
  })
  call.onCancel(stop)
  call.send({})
}
