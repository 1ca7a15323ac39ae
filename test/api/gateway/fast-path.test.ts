// Goal: the fast path sends the same bytes as Node's HTTP server. Method: each request is sent in
// one chunk and in several, which the fast path handles, and with a gRPC metadata header, which it
// leaves to Node.
import { connect } from 'node:net'
import { PassThrough } from 'node:stream'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { Gateway } from '../../../src/api/gateway/json-gateway.js'
import type { Reply } from '../../../src/net/http1/response/reply.js'
import { type LocalGateway, startLocalGateway } from './local-gateway.js'

let gateway: LocalGateway

beforeAll(async () => {
  gateway = await startLocalGateway({ onError: (error) => expect(error).toBeUndefined() })
})
afterAll(() => gateway.stop())

/** Sends a request in these chunks, and returns the complete response. */
async function answerTo(...pieces: readonly string[]): Promise<string> {
  const socket = connect(gateway.port, '127.0.0.1')
  let text = ''
  socket.setNoDelay(true)
  const answered = new Promise<void>((resolve) => {
    socket.on('data', (chunk) => {
      text += chunk
      const [head = '', body] = text.split('\r\n\r\n')
      const length = Number(/content-length: (\d+)/i.exec(head)?.[1])
      if (text.endsWith('\r\n0\r\n\r\n')) resolve()
      if (body !== undefined && Buffer.byteLength(body) === length) resolve()
    })
  })
  for (const piece of pieces) {
    socket.write(piece)
    // Lets the server read each chunk separately.
    await new Promise((resolve) => setTimeout(resolve, 5))
  }
  await answered
  socket.destroy()
  // The position of the Date header and the case of header names are irrelevant.
  return text.replace(/^date: .*\r\n/im, '').replace(/^[a-z-]+:/gim, (name) => name.toLowerCase())
}

const requestHead = (path: string, body: string, more = ''): string =>
  `POST ${path} HTTP/1.1\r\nHost: localhost\r\n${more}Content-Length: ${Buffer.byteLength(body)}\r\n\r\n`

test.each([
  ['/v3/kv/range', '{"key":"Zm9v"}'],
  ['/v3beta/kv/range', '{"key":"Zm9v"}'],
  ['/v3/kv/range', '{"key":"Zm9v","revision":99}'],
  ['/v3/kv/range', '{"key":"é"}'],
  ['/v3/kv/range', ''],
  ['/v3/kv/range', '{"key":"Zm9v"}', 'Connection: close\r\n'],
  ['/v3/kv/put', '{"value":"Zm9v"}'],
  ['/v3/kv/txn', '{"success":[{"request_range":{"key":"Zm9v"}}]}'],
  ['/v3/kv/deleterange', '{"key":"Zm9v"}', 'Authorization: Bearer x.1\r\n'],
  ['/v3/lease/keepalive', '{"ID":"7"}'],
  ['/v3beta/lease/keepalive', ' {"ID": 7, "other": 1}\n'],
  ['/v3/lease/keepalive', '{}', 'Connection: close\r\n'],
  ['/v3/lease/keepalive', '{"ID":"x"}'],
  ['/v3/lease/keepalive', '{"ID":"}'],
])('%s %s', async (path, body, more = '') => {
  const head = requestHead(path, body, more)
  const before = gateway.toNode
  const whole = await answerTo(head + body)
  expect(await answerTo(head, body.slice(0, 2), body.slice(2))).toBe(whole)
  expect(gateway.toNode).toBe(before)
  const byNode = requestHead(path, body, `${more}Grpc-Metadata-A: b\r\n`)
  expect(await answerTo(byNode + body)).toBe(whole)
  expect(gateway.toNode).toBe(before + 1)
})

test.each([
  ['', 0],
  ['{"ID":"7"}{"ID":"8"}', 2],
  ['{"ID":"7"}\n{"ID":', 1],
])('a keep-alive with the body %j is a stream of %i responses', async (body, count) => {
  const before = gateway.toNode
  const text = await answerTo(requestHead('/v3/lease/keepalive', body) + body)
  expect(text.split('{"result":')).toHaveLength(count + 1)
  expect(gateway.toNode).toBe(before + 1)
})

test("a failed keep-alive is the same error line as in Node's server", async () => {
  const renew = vi.spyOn(gateway.local.member, 'renewLease')
  onTestFinished(() => renew.mockRestore())
  renew.mockImplementation((_, done) => done({ kind: 'failed', code: 'NO_LEADER' }))
  const body = '{"ID":"7"}'
  const text = await answerTo(requestHead('/v3/lease/keepalive', body) + body)
  expect(text).toMatch(/^HTTP.1.1 503 .*chunked\r\n\r\n\w+\r\n\{"error":/s)
  const byNode = requestHead('/v3/lease/keepalive', body, 'Grpc-Metadata-A: b\r\n')
  expect(await answerTo(byNode + body)).toBe(text)
})

test('the fast path serves fetch, which sends header and body separately', async () => {
  const before = gateway.toNode
  const body = JSON.stringify({ key: 'Zm9v', value: 'eA==' })
  const url = `http://localhost:${gateway.port}/v3/kv/put`
  for (let times = 0; times < 2; times++) {
    const answer = await fetch(url, { method: 'POST', body })
    expect(await answer.json()).toMatchObject({ header: {} })
  }
  expect(gateway.toNode).toBe(before)
})

test("a request with an empty Authorization header is left to Node's HTTP server", async () => {
  const body = '{"key":"Zm9v"}'
  const head = requestHead('/v3/kv/range', body, 'Authorization:\r\n')
  const before = gateway.toNode
  await answerTo(head + body)
  expect(gateway.toNode).toBe(before + 1)
})

test('a response that is too long for a JSON string fails the call, not the member', async () => {
  const tooLong = new RangeError('Invalid string length')
  const { channel, methods: usual } = gateway.local
  const methods = usual.map((method) => {
    const response = {
      ...method.response,
      get fields(): never {
        throw tooLong
      },
    }
    return { ...method, response } as typeof method
  })
  const thrown: unknown[] = []
  const onError = (error: unknown): unknown => thrown.push(error)
  const failing = new Gateway({ methods, channel, receiveBytesMax: 2 ** 20, onError })
  const status = await new Promise((resolve) => {
    const reply = { authorization: '', socket: new PassThrough(), send: resolve }
    failing.fastPathRoutes.respond('/v3/kv/range', '{"key":"Zm9v"}', reply as unknown as Reply, [])
  })
  expect(status).toBe(500)
  expect(thrown).toEqual([tooLong])
})
