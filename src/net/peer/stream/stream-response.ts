/** The HTTP response that carries a stream. */
import type { ServerResponse } from 'node:http'
import { beginPeerStream } from '../../http1/response/peer-response.js'
import { beginResponse, NO_PROXY_BUFFERING } from '../../http1/response/send.js'

/** HTTP/1.0, which is nginx's default, has no chunks: a body ends with its connection. */
export const isChunked = (response: ServerResponse): boolean => response.req.httpVersion === '1.1'

/** Sends the headers. The caller writes the body to the socket, in chunks if `isChunked`. */
export function beginStreamResponse(response: ServerResponse): void {
  if (isChunked(response)) {
    beginPeerStream(response)
    return
  }
  // Node.js would announce chunks to a request with `TE: chunked`.
  response.removeHeader('Transfer-Encoding')
  // nginx would hold back a body without chunks until its buffer is full.
  beginResponse(response, 200, ['Connection', 'close', ...NO_PROXY_BUFFERING])
  response.flushHeaders()
}
