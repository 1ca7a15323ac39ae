import type { ClientRequest, IncomingHttpHeaders } from 'node:http'
import { readWhole } from './request/read-body.js'

/** An HTTP response with its whole body. */
export interface BufferedResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

/**
 * Sends a request and collects its response. Rejects with the request's own error, or if the
 * response is truncated or exceeds `responseBytesMax`. To time out or cancel, destroy the request
 * with an error. It never retries: see resend.ts.
 */
export function sendBuffered(
  request: ClientRequest,
  responseBytesMax: number,
  body?: string | Uint8Array,
): Promise<BufferedResponse> {
  return new Promise((resolve, reject) => {
    const fail = (error: Error): void => {
      reject(error)
      // A partly read response would keep its connection occupied.
      request.destroy()
    }
    request.on('error', fail)
    request.on('response', (response) => {
      const { statusCode: status = 0, headers } = response
      readWhole(response, responseBytesMax).then(
        (content) => resolve({ status, headers, body: content }),
        fail,
      )
    })
    request.end(body)
  })
}
