import type { ServerResponse } from 'node:http'
import { errors } from '../../base/errors.js'
import { RpcError } from '../../net/grpc/rpc-error.js'
import { STATUS } from '../../net/grpc/status.js'

/**
 * The gateway's in-flight calls. Streams last as long as their clients want, so at shutdown they
 * are ended with an error; otherwise their responses would be truncated.
 */
export class OpenCalls {
  readonly #open = new Set<AbortController>()
  #isStopped = false

  /** Registers a call. The signal aborts if the client disconnects early or the member stops. */
  begin(response: ServerResponse): AbortSignal {
    const call = new AbortController()
    this.#open.add(call)
    response.once('close', () => {
      this.#open.delete(call)
      // An abort creates an error with a stack trace, so skip it for completed responses.
      if (!response.writableFinished) call.abort()
    })
    if (this.#isStopped) abortStopped(call)
    return call.signal
  }

  /** Aborts all current and future calls. */
  stop(): void {
    this.#isStopped = true
    for (const call of this.#open) abortStopped(call)
  }
}

function abortStopped(call: AbortController): void {
  call.abort(new RpcError({ status: STATUS.UNAVAILABLE, message: errors.STOPPED.message }))
}
