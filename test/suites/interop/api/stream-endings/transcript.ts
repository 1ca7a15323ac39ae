/** Records what a client of one JSON stream sees, over HTTP or a WebSocket. */
import { request } from 'node:http'
import { onTestFinished } from 'vitest'
import { WebSocketClient } from '../../support/clients/web-socket.js'

export interface StreamRequest {
  readonly path: string
  /** A string is sent as it is, and anything else as JSON. */
  readonly messages: readonly unknown[]
  readonly headers?: Readonly<Record<string, string>>
  readonly isWebSocket?: boolean
}

/** Returns the HTTP status, a summary of each message, and `end` or `broken` unless the stream is open. */
export type Transcript = () => readonly string[]

const textOf = (message: unknown): string =>
  typeof message === 'string' ? message : JSON.stringify(message)

/** A result is summarized by its fields, and an error by its code and message. */
function summaryOf(line: string): string {
  const { result, error, ...unary } = JSON.parse(line)
  if (result === undefined) {
    const { code, message } = typeof error === 'object' ? error : unary
    // Go's protojson varies this space between builds.
    const text = `${code} ${message}`.replace('\u00a0', ' ')
    return typeof error === 'object' ? `error ${text}` : `unary error ${text}`
  }
  // A snapshot is divided into messages of other sizes.
  if (result.blob !== undefined) return 'blob'
  const { header: _, cancel_reason: reason, ...fields } = result
  return [...Object.keys(fields), ...(reason === undefined ? [] : [`(${reason})`])].join(' ')
}

const summariesOf = (lines: readonly string[]): string[] =>
  lines.map(summaryOf).filter((one, at, all) => one !== 'blob' || all[at - 1] !== one)

function overHttp(url: string, { path, messages, headers = {} }: StreamRequest): Transcript {
  const [start, end]: [string[], string[]] = [[], []]
  let text = ''
  const sent = request(`${url}/v3/${path}`, { method: 'POST', headers, agent: false })
  onTestFinished(() => void sent.destroy())
  sent.on('error', () => end.splice(0, 1, 'broken'))
  sent.on('response', (response) => {
    start.push(String(response.statusCode))
    response.on('data', (chunk) => {
      text += chunk
    })
    response.on('error', () => end.splice(0, 1, 'broken'))
    response.on('end', () => {
      text += '\n'
      end.push('end')
    })
  })
  sent.end(messages.map(textOf).join(''))
  return () => [...start, ...summariesOf(text.split('\n').slice(0, -1).filter(Boolean)), ...end]
}

async function overWebSocket(url: string, stream: StreamRequest): Promise<Transcript> {
  const { Authorization: token, ...headers } = stream.headers ?? {}
  const login = token === undefined ? {} : { 'Sec-WebSocket-Protocol': `Bearer, ${token}` }
  const socket = await WebSocketClient.open(`${url}/v3/${stream.path}`, { ...headers, ...login })
  onTestFinished(() => socket.close())
  for (const message of stream.messages) socket.send(textOf(message))
  const hasEnded = (): boolean => socket.isEnded || socket.closedWith !== undefined
  return () => [...summariesOf(socket.texts), ...(hasEnded() ? ['end'] : [])]
}

/** Opens a stream for the rest of the test. */
export const openStream = async (url: string, stream: StreamRequest): Promise<Transcript> =>
  (stream.isWebSocket ? overWebSocket : overHttp)(url, stream)
