/** The response of a keep-alive stream with a single request, as `HttpExchange` would write it. */
import { errors } from '../../base/errors.js'
import type { Reply } from '../../net/http1/response/reply.js'
import { type HeaderList, NO_PROXY_BUFFERING } from '../../net/http1/response/send.js'
import type { RpcFailure } from '../../ports/rpc.js'
import { NO_LISTENER } from './chunked-response.js'
import { httpStatusOf, SUCCESS_HEADERS, streamFailure } from './error-responses.js'

const LINE_HEADERS: HeaderList = [...SUCCESS_HEADERS, ...NO_PROXY_BUFFERING]

/** Whether a body is one flat object. Any other body may hold no request, or several. */
export const isSingleRequest = (body: string): boolean => /^\s*\{[^{}]*\}\s*$/.test(body)

/** `text` is the response as JSON. */
export function sendRenewal(reply: Reply, baseHeaders: HeaderList, text: string): void {
  reply.beginChunked(baseHeaders, LINE_HEADERS, NO_LISTENER).end(`{"result":${text}}\n`)
}

/** Ends the stream with an error line. A full disk also cuts the connection. */
export function sendRenewalFailure(
  reply: Reply,
  baseHeaders: HeaderList,
  failure: RpcFailure,
): void {
  const isDiskFull = failure.message === errors.DISK_FULL.message
  const headers = isDiskFull ? [...LINE_HEADERS, 'Connection', 'close'] : LINE_HEADERS
  const out = reply.beginChunked(baseHeaders, headers, NO_LISTENER, httpStatusOf(failure.status))
  const line = `${streamFailure(failure)}\n`
  if (isDiskFull) {
    // Older Patroni tries another member only after a connection error.
    out.write(line)
    reply.socket.end(() => reply.drop())
  } else out.end(line)
}
