/** Non-streaming HTTP requests to peers: pipelined messages, probes and calls to other members. */

import { type ClientRequest, request } from 'node:http'
import { type BufferedResponse, sendBuffered } from '../../http1/buffered-request.js'
import { isReadMethod, isResetOfReusedSocket } from '../../http1/resend.js'
import { type DialOptions, dial, networkErrorText, type PeerAgent } from './dial.js'
import type { DialUrl } from './dial-url.js'
import { NODE_TIMERS, type PeerTimers } from './peer-timers.js'

/** Opens a request to a peer URL, on a pooled connection of the agent or on a dedicated one. */
export function openPeerRequest(
  url: DialUrl,
  init: Readonly<{
    method: 'GET' | 'POST' | 'PUT'
    path: string
    headers: Readonly<Record<string, string | number>>
    agent: PeerAgent | DialOptions
  }>,
): ClientRequest {
  const { method, path, headers, agent } = init
  const connection =
    'dialTimeoutMs' in agent ? { createConnection: () => dial(url, agent) } : agent.optionsFor(url)
  return request({ method, path, headers: { Host: url.host, ...headers }, ...connection })
}

interface PeerCall {
  readonly url: DialUrl
  readonly method: 'GET' | 'POST' | 'PUT'
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array | undefined
  readonly agent: PeerAgent | DialOptions
  /** Timeout for the whole call, up to the end of the response. */
  readonly timeoutMs: number
  readonly responseBytesMax: number
  /** Whether the peer may receive the request twice. Default: only a GET may. */
  readonly isIdempotent?: boolean
  /** Default: NODE_TIMERS. */
  readonly timers?: PeerTimers
}

/**
 * One request and its whole response. Rejects with Go's wording of network failures. An idempotent
 * request is retried once if a keep-alive connection is reset.
 */
export function callPeer(call: PeerCall): Promise<BufferedResponse> & { abort(): void } {
  const { body, isIdempotent = isReadMethod(call.method), timers = NODE_TIMERS } = call
  const length = body === undefined ? {} : { 'Content-Length': body.length }
  let outgoing: ClientRequest
  let isAborted = false
  const attempt = (mayRetry: boolean): Promise<BufferedResponse> => {
    outgoing = openPeerRequest(call.url, { ...call, headers: { ...call.headers, ...length } })
    const cancelTimeout = timers.later(call.timeoutMs, () =>
      outgoing.destroy(new Error('i/o timeout')),
    )
    return sendBuffered(outgoing, call.responseBytesMax, body).then(
      (response) => {
        cancelTimeout()
        // The connection may lead to another member that has taken over the address, so the next
        // call must resolve the name again. Status 404 is the usual response for an expired lease.
        if (response.status >= 400 && response.status !== 404) outgoing.socket?.destroy()
        return response
      },
      (error: Error) => {
        cancelTimeout()
        if (mayRetry && !isAborted && isResetOfReusedSocket(outgoing, error)) return attempt(false)
        throw new Error(networkErrorText(error), { cause: error })
      },
    )
  }
  const abort = (): void => {
    isAborted = true
    outgoing.destroy(new Error('stopped'))
  }
  return Object.assign(attempt(isIdempotent), { abort })
}
