// Goal: a call to something other than a gRPC server fails with the message of Go's client. Method:
// node:http2 and node:net servers that respond like web servers and broken proxies.
import { once } from 'node:events'
import { createServer, type ServerHttp2Stream } from 'node:http2'
import { type AddressInfo, createServer as createTcpServer, type Server } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { connect, type SimpleClient } from '../../src/client/simple-client.js'
import { withEnoughTime } from '../support/with-enough-time.js'
import { CALL_TIMEOUT_MS } from './test-member.js'

async function clientOf(server: Server, timeoutMs: number): Promise<SimpleClient> {
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const client = connect({ endpoints: [`127.0.0.1:${port}`], timeoutMs })
  onTestFinished(async () => {
    await client.close()
    server.close()
  })
  return client
}

async function failureAt(server: Server, timeoutMs = CALL_TIMEOUT_MS): Promise<unknown> {
  const client = await clientOf(server, timeoutMs)
  return client.put('a', 'b').catch((error: unknown) => error)
}

const GRPC = { ':status': 200, 'content-type': 'application/grpc' }

test.each<[string, (stream: ServerHttp2Stream) => void, object]>([
  [
    'a web page',
    (stream) => {
      stream.respond({ ':status': 200, 'content-type': 'text/html' })
      stream.end('<html>')
    },
    { status: 2, message: expect.stringContaining('received content-type "text/html"') },
  ],
  [
    'a response without a status',
    (stream) => {
      stream.respond(GRPC)
      stream.end(Buffer.alloc(5))
    },
    { status: 13, message: 'server closed the stream without sending trailers' },
  ],
  [
    'half a message',
    (stream) => {
      stream.respond(GRPC, { waitForTrailers: true })
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
      stream.end(Buffer.from([0, 0, 0, 0, 9, 1]))
    },
    { status: 13, message: 'unexpected EOF' },
  ],
])('%s fails the call', async (_, answer, failure) => {
  const server = createServer().on('stream', answer)
  expect(await failureAt(server as unknown as Server)).toMatchObject(failure)
})

test.each([
  ['HTTP/1.1 400 Bad Request\r\n\r\n', 'frame too large, note that the frame header looked like'],
  ['SSH-2.0-OpenSSH_9.2\r\n', 'error reading server preface: http2: frame too large'],
])('a server that begins with %j is reported as using another protocol', async (greeting, text) => {
  await withEnoughTime(async (scale) => {
    const server = createTcpServer((socket) => {
      socket.on('error', () => undefined)
      socket.end(greeting)
    })
    expect(await failureAt(server, 300 * scale)).toMatchObject({
      message: expect.stringContaining(text),
    })
  })
})

test('the client reconnects without backoff to a proxy that closes after each call', async () => {
  const server = createServer().on('stream', (stream) => {
    stream.respond(GRPC, { waitForTrailers: true })
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
    const { session } = stream
    stream.on('close', () => session?.close())
    stream.end(Buffer.alloc(5))
  })
  const client = await clientOf(server as unknown as Server, CALL_TIMEOUT_MS)
  // With the clock stopped, a backoff would never end.
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  let sessions = 0
  server.on('session', () => sessions++)
  while (sessions < 8) await expect(client.put('a', 'b')).resolves.toBeDefined()
})
