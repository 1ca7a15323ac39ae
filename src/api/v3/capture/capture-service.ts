import { setInterval } from '../../../platform/timers.js'
import type { RpcMethod, StreamCall } from '../../../ports/rpc.js'
import { CallsRequest, CallsResponse, type CapturedCall } from '../../../wire/capturepb.js'
import type { Encodable } from '../../../wire/codec.js'
import { serverStream } from '../method.js'
import type { ServiceContext } from '../service-context.js'
import type { CaptureTap } from './capture-tap.js'

/** Concurrent captures. Each one receives all calls. */
const CAPTURES_MAX = 4
const SEND_INTERVAL_MS = 50
/** Buffered calls. Further ones are dropped and counted. */
const WAITING_MAX = 20_000

/** Streams the calls that this member receives. Needs the root role. */
export const captureMethod = (context: ServiceContext, tap: CaptureTap): RpcMethod =>
  serverStream(
    context,
    '/capturepb.Capture/Calls',
    { request: CallsRequest, response: CallsResponse },
    (_request, call) => {
      if (tap.listenerCount < CAPTURES_MAX) capture(tap, call)
      else call.fail({ status: 8, message: 'etcdserver: too many captures at a time' })
    },
    'allowed-on-learner',
  )

function capture(tap: CaptureTap, call: StreamCall<Encodable<typeof CallsResponse>>): void {
  let waiting: CapturedCall[] = []
  let lost = 0
  let canSendMore = true
  const send = (): void => {
    if (!canSendMore || (waiting.length === 0 && lost === 0)) return
    const response = { calls: waiting, lost }
    waiting = []
    lost = 0
    canSendMore = call.send(response)
  }
  const stop = tap.listen((one) => {
    if (waiting.length < WAITING_MAX) waiting.push(one)
    else lost += 1
  })
  const timer = setInterval(send, SEND_INTERVAL_MS).unref()
  call.onDrain(() => {
    canSendMore = true
  })
  call.onCancel(() => {
    clearInterval(timer)
    stop()
  })
  call.send({})
}
