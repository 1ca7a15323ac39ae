import type { RpcFailure, StreamCall, UnaryCall } from '../../ports/rpc.js'

/** Reports how a call ended. It may be called more than once; the first time counts. */
export type CallEnded = (failure: RpcFailure | undefined, response?: unknown) => void

const CANCELLED: RpcFailure = { status: 1, message: 'the client left' }

/**
 * Like `CallEnded`, but the client learns the outcome only when `respond` is called. There is no
 * `respond` if the client has left.
 */
type CallEnding = (failure: RpcFailure | undefined, response: unknown, respond?: () => void) => void

/** Wraps a call so that it reports its end. Costs 1 to 2 microseconds per call. */
export function observedCall<Call extends UnaryCall<unknown> | StreamCall<unknown>>(
  call: Call,
  ended: CallEnded,
): Call {
  return interceptedCall(call, (failure, response, respond) => {
    ended(failure, response)
    respond?.()
  })
}

/** Like `observedCall`, for an observer that may delay the response. */
export function interceptedCall<Call extends UnaryCall<unknown> | StreamCall<unknown>>(
  call: Call,
  ending: CallEnding,
): Call {
  /** While the response is delayed, the call is already finished for its handler. */
  let isHeld = false
  const finish = (failure: RpcFailure | undefined, response: unknown, send: () => void): void => {
    if (isHeld) return
    isHeld = true
    ending(failure, response, () => {
      isHeld = false
      send()
    })
  }
  const onCancel = (listener: () => void): void =>
    call.onCancel(() => {
      if (isHeld) return
      ending(CANCELLED, undefined)
      listener()
    })
  onCancel(() => undefined)
  const overrides: Partial<UnaryCall<unknown> & StreamCall<unknown>> = {
    onCancel,
    fail: (failure) => finish(failure, undefined, () => call.fail(failure)),
    reply: (response) => finish(undefined, response, () => 'reply' in call && call.reply(response)),
    end: () => finish(undefined, undefined, () => 'end' in call && call.end()),
  }
  return new Proxy(call, {
    get: (target, name) => {
      if (Object.hasOwn(overrides, name)) return Reflect.get(overrides, name)
      const value: unknown = Reflect.get(target, name, target)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}
