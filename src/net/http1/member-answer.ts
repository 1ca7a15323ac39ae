/** Responses to peers. Unlike responses to clients, they keep Node's `Connection` header. */
import type { ServerResponse } from 'node:http'
import { quoteGo } from '../../base/go-json.js'
import { type HeaderList, JSON_TYPE, lengthOf, TEXT_TYPE, writeAnswer } from './answer.js'

/** A line of text as Go's http.Error writes it. */
export function answerMemberText(response: ServerResponse, status: number, text: string): void {
  const body = `${text}\n`
  const type: HeaderList = ['Content-Type', TEXT_TYPE, 'X-Content-Type-Options', 'nosniff']
  writeAnswer(response, status, [...type, ...lengthOf(body)], body)
}

/** etcd's `{"message": …}`. */
export function answerMemberMessage(
  response: ServerResponse,
  status: number,
  message: string,
): void {
  const body = `{"message":${quoteGo(message)}}`
  writeAnswer(response, status, ['Content-Type', JSON_TYPE, ...lengthOf(body)], body)
}

/** Begins a response that stays open for as long as the peer reads it. */
export function beginMemberStream(response: ServerResponse): void {
  response.writeHead(200, ['Transfer-Encoding', 'chunked'])
  response.flushHeaders()
}
