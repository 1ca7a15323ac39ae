/** Non-streaming HTTP requests to peers: pipelined messages, probes and calls to other members. */

import { type Agent, type ClientRequest, type IncomingMessage, request } from 'node:http'
import { readWhole } from '../../http1/request/read-body.js'
import { isReadMethod, isResetOfReusedSocket } from '../../http1/resend.js'
import { type DialOptions, dial, networkErrorText } from './dial.js'
import type { DialUrl } from './dial-url.js'
import { NODE_TIMERS, type PeerTimers } from './peer-timers.js'

/** Opens a request to a peer URL, on a pooled connection of the agent or on a dedicated one. */
export function openPeerRequest(
  url: DialUrl,
  init: Readonly<{
    method: 'GET' | 'POST'
    path: string
    headers: Readonly<Record<string, string | number>>
    agent: Agent | DialOptions
  }>,
): ClientRequest {
  const { method, path, headers, agent } = init
  const connection =
    'dialTimeoutMs' in agent
      ? { createConnection: () => dial(url, agent) }
      : { agent, peerUrl: url }
  return request({ method, path, headers: { Host: url.host, ...headers }, ...connection })
}

export interface PeerResponse {
  readonly status: number
  readonly headers: IncomingMessage['headers']
  readonly body: Buffer
}

interface PeerCall {
  readonly url: DialUrl
  readonly method: 'GET' | 'POST'
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array | undefined
  readonly agent: Agent | DialOptions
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
export function callPeer(
  call: PeerCall,
  isRetry = false,
): Promise<PeerResponse> & { abort(): void } {
  const { body, isIdempotent = isReadMethod(call.method), timers = NODE_TIMERS } = call
  const outgoing = openPeerRequest(call.url, {
    ...call,
    headers: { ...call.headers, ...(body === undefined ? {} : { 'Content-Length': body.length }) },
  })
  let abortRetry: (() => void) | undefined
  const result = new Promise<PeerResponse>((resolve, reject) => {
    const cancelTimeout = timers.later(call.timeoutMs, () =>
      outgoing.destroy(new Error('i/o timeout')),
    )
    const fail = (error: Error): void => {
      cancelTimeout()
      reject(new Error(networkErrorText(error), { cause: error }))
      // A partly read response would keep its connection occupied.
      outgoing.destroy()
    }
    outgoing.on('error', (error: NodeJS.ErrnoException) => {
      if (!isIdempotent || isRetry || !isResetOfReusedSocket(outgoing, error)) {
        fail(error)
        return
      }
      cancelTimeout()
      const retry = callPeer(call, true)
      abortRetry = () => retry.abort()
      retry.then(resolve, reject)
    })
    outgoing.on('response', (response) => {
      const { socket, statusCode: status = 0, headers } = response
      readWhole(response, call.responseBytesMax).then((content) => {
        cancelTimeout()
        // The connection may lead to another member that has taken over the address, so the next
        // call must resolve the name again. Status 404 is the usual response for an expired lease.
        if (status >= 400 && status !== 404) socket.destroy()
        resolve({ status, headers, body: content })
      }, fail)
    })
  })
  outgoing.end(body)
  const abort = (): void => {
    outgoing.destroy(new Error('stopped'))
    abortRetry?.()
  }
  return Object.assign(result, { abort })
}
