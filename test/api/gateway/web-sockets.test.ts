// Goal: a WebSocket enforces its size limit, closes with the right status, applies backpressure and cancels its call.
// Method: serveWebSocket with an exchange whose requests the test reads and responds to.
import { once } from 'node:events'
import { createServer, type Server, ServerResponse } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import type { WebSocketExchange } from '../../../src/api/gateway/web-socket-exchange.js'
import { serveWebSocket } from '../../../src/api/gateway/web-sockets.js'
import { MemoryAccount } from '../../../src/base/scheduling/memory-account.js'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { RequestMemory } from '../../../src/net/http1/request/request-memory.js'
import { HTTP_IDLE_MS } from '../../../src/net/http1/serial-server.js'
import { OPCODE, WebSocketClient } from '../../suites/interop/support/clients/web-socket.js'
import { until } from '../../support/until.js'

const MESSAGE_BYTES_MAX = 100_000
const LINE = 'x'.repeat(MESSAGE_BYTES_MAX)
let server: Server
let url = ''
let budget: MemoryBudget
/** The server's side of the WebSocket, and the call behind it. */
let socket: Duplex
let call: Promise<WebSocketExchange>
let kind: 'unary' | 'bidi-stream'

beforeEach(async () => {
  budget = new MemoryBudget()
  kind = 'bidi-stream'
  let serve: (exchange: WebSocketExchange) => void
  call = new Promise((resolve) => {
    serve = resolve
  })
  server = createServer().on('upgrade', (request, upgraded, head) => {
    socket = upgraded
    new RequestMemory(
      new MemoryAccount(budget, 'requests'),
      new ServerResponse(request),
      () => undefined,
    )
    const messageBytesMax = MESSAGE_BYTES_MAX
    serveWebSocket(
      { request, socket, head, messageBytesMax, maySendCookies: false, method: { kind } },
      serve,
    )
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
  const onClose = vi.fn()
  ;(await call).onClose(onClose)
  send(client)
  await until(() => client.isEnded && onClose.mock.calls.length > 0)
  expect(onClose.mock.calls).toEqual([[false]])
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
  expect((await call).callOptions().metadata).toEqual({ authorization: 'Bearer a/b==' })
  expect(client.headers['sec-websocket-protocol']).toBe('Bearer')
})

test('the socket is paused while the call does not read', async () => {
  const client = await WebSocketClient.open(url)
  const { input } = await call
  for (let count = 0; count < 10; count++) client.send(LINE)
  await until(() => socket.isPaused())
  let bytes = 0
  input.on('data', (chunk: Buffer) => {
    bytes += chunk.length
  })
  await until(() => bytes >= 10 * (LINE.length + 1))
  expect(bytes).toBe(10 * (LINE.length + 1))
})

test('a slow client stalls the response, and then gets all of it without a close frame', async () => {
  const client = new WebSocket(url)
  await once(client, 'open')
  client.pause()
  const lines = (await call).openLines()
  let sent = 0
  // A long line fills the write buffer, but drains at once until the kernel's buffers are full.
  for (let isStalled = false; !isStalled; sent++) {
    if (lines.writeLine(LINE)) continue
    isStalled = await Promise.race([lines.drained().then(() => false), sleep(50, true)])
  }
  expect(socket.writableLength).toBeLessThan(1_000_000)
  lines.end()
  let received = 0
  client.on('message', () => received++)
  client.resume()
  const [status] = await once(client, 'close')
  expect({ received, status }).toEqual({ received: sent, status: 1006 })
})

/** Sends the first half of a line of 1 MB, whose size is known. Returns how to send the rest. */
async function beginLongLine(): Promise<() => void> {
  const lines = (await call).openLines()
  lines.beginLine(10 * LINE.length)
  lines.writePart(LINE.repeat(5))
  await until(() => (socket as Socket).bytesWritten > 5 * LINE.length)
  return () => {
    lines.writePart(LINE.repeat(5))
    lines.endLine()
    lines.writeLine('next')
  }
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
  const { reply } = (await call).destination
  const write = vi.spyOn(socket, 'write')
  const out = reply.beginChunked([], [], { onClosed: vi.fn(), onDrained: vi.fn() })
  for (let count = 0; count < 10; count++) out.write(LINE)
  out.end('')
  expect(String((await received)[0])).toBe(LINE.repeat(10))
  // The first byte of a frame has the FIN bit and the opcode.
  expect(write.mock.calls[0]?.[0][0]).toBe(isWhole ? 0x81 : 0x01)
  await once(socket, 'close')
  expect(budget.bytesOf('output')).toBe(0)
})

test('a client that half-closes without reading ends the wait for its output', async () => {
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  onTestFinished(() => void client.destroy())
  client.on('error', () => undefined)
  client.write(
    'GET /v3/watch HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n' +
      'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n',
  )
  const exchange = await call
  const lines = exchange.openLines()
  expect(lines.writeLine(LINE.repeat(200))).toBe(false)
  client.end()
  await lines.drained()
  expect(exchange.isClosed).toBe(true)
})

test('a shutdown waits for a unary call only once it has its request', async () => {
  kind = 'unary'
  const client = await WebSocketClient.open(url)
  const exchange = await call
  expect(exchange.stage).toBe('unbounded')
  for (const text of ['first', 'ignored']) client.send(text)
  const body = await new Promise((done) => exchange.readBody(MESSAGE_BYTES_MAX, done))
  expect(body).toEqual({ kind: 'body', bytes: Buffer.from('first\n') })
  exchange.closeIfSilent()
  expect(exchange.stage).toBe('responding')
})

test.each([
  ['closed without a request', false],
  ['kept open after a response', true],
])('an idle WebSocket is %s', async (_what, hasResponse) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  new WebSocket(url).on('error', () => undefined)
  const exchange = await call
  if (hasResponse) exchange.openLines().writeLine('created')
  vi.advanceTimersByTime(HTTP_IDLE_MS)
  expect(exchange.isClosed).toBe(!hasResponse)
})

test('a client that leaves without a request starts no call', async () => {
  kind = 'unary'
  const client = await WebSocketClient.open(url)
  const exchange = await call
  const start = vi.fn()
  exchange.readBody(MESSAGE_BYTES_MAX, start)
  client.close()
  await once(exchange.input, 'close')
  expect(start).not.toHaveBeenCalled()
})

test('a unary request that exceeds the memory budget is rejected', async () => {
  kind = 'unary'
  const client = await WebSocketClient.open(url)
  const exchange = await call
  vi.spyOn(exchange.memory as RequestMemory, 'tryCharge').mockReturnValue(false)
  exchange.readBody(MESSAGE_BYTES_MAX, () => expect.unreachable())
  client.send('{}')
  await until(() => client.isEnded)
  expect(client.texts.map((text) => JSON.parse(text).code)).toEqual([8])
})
