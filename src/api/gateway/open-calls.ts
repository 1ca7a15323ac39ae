import { errors } from '../../base/errors.js'
import { CANCELLED } from '../../net/grpc/call-failures.js'
import { RpcError } from '../../net/grpc/rpc-error.js'
import { STATUS } from '../../net/grpc/status.js'
import type { Exchange } from './exchange.js'

/** Shared, because the default reason of an abort is a new error with a stack trace. */
const DISCONNECTED = new RpcError(CANCELLED)

/**
 * The gateway's in-flight calls. Streams last as long as their clients want, so at shutdown they
 * are ended with an error; otherwise their responses would be truncated.
 */
export class OpenCalls {
  readonly #open = new Map<AbortSignal, AbortController>()
  #isStopped = false

  /** Registers a call. The signal aborts if the client disconnects early or the member stops. */
  begin(exchange: Pick<Exchange, 'onClose'>): AbortSignal {
    const call = new AbortController()
    this.#open.set(call.signal, call)
    exchange.onClose((isComplete) => {
      this.#open.delete(call.signal)
      if (!isComplete) call.abort(DISCONNECTED)
    })
    if (this.#isStopped) abortStopped(call)
    return call.signal
  }

  /** Fails one call with `error`. */
  abort(signal: AbortSignal, error: RpcError): void {
    this.#open.get(signal)?.abort(error)
  }

  /** Aborts all current and future calls. */
  stop(): void {
    this.#isStopped = true
    for (const call of this.#open.values()) abortStopped(call)
  }
}

function abortStopped(call: AbortController): void {
  call.abort(new RpcError({ status: STATUS.UNAVAILABLE, message: errors.STOPPED.message }))
}
