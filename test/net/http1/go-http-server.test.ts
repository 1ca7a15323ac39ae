// Goal: Node's HTTP server behaves like Go's in cases that test/suites/interop/api/http-headers.test.ts
// cannot compare with etcd. Method: send raw bytes to a test server.
import { once } from 'node:events'
import type { Server } from 'node:http'
import { type AddressInfo, connect, createServer, type Server as SocketServer } from 'node:net'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { createGoHttpServer, handleClientError } from '../../../src/net/http1/go-http-server.js'

let http: Server
let sockets: SocketServer
const served: string[] = []

beforeEach(async () => {
  served.length = 0
  http = createGoHttpServer((request, response) => {
    served.push(request.url ?? '')
    if (request.url === '/object')
      response.writeHead(200, { 'x-etcd-index': '1', 'CONTENT-type': 'a' })
    else if (request.url === '/reason') response.writeHead(200, 'Fine', { 'x-a': '1' })
    else if (request.url === '/list') response.writeHead(200, ['x-as-it-is', '1'])
    else response.writeHead(200)
    if (request.url === '/slow') request.socket.once('end', () => response.end('late'))
    else response.end('body')
  })
  http.on('clientError', handleClientError)
  sockets = createServer({ allowHalfOpen: true }, (socket) => http.emit('connection', socket))
  await once(sockets.listen(0, '127.0.0.1'), 'listening')
})
afterEach(() => sockets.close())

async function exchange(text: string): Promise<string> {
  const socket = connect((sockets.address() as AddressInfo).port, '127.0.0.1')
  socket.setEncoding('latin1').write(text)
  let received = ''
  for await (const chunk of socket) received += chunk
  return received
}

const get = (path: string, ...headers: readonly string[]): string =>
  [`GET ${path} HTTP/1.1`, ...headers, 'Connection: close', '', ''].join('\r\n')

test('header names are canonicalized as in Go, unless they are given as a raw list', async () => {
  const host = 'Host: x'
  expect(await exchange(get('/object', host))).toMatch(/\r\nX-Etcd-Index: 1\r\nContent-Type: a\r\n/)
  expect(await exchange(get('/reason', host))).toMatch(/^HTTP\/1\.1 200 Fine\r\nX-A: 1\r\n/)
  expect(await exchange(get('/list', host))).toContain('\r\nx-as-it-is: 1\r\n')
  expect(await exchange(get('/none', host))).toMatch(/^HTTP\/1\.1 200 OK\r\n/)
})

test('a persistent connection gets no keep-alive header', async () => {
  const kept = ['GET /object HTTP/1.1', 'Host: x', '', ''].join('\r\n')
  expect(await exchange(kept + get('/list', 'Host: x'))).not.toMatch(/keep-alive/i)
})

test('an empty Expect header is ignored', async () => {
  expect(await exchange(get('/asked', 'Host: x', 'Expect:'))).toMatch(/^HTTP\/1\.1 200 OK\r\n/)
  expect(await exchange(get('/other', 'Host: x', 'Expect: y'))).toMatch(/^HTTP\/1\.1 417 /)
  expect(served).toEqual(['/asked'])
})

test('a half-closed client gets its pending response', async () => {
  const socket = connect((sockets.address() as AddressInfo).port, '127.0.0.1')
  socket.setEncoding('latin1').end('GET /slow HTTP/1.1\r\nHost: x\r\n\r\n')
  let received = ''
  for await (const chunk of socket) received += chunk
  expect(received).toContain('late')
})

test('no handler sees a request whose Host header is missing, duplicated or malformed', async () => {
  const texts = await Promise.all(
    [[], ['Host: a', 'Host: b'], ['Host: a/b']].map((hosts) => exchange(get('/', ...hosts))),
  )
  const type = 'Content-Type: text/plain; charset=utf-8\r\nConnection: close'
  expect(texts).toEqual(
    [': missing required Host header', '', ': malformed Host header'].map(
      (problem) => `HTTP/1.1 400 Bad Request${problem}\r\n${type}\r\n\r\n400 Bad Request${problem}`,
    ),
  )
  expect(served).toEqual([])
  expect(await exchange('GET /old HTTP/1.0\r\n\r\n')).toContain(' 200 OK')
  expect(served).toEqual(['/old'])
})

test('further input does not truncate the error response on a closing connection', async () => {
  const twice = `${get('/', 'Host: a', 'Host: b')}\x00nonsense\r\n\r\n`
  expect(await exchange(twice)).toMatch(/400 Bad Request$/)
  expect(await exchange('\x00nonsense\r\n\r\n')).toMatch(/400 Bad Request$/)
  const huge = get('/', 'Host: a', `X-A: ${'y'.repeat(2 << 20)}`)
  expect(await exchange(huge).catch(() => '431 by reset')).toContain('431')
})
