// Goal: a WebSocket enforces its size limit, closes with the right status, applies backpressure and cancels its call.
// Method: serveWebSocket in front of an HTTP server whose requests the test reads and responds to.
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { serveWebSocket } from '../../../src/api/gateway/web-sockets.js'
import { OPCODE, WebSocketClient } from '../../interop/support/clients/web-socket.js'

const MESSAGE_BYTES_MAX = 100_000
const LINE = 'x'.repeat(MESSAGE_BYTES_MAX)
let server: Server
let url = ''
/** The server's side of the WebSocket, and the call behind it. */
let socket: Duplex
let call: Promise<[IncomingMessage, ServerResponse]>

beforeEach(async () => {
  const inner = createServer()
  call = once(inner, 'request') as typeof call
  server = createServer().on('upgrade', (request, upgraded, head) => {
    socket = upgraded
    const serve = (connection: Duplex) => inner.emit('connection', connection)
    const messageBytesMax = MESSAGE_BYTES_MAX
    serveWebSocket({ request, socket, head, messageBytesMax, maySendCookies: false, serve })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v3/watch`
})
afterEach(() => {
  socket.destroy()
  server.close()
})

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await new Promise(setImmediate)
}

type Send = (client: WebSocketClient) => void

test.each<[string, Send, number]>([
  ['a close frame', (client) => client.frame(OPCODE.close, Buffer.from([3, 233])), 1001],
  ['a close frame without a status', (client) => client.frame(OPCODE.close, Buffer.of()), 1000],
  ['a stray continuation', (client) => client.frame(OPCODE.continuation, Buffer.of(1)), 1002],
  ['a message above the limit', (client) => client.send(`${LINE}x`), 1009],
])('%s closes the connection and cancels the call', async (_what, send, status) => {
  const client = await WebSocketClient.open(url)
  const [request] = await call
  send(client)
  await until(() => client.isEnded && request.destroyed)
  expect(client.closedWith).toBe(status)
})

test.each([
  { 'Sec-WebSocket-Version': '8' },
  { 'Sec-WebSocket-Key': 'short' },
])('the handshake fails with %j', async (headers) => {
  await expect(WebSocketClient.open(url, headers)).rejects.toThrow('400 Bad Request\n')
})

test('a token in the subprotocol list may be any string', async () => {
  const client = await WebSocketClient.open(url, { 'Sec-WebSocket-Protocol': 'Bearer, a/b==' })
  const [request] = await call
  expect(request.headers.authorization).toBe('Bearer a/b==')
  expect(client.headers['sec-websocket-protocol']).toBe('Bearer')
})

test('the socket is paused while the call does not read', async () => {
  const client = await WebSocketClient.open(url)
  const [request] = await call
  for (let count = 0; count < 10; count++) client.send(LINE)
  await until(() => socket.isPaused())
  let bytes = 0
  request.on('data', (chunk: Buffer) => {
    bytes += chunk.length
  })
  await until(() => bytes >= 10 * (LINE.length + 1))
  expect(bytes).toBe(10 * (LINE.length + 1))
})

test('a slow client stalls the response, and then gets all of it without a close frame', async () => {
  const client = new WebSocket(url)
  await once(client, 'open')
  client.pause()
  const [, response] = await call
  let sent = 0
  for (; !socket.writableNeedDrain || response.writableLength < 1_000_000; sent++) {
    response.write(`${LINE}\n`)
    await new Promise(setImmediate)
  }
  expect(socket.writableLength).toBeLessThan(1_000_000)
  response.end()
  let received = 0
  client.on('message', () => received++)
  client.resume()
  const [status] = await once(client, 'close')
  expect({ received, status }).toEqual({ received: sent, status: 1006 })
})

test('a long line is sent before it ends, and arrives as one message', async () => {
  const client = new WebSocket(url)
  await once(client, 'open')
  const [, response] = await call
  for (let count = 0; count < 10; count++) response.write(LINE)
  await until(() => (socket as Socket).bytesWritten > LINE.length)
  response.write('\n')
  expect((await once(client, 'message'))[0]).toHaveLength(10 * LINE.length)
  client.terminate()
})
