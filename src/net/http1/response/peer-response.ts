/** Responses to peers. Unlike responses to clients, they keep Node's `Connection` header. */
import type { ServerResponse } from 'node:http'
import { quoteGo } from '../../../base/format/go-json.js'
import {
  contentLengthHeader,
  type HeaderList,
  JSON_TYPE,
  TEXT_TYPE,
  writeRawResponse,
} from './send.js'

/** A line of text as Go's http.Error writes it. */
export function sendPeerText(response: ServerResponse, status: number, text: string): void {
  const body = `${text}\n`
  const type: HeaderList = ['Content-Type', TEXT_TYPE, 'X-Content-Type-Options', 'nosniff']
  writeRawResponse(response, status, [...type, ...contentLengthHeader(body)], body)
}

/** etcd's `{"message": …}`. */
export function sendPeerMessage(response: ServerResponse, status: number, message: string): void {
  const body = `{"message":${quoteGo(message)}}`
  writeRawResponse(
    response,
    status,
    ['Content-Type', JSON_TYPE, ...contentLengthHeader(body)],
    body,
  )
}

/** Begins a response that stays open for as long as the peer reads it. */
export function beginPeerStream(response: ServerResponse): void {
  response.writeHead(200, ['Transfer-Encoding', 'chunked'])
  response.flushHeaders()
}
