/** What clients send, as latin1 text. A test ends the connection within and after each step. */
import { header, httpRequest, WEB_SOCKET } from '../floods/exhausting-rows.js'
import { framed } from '../floods/flood-client.js'
import { encoded } from '../floods/surface-rows.js'

export type Conversations = Readonly<Record<string, readonly string[]>>

const bytes = String.fromCharCode
const LARGE = { key: btoa('large/'), range_end: btoa('large0') }
const WATCH = { create_request: { key: btoa('watched') } }
const post = (path: string, body: object): string =>
  httpRequest(`POST /v3/${path}`, JSON.stringify(body))
const split = (request: string): string[] => request.split(/(?<=\r\n\r\n)/)
const VERSION = header('GET /version')
export const LARGE_RANGE = post('kv/range', LARGE)
/** More than the member reads ahead, which hides the end of the connection from it. */
const BACKLOG = httpRequest('POST /version', ' '.repeat(800_000))
const WATCH_JSON = JSON.stringify(WATCH)

/** After its last step, each of these stays open for as long as the client wants. */
export const WATCHES: Conversations = {
  'v2 watch': [header('GET /v2/keys/watched?wait=true')],
  'gateway watch': split(post('watch', WATCH)),
  'gateway watch with an open body': [
    header('POST /v3/watch', 'Transfer-Encoding: chunked'),
    `${WATCH_JSON.length.toString(16)}\r\n${WATCH_JSON}\r\n`,
  ],
  WebSocket: [WEB_SOCKET, bytes(0x81, 0x80 + WATCH_JSON.length, 0, 0, 0, 0) + WATCH_JSON],
}

export const ANY_PORT: Conversations = { 'GET request': [VERSION], 'not HTTP': ['\x01\x02'] }

export const CLIENT_HTTP: Conversations = {
  ...ANY_PORT,
  ...WATCHES,
  'fast-path put': split(post('kv/put', { key: btoa('a') })),
  'routed POST': split(post('maintenance/status', {})),
  'large range': [LARGE_RANGE],
  'pipelined large range': [VERSION + LARGE_RANGE + VERSION],
  'large v2 value': [header('GET /v2/keys/large')],
  'backlog after a watch': [post('watch', WATCH) + BACKLOG],
  'backlog after a v2 watch': [header('GET /v2/keys/watched?wait=true') + BACKLOG],
  'upgrade to an old version': [WEB_SOCKET.replace(': 13', ': 8'), '{}'],
  'upgrade from a foreign page': [
    WEB_SOCKET.replace('Host', 'Origin: http://other\r\nAuthorization: Basic YTpi\r\nHost'),
    '{}',
  ],
  'upgrade of an unknown path': [WEB_SOCKET.replace('watch', 'unknown'), '{}'],
  'upgrade outside the gateway': [WEB_SOCKET.replace('v3/watch', 'version'), '{}'],
}

export const PEER_HTTP: Conversations = {
  ...ANY_PORT,
  'Raft message': split(httpRequest('POST /raft', 'message')),
  'lease renewal': split(httpRequest('POST /leases', '\x08\x01')),
}

export const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0'
const frame = (type: number, flags: number, payload: string): string =>
  bytes(0, 0, payload.length, type, flags, 0, 0, 0, 1) + payload

function http2Post(path: string, type: string, body: string): string[] {
  const fields = { ':method': 'POST', ':scheme': 'http', ':authority': 'a', ':path': path }
  const block = Object.entries({ ...fields, 'content-type': type }).map(
    ([name, value]) => bytes(0, name.length) + name + bytes(value.length) + value,
  )
  return [PREFACE, frame(1, 4, block.join('')), frame(0, 1, body)]
}

const grpc = (path: string, request: object): string[] =>
  http2Post(path, 'application/grpc', framed(encoded(path, request)).toString('latin1'))

export const HTTP2: Conversations = {
  'gRPC watch': grpc('/etcdserverpb.Watch/Watch', WATCH),
  'gRPC range': grpc('/etcdserverpb.KV/Range', LARGE),
  'gateway range over HTTP/2': http2Post('/v3/kv/range', 'application/json', JSON.stringify(LARGE)),
}
