// Goal: the HTTP/1.1 fast path takes only requests that Node's parser accepts, and agrees with it on their end, method,
// credentials and body; otherwise one request could be smuggled in another. Method: mutated requests go to both parsers.
import { createServer, type IncomingMessage } from 'node:http'
import { Duplex } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { parseSimpleHeaders } from '../../../src/net/http1/fast-path/header-parser.js'
import {
  SimpleRequestParser,
  withEscapedTarget,
} from '../../../src/net/http1/fast-path/request-parser.js'
import { CASES, fuzz, mutations } from './fuzz.js'

const FORM = 'Content-Type: application/x-www-form-urlencoded'
const SAMPLES = [
  'GET /v2/keys/a%20b?wait=true HTTP/1.1\r\nHost: h:1\r\nAuthorization: Basic YTpi\r\nAccept: */*\r\n\r\n',
  `PUT /v2/keys/a HTTP/1.1\r\nHost: h\r\n${FORM}\r\nContent-Length: 7\r\n\r\nvalue=xGET / HTTP/1.1`,
  'POST /v3/kv/put HTTP/1.1\r\nHost: h\r\nConnection: keep-alive\r\nContent-Length: 2\r\n\r\n{}',
  'DELETE /v2/keys/a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n',
].map((text) => Buffer.from(text, 'latin1'))

const createParser = () => new SimpleRequestParser(() => [], '/v2/keys', ['/v3/kv/put'])

/** What Node's server reads from these bytes, followed by a request for `/next`. */
function parsedByNode(bytes: Buffer): Promise<object> {
  const socket = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() })
  const server = createServer()
  return new Promise<object>((resolve) => {
    const requests: Promise<object>[] = []
    server.on('clientError', (error) => resolve({ error: error.message }))
    server.on('request', (request: IncomingMessage) => {
      const { method, url, headers } = request
      if (url === '/next') resolve(Promise.all(requests))
      const read = (body: Buffer) => ({ method, authorization: headers.authorization ?? '', body })
      requests.push(buffer(request).then(read, (error) => ({ error })))
    })
    server.emit('connection', socket)
    socket.push(Buffer.concat([bytes, Buffer.from('GET /next HTTP/1.1\r\nHost: h\r\n\r\n')]))
  }).finally(() => socket.destroy())
}

test('no input breaks the fast path', () => {
  const parser = createParser()
  expect(() =>
    fuzz({ samples: SAMPLES, parse: (input) => parser.parse(input), errors: [] }),
  ).not.toThrow()
})

test('a header with a long run of blanks is parsed in linear time', () => {
  // In quadratic time this would take many minutes.
  expect(parseSimpleHeaders(`Host: h\r\nA:${' '.repeat(1_000_000)}\x01`)).toBeUndefined()
})

test("a Content-Length that ends with a tab is left to Node's parser", () => {
  expect(parseSimpleHeaders('Host: h\r\nContent-Length: 2 ')?.contentLength).toBe(2)
  expect(parseSimpleHeaders('Host: h\r\nContent-Length: 2\t')).toBeUndefined()
})

test("the fast path agrees with Node's parser", async () => {
  const parser = createParser()
  let compared = 0
  for (const input of mutations(SAMPLES, CASES * 5)) {
    const request = parser.parse(input)
    if (request === undefined || request.length > input.length) continue
    const { method, authorization, length } = request
    const body = input.subarray(input.indexOf('\r\n\r\n') + 4, length)
    expect(
      await parsedByNode(withEscapedTarget(input.subarray(0, length))),
      JSON.stringify(input.toString('latin1', 0, length)),
    ).toEqual([{ method, authorization, body }])
    compared++
  }
  expect(compared).toBeGreaterThan(CASES / 20)
})
