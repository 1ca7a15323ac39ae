import type { RpcFailure, StreamCall, UnaryCall } from '../../ports/rpc.js'

/** Reports how a call ended. It may be called more than once; the first time counts. */
export type CallEnded = (failure: RpcFailure | undefined, response?: unknown) => void

const CANCELLED: RpcFailure = { status: 1, message: 'the client left' }

/** Wraps a call so that it reports its end. Costs 1 to 2 microseconds per call. */
export function observedCall<Call extends UnaryCall<unknown> | StreamCall<unknown>>(
  call: Call,
  ended: CallEnded,
): Call {
  const onCancel = (listener: () => void): void =>
    call.onCancel(() => {
      ended(CANCELLED)
      listener()
    })
  onCancel(() => undefined)
  const overrides: Partial<UnaryCall<unknown> & StreamCall<unknown>> = {
    onCancel,
    fail: (failure) => {
      ended(failure)
      call.fail(failure)
    },
    reply: (response) => {
      ended(undefined, response)
      if ('reply' in call) call.reply(response)
    },
    end: () => {
      ended(undefined)
      if ('end' in call) call.end()
    },
  }
  return new Proxy(call, {
    get: (target, name) => {
      if (Object.hasOwn(overrides, name)) return Reflect.get(overrides, name)
      const value: unknown = Reflect.get(target, name, target)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}
