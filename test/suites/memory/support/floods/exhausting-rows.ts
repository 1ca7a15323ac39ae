/** One row for each kind of memory that clients can make a member hold. */
import { setTimeout as pause } from 'node:timers/promises'
import type { MemoryUse } from '../../../../../src/base/scheduling/memory-budget.js'
import { type FloodClient, framed, times, written } from './flood-client.js'
import { encoded, LARGE_LEASE } from './surface-rows.js'

export interface ExhaustingRow {
  readonly name: string
  /** The use that must run out. */
  readonly use: MemoryUse
  /** The error that the client must see, if it is not the budget's own. `none`: the connection is closed. */
  readonly error?: RegExp | 'none'
  /** Runs only in the long variant, because another row covers most of its code. */
  readonly isLong?: true
  /** When the row also runs on a member with a client thread. */
  readonly withThread?: 'always' | 'long'
  /** Makes the member hold a few megabytes more. */
  readonly step: (client: FloodClient, round: number) => Promise<unknown>
}

const WATCH = '/etcdserverpb.Watch/Watch'
const RANGE = '/etcdserverpb.KV/Range'
const PUT = '/etcdserverpb.KV/Put'
const MEGABYTE = Buffer.alloc(1_000_000, 'a')
const request = (path: string, json: object): Buffer => framed(encoded(path, json))
export const header = (line: string, ...fields: string[]): string =>
  `${[`${line} HTTP/1.1`, 'Host: 127.0.0.1', ...fields].join('\r\n')}\r\n\r\n`
export const httpRequest = (line: string, body = ''): string =>
  header(line, `Content-Length: ${body.length}`) + body
const FORM = 'Content-Type: application/x-www-form-urlencoded'
export const WEB_SOCKET = header(
  'GET /v3/watch',
  ...['Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13'],
  'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==',
)
/** A masked frame that announces 2 MiB. */
const LONG_FRAME = Buffer.from('82ff000000000020000000000000', 'hex')

const idleStreams = (path: string, use: MemoryUse): ExhaustingRow => ({
  name: `idle streams of ${path}`,
  use,
  step: async (client) => times(1000, () => client.open(path)),
})

const unfinishedBodies = (line: string, type = FORM): ExhaustingRow => ({
  name: `unfinished bodies of ${line}`,
  use: 'requests',
  step: (client) => {
    const start = `${header(line, type, 'Content-Length: 1040000')}{"key":"`
    return Promise.all(times(2, () => client.send(start, MEGABYTE)))
  },
})

/** Requests that wait for the response to a watch. */
const pipelined = (where: string, first: string): ExhaustingRow => ({
  name: `pipelined requests ${where}`,
  use: 'requests',
  error: 'none',
  step: (client) => {
    const bytes = first + header('GET /v2/keys/never?wait=true').repeat(3000)
    return Promise.all(times(20, () => client.send(bytes)))
  },
})

/** Calls that wait for the lock or the leadership that `LEASE` holds. */
const waiters = (path: string): ExhaustingRow => ({
  name: `waiters of ${path}`,
  use: 'waiters',
  step: async (client) => {
    const message = request(path, { name: btoa('held'), lease: LARGE_LEASE })
    times(300, () => client.open(path).end(message))
    // A write that follows theirs, so that they do not pile up in the proposal queue.
    await client.call('/etcdserverpb.KV/DeleteRange', encoded(RANGE, { key: btoa('none') }))
  },
})

export const EXHAUSTING_ROWS: readonly ExhaustingRow[] = [
  { ...idleStreams(WATCH, 'streams'), withThread: 'always' },
  { ...idleStreams(PUT, 'requests'), withThread: 'long', isLong: true },
  {
    name: 'unfinished gRPC messages',
    use: 'requests',
    withThread: 'always',
    // On one connection, flow control would hold back all but the first few.
    step: (client, round) =>
      Promise.all(
        times(2, (at) =>
          written(client.open(PUT, 2 * round + at), framed(MEGABYTE, MEGABYTE.length + 1)),
        ),
      ),
  },
  {
    name: 'gRPC messages that are held back',
    use: 'requests',
    step: (client) =>
      Promise.all(
        times(100, () =>
          written(client.open(PUT), framed(MEGABYTE.subarray(0, 16_000), MEGABYTE.length)),
        ),
      ),
  },
  {
    name: 'streams with large metadata',
    use: 'streams',
    // A header block that spans frames is charged before its stream exists.
    error: /memory budget for (streams|requests) is exhausted/,
    withThread: 'long',
    step: async (client) =>
      times(100, (at) => client.open(WATCH, 'reading', { note: `${at}`.padEnd(15_000, 'n') })),
  },
  {
    name: 'watches',
    use: 'watches',
    withThread: 'long',
    step: (client, round) => {
      const creates = times(3000, (at) => {
        const key = `watched/${round}/${at}`
        return request(WATCH, { create_request: { key: btoa(key), range_end: btoa(`${key}0`) } })
      })
      return written(client.open(WATCH), Buffer.concat(creates))
    },
  },
  {
    name: 'unread responses',
    use: 'output',
    error: /the response was dropped because the memory budget for output is exhausted/,
    withThread: 'long',
    step: async (client) => {
      const message = request(RANGE, { key: btoa('medium'), serializable: true })
      times(200, () => client.open(RANGE, 'stalled').end(message))
    },
  },
  {
    name: 'requests on a watch stream that is not read',
    use: 'output',
    error: /NGHTTP2_ENHANCE_YOUR_CALM/,
    withThread: 'long',
    step: (client) => {
      const invalid = request(WATCH, { create_request: { key: btoa('b'), range_end: btoa('a') } })
      return written(client.open(WATCH, 'stalled'), Buffer.concat(times(10_000, () => invalid)))
    },
  },
  {
    name: 'watchers that catch up and are not read',
    use: 'output',
    error: /NGHTTP2_ENHANCE_YOUR_CALM/,
    step: async (client, round) => {
      // Watchers that catch up in the same pass share their events, so it takes many passes.
      for (let at = 0; at < 3; at++) {
        // Watchers of the same range would share one response.
        const range = { key: btoa(`large-${round}-${at}`), range_end: btoa('large/9') }
        const create = request(WATCH, { create_request: { ...range, start_revision: 2 } })
        await written(client.open(WATCH, 'stalled'), create)
        await client.sync()
        // A pass reads off the main thread, so `sync` can return before the pass has ended.
        await pause(50)
      }
    },
  },
  waiters('/v3lockpb.Lock/Lock'),
  { ...waiters('/v3electionpb.Election/Campaign'), isLong: true },
  { ...waiters('/v3electionpb.Election/Observe'), isLong: true },
  unfinishedBodies('POST /v3/kv/put'),
  unfinishedBodies('POST /v3/watch'),
  unfinishedBodies('PUT /v2/keys/flood'),
  { ...unfinishedBodies('PUT /v2/auth/users/ann'), isLong: true },
  { ...unfinishedBodies('POST /v2/members', 'Content-Type: application/json'), isLong: true },
  {
    name: 'unfinished bodies on the HTTP fast path',
    use: 'requests',
    step: (client) => {
      const start = header('POST /v3/kv/put', 'Content-Length: 65000') + ' '.repeat(64_000)
      return Promise.all(times(30, () => client.send(start)))
    },
  },
  pipelined('on the HTTP fast path', ''),
  pipelined("on Node's HTTP server", header('GET /version')),
  {
    name: 'unfinished HTTP headers',
    use: 'requests',
    // The member closes the connection while input is unread, which can discard its response.
    error: 'none',
    step: (client) =>
      Promise.all(times(2, () => client.send('GET /version HTTP/1.1\r\nNote: ', MEGABYTE))),
  },
  {
    name: 'unfinished WebSocket messages',
    use: 'requests',
    error: 'none',
    step: (client) => Promise.all(times(2, () => client.send(WEB_SOCKET, LONG_FRAME, MEGABYTE))),
  },
  {
    name: 'gateway streams',
    use: 'streams',
    step: (client) => {
      const watch = httpRequest('POST /v3/watch', '{"create_request":{"key":"YQ=="}}')
      return Promise.all(times(50, () => client.send(watch)))
    },
  },
  {
    name: 'idle connections',
    use: 'connections',
    error: 'none',
    withThread: 'long',
    step: (client) => {
      const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0'
      return Promise.all(times(100, () => client.send(preface)))
    },
  },
]
