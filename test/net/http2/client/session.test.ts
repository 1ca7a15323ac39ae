// Goal: the HTTP/2 client works with other servers and everything that they may legally do. Method:
// requests to a node:http2 server, and to one that sends raw frames.
import { once } from 'node:events'
import { createServer, type Http2Server, type ServerHttp2Stream } from 'node:http2'
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from 'node:net'
import { afterEach, expect, test, vi } from 'vitest'
import { requestBlock } from '../../../../src/net/http2/client/request-headers.js'
import { ClientSession } from '../../../../src/net/http2/client/session.js'
import type { ClientStream, StreamEnding } from '../../../../src/net/http2/client/stream.js'
import { ERROR, FLAG, FRAME } from '../../../../src/net/http2/protocol.js'

const closers: (() => void)[] = []
afterEach(() => {
  for (const close of closers.splice(0)) close()
})

const POST = requestBlock(
  { ':method': 'POST', ':scheme': 'http', ':authority': 'a', ':path': '/' },
  { te: 'trailers' },
)

async function sessionTo(port: number): Promise<ClientSession & { left: () => boolean }> {
  const socket = connect(port, '127.0.0.1')
  await once(socket, 'connect')
  let hasLeft = false
  const session = await new Promise<ClientSession>((resolve, reject) => {
    const made: ClientSession = new ClientSession({
      socket,
      streamWindowBytes: 1 << 20,
      sessionWindowBytes: 16 << 20,
      onReady: () => setImmediate(() => resolve(made)),
      onDraining: () => {
        hasLeft = true
      },
      onClosed: () => reject(new Error('closed')),
    })
  })
  closers.push(() => session.destroy())
  return Object.assign(session, { left: () => hasLeft })
}

async function serve(
  onStream: (stream: ServerHttp2Stream, server: Http2Server) => void,
  settings = {},
): Promise<ClientSession & { left: () => boolean }> {
  const server = createServer({ settings })
  server.on('stream', (stream) => {
    stream.on('error', () => undefined)
    onStream(stream, server)
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  closers.push(() => server.close())
  return sessionTo((server.address() as AddressInfo).port)
}

/** A server that sends these frames to everyone. */
const serveFrames = (...frames: Buffer[]): Promise<ClientSession> =>
  serveSettings(Buffer.alloc(0), ...frames)

/** The same with settings of its own. */
async function serveSettings(settings: Buffer, ...frames: Buffer[]): Promise<ClientSession> {
  const server = createTcpServer((socket: Socket) => {
    socket.on('error', () => undefined)
    socket.write(frame(FRAME.SETTINGS, 0, 0, settings))
    // Responds to the first request, which follows the client's preface, settings and window
    // update.
    let received = 0
    socket.on('data', (chunk: Buffer) => {
      if (received < 70 && received + chunk.length >= 70)
        for (const one of frames) socket.write(one)
      received += chunk.length
    })
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  closers.push(() => server.close())
  return sessionTo((server.address() as AddressInfo).port)
}

function frame(type: number, flags: number, id: number, payload: Buffer = Buffer.alloc(0)): Buffer {
  const head = Buffer.alloc(9)
  head.writeUIntBE(payload.length, 0, 3)
  head[3] = type
  head[4] = flags
  head.writeUInt32BE(id, 5)
  return Buffer.concat([head, payload])
}

interface Answer {
  readonly ending: StreamEnding
  readonly fields: readonly string[]
  readonly body: Buffer
}

function ask(
  session: ClientSession,
  body?: Uint8Array,
): { stream: ClientStream; answer: Promise<Answer> } {
  const fields: string[] = []
  const parts: Buffer[] = []
  let finish: (ending: StreamEnding) => void = () => undefined
  const answer = new Promise<Answer>((resolve) => {
    finish = (ending) => resolve({ ending, fields, body: Buffer.concat(parts) })
  })
  const stream = session.request(POST, {
    onFields: (given) => fields.push(...given),
    onData: (bytes) => parts.push(Buffer.from(bytes)),
    onWritable: () => undefined,
    onClosed: finish,
  })
  stream.finish(body && [body])
  return { stream, answer }
}

test('a body larger than all windows is echoed intact', async () => {
  const session = await serve((stream) => {
    stream.respond({ ':status': 200 }, { waitForTrailers: true })
    stream.on('wantTrailers', () => stream.sendTrailers({ done: 'yes' }))
    stream.pipe(stream)
  })
  const body = Buffer.alloc(20_000_000, 'body')
  const { ending, fields, body: back } = await ask(session, body).answer
  expect(ending).toBe('complete')
  expect(back.equals(body)).toBe(true)
  expect(fields.slice(-2)).toEqual(['done', 'yes'])
})

test('pausing a stream applies backpressure to the server until it resumes', async () => {
  let sent = 0
  const session = await serve((stream) => {
    stream.respond({ ':status': 200 })
    const more = (): void => {
      while (sent < 8_000_000) {
        sent += 100_000
        if (!stream.write(Buffer.alloc(100_000))) break
      }
      if (sent >= 8_000_000) stream.end()
      else stream.once('drain', more)
    }
    more()
  })
  const { stream, answer } = ask(session)
  stream.pauseReading()
  await vi.waitFor(() => expect(sent).toBeGreaterThan(1_000_000), 20_000)
  await new Promise((resolve) => setTimeout(resolve, 50))
  expect(sent).toBeLessThan(4_000_000)
  stream.resumeReading()
  expect((await answer).body.length).toBe(8_000_000)
})

test("streams beyond the server's concurrency limit are queued", async () => {
  let open = 0
  let most = 0
  const session = await serve(
    (stream) => {
      most = Math.max(most, ++open)
      setTimeout(() => {
        open -= 1
        stream.respond({ ':status': 200 }, { endStream: true })
      }, 5)
    },
    { maxConcurrentStreams: 2 },
  )
  const answers = await Promise.all(Array.from({ length: 7 }, () => ask(session).answer))
  expect(answers.map(({ ending }) => ending)).toEqual(Array(7).fill('complete'))
  expect(most).toBe(2)
})

test('a reset reports its error code, and a lost connection reports none', async () => {
  const session = await serve((stream) => stream.close(ERROR.ENHANCE_YOUR_CALM))
  expect((await ask(session).answer).ending).toBe(ERROR.ENHANCE_YOUR_CALM)
  const other = await serve((stream) => stream.session?.destroy())
  expect((await ask(other).answer).ending).toBe('lost')
})

test('after GOAWAY, in-flight requests complete and the session accepts no new ones', async () => {
  const session = await serve((stream) => {
    stream.session?.close()
    setTimeout(() => stream.respond({ ':status': 200 }, { endStream: true }), 20)
  })
  const { answer } = ask(session)
  await vi.waitFor(() => expect(session.left()).toBe(true), 20_000)
  expect(session.isReady).toBe(false)
  expect((await answer).ending).toBe('complete')
})

test('queued requests are not sent after GOAWAY', async () => {
  const oneAtATime = Buffer.from('000300000001', 'hex')
  const session = await serveSettings(oneAtATime, frame(FRAME.GOAWAY, 0, 0, Buffer.alloc(8)))
  const answers = await Promise.all([ask(session).answer, ask(session).answer])
  expect(answers.map(({ ending }) => ending)).toEqual([ERROR.REFUSED_STREAM, 'unsent'])
})

test('a reset from this side reaches the server', async () => {
  let code = -1
  const session = await serve((stream) => {
    stream.respond({ ':status': 200 })
    stream.on('close', () => {
      code = stream.rstCode
    })
  })
  const { stream } = ask(session)
  await new Promise((resolve) => setTimeout(resolve, 20))
  stream.reset(ERROR.CANCEL)
  await vi.waitFor(() => expect(code).toBe(ERROR.CANCEL), 20_000)
  expect(session.streamCount).toBe(0)
})

test('pings work in both directions', async () => {
  let asked = false
  const session = await serve((stream) => {
    stream.session?.ping(() => {
      asked = true
      stream.respond({ ':status': 200 }, { endStream: true })
    })
  })
  await new Promise<void>((resolve) => session.ping(resolve))
  await ask(session).answer
  expect(asked).toBe(true)
})

test('handles CONTINUATION, padding, priorities and unknown frames', async () => {
  const status = Buffer.from([0x88]) // :status 200
  const name = Buffer.from('\0\x01a\x01b', 'latin1') // a: b
  const padded = (bytes: Buffer): Buffer => Buffer.concat([Buffer.of(3), bytes, Buffer.alloc(3)])
  const session = await serveFrames(
    frame(0x42, 0, 0, Buffer.from('unknown')),
    frame(FRAME.HEADERS, FLAG.PRIORITY, 1, Buffer.concat([Buffer.alloc(5), status])),
    frame(FRAME.CONTINUATION, FLAG.END_HEADERS, 1, name),
    frame(FRAME.DATA, FLAG.PADDED, 1, padded(Buffer.from('body'))),
    frame(FRAME.HEADERS, FLAG.PADDED | FLAG.END_HEADERS | FLAG.END_STREAM, 1, padded(name)),
  )
  const { fields, body, ending } = await ask(session).answer
  expect(fields).toEqual([':status', '200', 'a', 'b', 'a', 'b'])
  expect(body.toString()).toBe('body')
  expect(ending).toBe('complete')
})

test.each([
  ['a frame that is too large', frame(FRAME.DATA, 0, 1, Buffer.alloc(16_385))],
  ['a push', frame(FRAME.PUSH_PROMISE, FLAG.END_HEADERS, 1, Buffer.alloc(5))],
  ['a ping that is too short', frame(FRAME.PING, 0, 0, Buffer.alloc(4))],
  ['a GOAWAY that is too short', frame(FRAME.GOAWAY, 0, 0, Buffer.alloc(4))],
  [
    'an endless sequence of empty CONTINUATION frames',
    Buffer.concat([
      frame(FRAME.HEADERS, 0, 1),
      ...Array<Buffer>(120_000).fill(frame(FRAME.CONTINUATION, 0, 1)),
    ]),
  ],
  ['padding longer than the frame', frame(FRAME.DATA, FLAG.PADDED, 1, Buffer.of(9, 1))],
  ['a window beyond its maximum', frame(FRAME.WINDOW_UPDATE, 0, 0, Buffer.from('7fffffff', 'hex'))],
  ['a CONTINUATION without HEADERS', frame(FRAME.CONTINUATION, FLAG.END_HEADERS, 1)],
])('%s ends the connection', async (_, bad) => {
  const session = await serveFrames(bad)
  expect((await ask(session).answer).ending).toBe('lost')
  expect(session.isReady).toBe(false)
})

test('an invalid header value is rejected before it is sent', () => {
  expect(() => requestBlock({}, { token: 'a\nb' })).toThrow('metadata')
  // Its lower byte is a line feed.
  expect(() => requestBlock({}, { token: 'a\u010ab' })).toThrow('metadata')
})
