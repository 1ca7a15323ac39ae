/** Writes HTTP/1 responses directly to Node's ServerResponse, with no framework on the hot path. */
import type { ServerResponse } from 'node:http'
import { quoteGo } from '../../../base/format/go-json.js'
import { statusFor } from '../request/etcd-authorization.js'

/** Header names and values, alternating. */
export type HeaderList = readonly string[]

export const JSON_TYPE = 'application/json'
export const TEXT_TYPE = 'text/plain; charset=utf-8'
/** The headers that Go's http.Error sets. */
export const ERROR_TEXT_HEADERS: HeaderList = [
  ['Content-Type', TEXT_TYPE],
  ['X-Content-Type-Options', 'nosniff'],
].flat()
/** For streams. nginx would otherwise hold back the end of a long message until the next one. */
export const NO_PROXY_BUFFERING: HeaderList = ['X-Accel-Buffering', 'no']

/**
 * Sends a complete response. Like Go's server, it omits the `Connection` header on an HTTP/1.1
 * keep-alive connection. HTTP/1.0 clients get the header. `latin1` saves two passes over a body
 * that is known to be ASCII.
 */
export function sendResponse(
  response: ServerResponse,
  status: number,
  headers: HeaderList,
  body: string | Uint8Array,
  encoding: 'utf8' | 'latin1' = 'utf8',
): void {
  beginResponse(response, status, [...headers, ...contentLengthHeader(body, encoding)])
  response.end(body, encoding)
}

export const contentLengthHeader = (
  body: string | Uint8Array,
  encoding?: BufferEncoding,
): HeaderList => ['Content-Length', String(Buffer.byteLength(body, encoding))]

/** Sends a complete response with these headers; Node adds `Date` and `Connection`. */
export function writeRawResponse(
  response: ServerResponse,
  status: number,
  headers: HeaderList,
  body: string | Uint8Array,
): void {
  response.writeHead(status, [...headers])
  response.end(body)
}

/** Sets headers for a response that other code will send. */
export function setHeaders(response: ServerResponse, headers: HeaderList): void {
  for (let at = 0; at + 1 < headers.length; at += 2)
    response.setHeader(headers[at] ?? '', headers[at + 1] ?? '')
}

/** Sends a response without a body. */
export function sendEmptyResponse(
  response: ServerResponse,
  status: number,
  headers: HeaderList = [],
): void {
  response.writeHead(status, [...headers])
  response.end()
}

/** Sends the headers of a response with a streamed body. */
export function beginResponse(response: ServerResponse, status: number, headers: HeaderList): void {
  omitKeepAliveHeaders(response)
  response.writeHead(statusFor(status, response), [...headers])
}

/** Go's response to a request that it cannot parse. Closes the connection. */
export function sendBadRequest(response: ServerResponse): void {
  beginResponse(response, 400, ['Content-Type', TEXT_TYPE, 'Connection', 'close'])
  response.end('400 Bad Request')
}

/** Omits `Connection: keep-alive` and `Keep-Alive` where keep-alive is the default. */
export function omitKeepAliveHeaders(response: ServerResponse): void {
  if (response.shouldKeepAlive && response.req.httpVersionMinor === 1) {
    response.removeHeader('Connection')
  }
}

/** `{"message":"…"}` without a newline, as etcd's httptypes write it. */
export function sendMessageResponse(
  response: ServerResponse,
  status: number,
  headers: HeaderList,
  message: string,
): void {
  const body = `{"message":${quoteGo(message)}}`
  sendResponse(response, status, [...headers, 'Content-Type', JSON_TYPE], body)
}

/** A line of text as Go's http.Error writes it. */
export function sendTextResponse(
  response: ServerResponse,
  status: number,
  headers: HeaderList,
  text: string,
): void {
  sendResponse(response, status, [...headers, ...ERROR_TEXT_HEADERS], `${text}\n`)
}

/** 405 with the allowed methods. */
export function sendMethodNotAllowed(
  response: ServerResponse,
  headers: HeaderList,
  allow: string,
): void {
  sendTextResponse(response, 405, [...headers, 'Allow', allow], 'Method Not Allowed')
}
