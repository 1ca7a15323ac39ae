// Goal: a WebSocket enforces its size limit, closes with the right status, applies backpressure and cancels its call.
// Method: serveWebSocket in front of an HTTP server whose requests the test reads and responds to.
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { lineSizes } from '../../../src/api/gateway/web-socket-lines.js'
import { serveWebSocket } from '../../../src/api/gateway/web-sockets.js'
import { MemoryAccount } from '../../../src/base/scheduling/memory-account.js'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { RequestMemory } from '../../../src/net/http1/request/request-memory.js'
import { OPCODE, WebSocketClient } from '../../interop/support/clients/web-socket.js'
import { until } from '../../support/until.js'

const MESSAGE_BYTES_MAX = 100_000
const LINE = 'x'.repeat(MESSAGE_BYTES_MAX)
let server: Server
let url = ''
let budget: MemoryBudget
/** The server's side of the WebSocket, and the call behind it. */
let socket: Duplex
let call: Promise<[IncomingMessage, ServerResponse]>

beforeEach(async () => {
  budget = new MemoryBudget()
  const inner = createServer()
  call = once(inner, 'request') as typeof call
  server = createServer().on('upgrade', (request, upgraded, head) => {
    socket = upgraded
    new RequestMemory(
      new MemoryAccount(budget, 'requests'),
      new ServerResponse(request),
      () => undefined,
    )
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

/** Sends the first half of a line of 1 MB, whose size is known. Returns how to send the rest. */
async function beginLongLine(): Promise<() => void> {
  const [request, response] = await call
  lineSizes.get(request.socket)?.push(10 * LINE.length)
  response.write(LINE.repeat(5))
  await until(() => (socket as Socket).bytesWritten > 5 * LINE.length)
  return () => void response.write(`${LINE.repeat(5)}\nnext\n`)
}

test('a long line is sent before it ends, as one frame that a pong does not interrupt', async () => {
  const client = await WebSocketClient.open(url)
  const finish = await beginLongLine()
  client.frame(OPCODE.ping, Buffer.from('ping'))
  await once(socket, 'data')
  finish()
  await expect.poll(() => client.texts).toEqual([LINE.repeat(10), 'next'])
  expect(client.pongs).toEqual(['ping'])
})

test('of many pings during a long line, the last one gets its pong', async () => {
  const client = await WebSocketClient.open(url)
  const finish = await beginLongLine()
  for (let count = 1; count <= 100; count++) {
    client.frame(OPCODE.ping, Buffer.from(String(count)))
    expect(socket.destroyed).toBe(false)
    await once(socket, 'data')
  }
  finish()
  await expect.poll(() => client.texts).toEqual([LINE.repeat(10), 'next'])
  expect(client.pongs).toEqual(['100'])
})

test('a close frame follows the line that is being sent', async () => {
  const client = await WebSocketClient.open(url)
  const finish = await beginLongLine()
  client.frame(OPCODE.close, Buffer.from([3, 233]))
  await once(socket, 'data')
  finish()
  await until(() => client.isEnded)
  expect([client.texts, client.closedWith]).toEqual([[LINE.repeat(10)], 1001])
})

test.each([
  ['one frame', 100e6, true],
  ['fragmented if it does not fit', 4e6, false],
])('a long line of unknown size is %s', async (_what, budgetBytes, isWhole) => {
  budget = new MemoryBudget(budgetBytes)
  const client = new WebSocket(url)
  const received = once(client, 'message')
  const [, response] = await call
  const write = vi.spyOn(socket, 'write')
  for (let count = 0; count < 10; count++) await new Promise((done) => response.write(LINE, done))
  response.end()
  expect(String((await received)[0])).toBe(LINE.repeat(10))
  // The first byte of a frame has the FIN bit and the opcode.
  expect(write.mock.calls[0]?.[0][0]).toBe(isWhole ? 0x81 : 0x01)
  await once(socket, 'close')
  expect(budget.bytesOf('output')).toBe(0)
})
