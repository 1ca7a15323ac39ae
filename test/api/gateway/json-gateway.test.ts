// Goal: the JSON gateway responds with the bodies, codes and error texts of etcd 3.7. Method: an
// in-memory member behind an HTTP server, compared with responses recorded from etcd 3.7.4.
import { request } from 'node:http'
import { createRequire } from 'node:module'
import { type AddressInfo, connect } from 'node:net'
import { type FastifyInstance, fastify } from 'fastify'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { registerGatewayRoutes } from '../../../src/api/gateway/gateway-routes.js'
import { Gateway } from '../../../src/api/gateway/json-gateway.js'
import { createGoHttpServer } from '../../../src/net/http1/go-http-server.js'
import { type LocalMember, startLocalMember } from '../v3/local-member.js'

const RECEIVE_BYTES_MAX = 1_572_864 + 512 * 1024
let local: LocalMember
let app: FastifyInstance
let origin: string
const errors: unknown[] = []

beforeAll(async () => {
  local = await startLocalMember()
  const { channel, methods } = local
  const onError = (error: unknown): unknown => errors.push(error)
  const gateway = new Gateway({ methods, channel, receiveBytesMax: RECEIVE_BYTES_MAX, onError })
  app = fastify({ serverFactory: createGoHttpServer, forceCloseConnections: true })
  app.removeAllContentTypeParsers()
  app.addContentTypeParser('*', (_request, _body, done) => done(null))
  registerGatewayRoutes(app, gateway)
  await app.listen({ host: '127.0.0.1', port: 0 })
  origin = `http://127.0.0.1:${(app.server.address() as AddressInfo).port}`
})
afterAll(async () => {
  await app.close()
  await local.stop()
  expect(errors).toEqual([])
})

const ask = async (path: string, body: string, init: RequestInit = {}) => {
  const response = await fetch(`${origin}${path}`, { method: 'POST', body, ...init })
  return { status: response.status, headers: response.headers, text: await response.text() }
}
const withoutHeader = (text: string): string => text.replace(/"header":\{[^}]*\},?/g, '')
const base64 = (text: string): string => Buffer.from(text).toString('base64')

test('put and range accept both protobuf and JSON field names', async () => {
  const put = await ask('/v3/kv/put', '{"key":"Zm9v","value":"YmFy"}')
  expect(put.status).toBe(200)
  expect(put.headers.get('content-type')).toBe('application/json')
  expect(put.headers.get('grpc-metadata-content-type')).toBe('application/grpc')
  expect(put.text).toMatch(
    /^\{"header":\{"cluster_id":"\d+","member_id":"\d+","revision":"\d+","raft_term":"\d+"\}\}$/,
  )
  const again = await ask('/v3beta/kv/put', '{"key":"Zm9v","value":"YmF6","prevKv":true,"x":[1]}')
  expect(withoutHeader(again.text)).toMatch(/^\{"prev_kv":\{"key":"Zm9v",.*"value":"YmFy"\}\}$/)
  const range = await ask('/v3/kv/range', '{"key":"Zg==","range_end":"Zw==","limit":"1"}')
  expect(withoutHeader(range.text)).toMatch(
    /^\{"kvs":\[\{"key":"Zm9v",.*"version":"2","value":"YmF6"\}\],"count":"1"\}$/,
  )
})

test('transactions nest', async () => {
  const { text } = await ask(
    '/v3/kv/txn',
    JSON.stringify({
      compare: [{ key: base64('txn'), target: 'VERSION', result: 'EQUAL', version: 0 }],
      success: [
        { requestPut: { key: base64('txn'), value: base64('1') } },
        { request_txn: { success: [{ request_range: { key: base64('txn') } }] } },
      ],
    }),
  )
  expect(withoutHeader(text)).toMatch(
    /^\{"succeeded":true,"responses":\[\{"response_put":\{\}\},\{"response_txn":\{"succeeded":true,/,
  )
})

test('64-bit integers keep their precision', async () => {
  const id = '9007199254740995'
  const { text } = await ask('/v3/lease/grant', `{"ID":${id},"TTL":"100"}`)
  expect(withoutHeader(text)).toBe(`{"ID":"${id}","TTL":"100"}`)
  const leases = await ask('/v3/kv/lease/leases', '')
  expect(withoutHeader(leases.text)).toBe(`{"leases":[{"ID":"${id}"}]}`)
})

const beginning = (character: string, of: string): string =>
  `invalid character '${character}' looking for beginning of ${of}`
const limit = (value: string): [string, string] => [
  `{"key":"Zm9v","limit":${value}}`,
  `proto: (line 1:23): invalid value for int64 field limit: ${value}`,
]

test.each([
  ['', 'etcdserver: key is not provided'],
  ['null', 'etcdserver: key is not provided'],
  ['{bad', beginning('b', 'object key string')],
  ['bad', beginning('b', 'value')],
  ['{"key":"Zm9v', 'unexpected EOF'],
  [' []', 'proto: syntax error (line 1:1): unexpected token ['],
  ['{"key":1}', 'proto: (line 1:8): invalid value for bytes field key: 1'],
  ['{"key":"Zm9v="}', 'proto: (line 1:8): invalid value for bytes field key: "Zm9v="'],
  ['{"key":[256]}', 'proto: (line 1:8): invalid value for bytes field key: ['],
  [
    '{\n"é":\n "é", "sort_order":true}',
    'proto: (line 3:20): invalid value for enum field sortOrder: true',
  ],
  ['{"key":"\\ud800"}', 'proto: syntax error (line 1:8): invalid UTF-8 in string'],
  ['{"range_end":"","rangeEnd":""}', 'proto: (line 1:17): duplicate field "rangeEnd"'],
  ['{"key":"Zm9v","sort_order":9}', 'etcdserver: invalid sort option'],
  ...['"a"', '""', '" 1"', '1.5', '"9223372036854775808"', '1e19'].map(limit),
  limit(`"1${'0'.repeat(100_000)}1"`),
])("the range request %j is rejected with etcd's message", async (body, message) => {
  const { status, text } = await ask('/v3/kv/range', body)
  expect([status, JSON.parse(text)]).toEqual([400, { error: message, code: 3, message }])
})

test('a transaction operation with two requests is rejected', async () => {
  const body = '{"success":[{"request_put":{"key":"YQ=="},"requestRange":{}}]}'
  const { text } = await ask('/v3/kv/txn', body)
  const isSet = 'oneof etcdserverpb.RequestOp.request is already set'
  expect(JSON.parse(text).message).toBe(
    `proto: (line 1:43): error parsing "requestRange", ${isSet}`,
  )
})

test.each([
  ['"limit":"1"', 1],
  ['"limit":1e0', 1],
  ['"limit":"20e-1"', 2],
  ['"limit":0.2e1', 2],
  ['"limit":-0.0', 3],
  ['"limit":2,"sort_order":"a name of a later version"', 2],
])('accepts every number notation, and ignores unknown fields: %s', async (given, count) => {
  for (const key of ['n1', 'n2', 'n3']) await ask('/v3/kv/put', `{"key":"${base64(key)}"}`)
  const range = `{"key":"${base64('n1')}","range_end":"${base64('n4')}",${given}}`
  expect(JSON.parse((await ask('/v3/kv/range', range)).text).kvs).toHaveLength(count)
})

const PASSED = 'context deadline exceeded'
const notBinary = 'invalid binary header Grpc-Metadata-A-Bin: illegal base64 data at input byte'
test.each([
  [{ 'Grpc-Timeout': '1234567890S' }, '{}', 200, undefined],
  [{ 'Grpc-Timeout': '0S' }, '{}', 200, undefined],
  [{ 'Grpc-Timeout': '-1S' }, '{}', 504, PASSED],
  [{ 'Grpc-Timeout': 'S' }, '{bad', 400, 'invalid grpc-timeout: S'],
  [{ 'Grpc-Metadata-A-Bin': 'YQ' }, '{}', 200, undefined],
  [{ 'Grpc-Metadata-A-Bin': '***' }, '{bad', 400, `${notBinary} 0`],
])('the headers of a request with %j are validated before its body', async (headers, body, code, message) => {
  const { status, text } = await ask('/v3/lease/leases', body, { headers })
  expect([status, JSON.parse(text).message]).toEqual([code, message])
})

test('a # in the request target is part of the path', async () => {
  const { port } = new URL(origin)
  const status = await new Promise((resolve, reject) => {
    const options = { port, method: 'POST', path: '/v3/lease/leases#x' }
    const asked = request(options, (response) => resolve(response.resume().statusCode))
    asked.on('error', reject).end('{}')
  })
  expect(status).toBe(404)
})

test('unknown paths and methods get the errors of grpc-gateway', async () => {
  const unknown = await ask('/v3/nope', '{}')
  expect([unknown.status, JSON.parse(unknown.text)]).toMatchObject([
    404,
    { code: 5, message: 'Not Found' },
  ])
  const read = await fetch(`${origin}/v3/kv/range`)
  expect([read.status, await read.json()]).toMatchObject([
    501,
    { code: 12, message: 'Method Not Allowed' },
  ])
})

test('a key may be an array of bytes, as with etcd 3.5', async () => {
  expect((await ask('/v3/kv/range', '{"key":[102],"sort_order":2}')).status).toBe(200)
})

test('a failed stream reports its error in the fields of both etcd 3.7 and etcd 3.5', async () => {
  const { status, text } = await ask('/v3/election/observe', '{"name":5}')
  expect([status, JSON.parse(text).code]).toEqual([400, 3])
  const body = '{"create_request":{"key":"YQ=="}}'
  const late = await ask('/v3/watch', body, { headers: { 'Grpc-Timeout': '1m' } })
  expect(JSON.parse(late.text.trimEnd().split('\n').at(-1) ?? '')).toEqual({
    error: {
      code: 4,
      message: PASSED,
      grpc_code: 4,
      http_code: 504,
      http_status: 'Gateway Timeout',
    },
  })
})

test('the request size limits are the same as for gRPC', async () => {
  const body = (bytes: number): string =>
    `{"key":"YQ==","value":"${Buffer.alloc(bytes).toString('base64')}"}`
  expect((await ask('/v3/kv/put', body(1_572_000))).status).toBe(200)
  expect((await ask('/v3/kv/put', body(1_800_000))).text).toContain('request is too large')
  const tooLarge = await ask('/v3/kv/put', body(2_200_000))
  expect(tooLarge.status).toBe(429)
  expect(tooLarge.text).toContain('received message larger than max (2200008 vs. 2097152)')
})

/** Yields the lines of a stream as they arrive. */
async function* linesOf(response: Response): AsyncGenerator<string> {
  let text = ''
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk).toString()
    const lines = text.split('\n')
    text = lines.pop() ?? ''
    yield* lines.map(withoutHeader)
  }
  if (text !== '') yield text
}

test('a watch sends one JSON object per line until the client disconnects', async () => {
  const hangUp = new AbortController()
  const body = `{"create_request":{"key":"${base64('w')}"}} {"create_request":{"key":"eA=="}}`
  const init = { method: 'POST', body, signal: hangUp.signal }
  const lines = linesOf(await fetch(`${origin}/v3/watch`, init))
  expect((await lines.next()).value).toBe('{"result":{"created":true}}')
  expect((await lines.next()).value).toBe('{"result":{"watch_id":"1","created":true}}')
  await ask('/v3/kv/put', `{"key":"${base64('w')}"}`)
  expect((await lines.next()).value).toMatch(/^\{"result":\{"events":\[\{"kv":\{"key":"dw==",/)
  expect(local.member.hub.watcherCount).toBe(2)
  hangUp.abort()
  await expect.poll(() => local.member.hub.watcherCount).toBe(0)
})

test.each([
  'lock/lock',
  'election/campaign',
])('a client that disconnects stops waiting in %s', async (path) => {
  const body = `{"name":"${base64(path)}"}`
  const held = await ask(`/v3/${path}`, body)
  expect(held.status).toBe(200)
  const socket = connect(Number(new URL(origin).port), '127.0.0.1')
  const head = ['Host: localhost', `Content-Length: ${body.length}`, '', body]
  socket.write([`POST /v3/${path} HTTP/1.1`, ...head].join('\r\n'))
  const waiting = async (): Promise<number> => {
    const range = { key: base64(`${path}/`), range_end: base64(`${path}0`), count_only: true }
    return Number(JSON.parse((await ask('/v3/kv/range', JSON.stringify(range))).text).count)
  }
  await expect.poll(waiting, { timeout: 10_000 }).toBe(2)
  socket.end()
  await expect.poll(waiting, { timeout: 10_000 }).toBe(1)
})

test('each keep-alive gets a response, and the stream ends with the request body', async () => {
  await ask('/v3/lease/grant', '{"ID":5,"TTL":50}')
  const { status, text } = await ask('/v3/lease/keepalive', '{"ID":5}{"ID":"6"}{"ID":"x"}')
  expect(status).toBe(200)
  expect(withoutHeader(text)).toBe('{"result":{"ID":"5","TTL":"50"}}\n{"result":{"ID":"6"}}\n')
  const bad = await ask('/v3/lease/keepalive', '{bad')
  expect([bad.status, JSON.parse(bad.text).code]).toEqual([400, 3])
})

test('a snapshot is streamed as a bbolt file', async () => {
  const { text } = await ask('/v3/maintenance/snapshot', '{}')
  const lines = text.trimEnd().split('\n')
  const blobs = lines.map((line) => Buffer.from(JSON.parse(line).result.blob ?? '', 'base64'))
  // The bbolt magic number, after the header of the first page.
  expect(Buffer.concat(blobs).readUInt32LE(16)).toBe(0xed0cdaed)
})

test('responses match the OpenAPI document', async () => {
  const page = await fetch(`${origin}/v3/openapi.json`)
  expect(page.headers.get('content-type')).toBe('application/json')
  const document = (await page.json()) as {
    readonly openapi: string
    readonly paths: Readonly<Record<string, { readonly post: { readonly operationId: string } }>>
  }
  expect(document.openapi).toBe('3.1.0')
  const paths = Object.keys(document.paths)
  const ids = Object.values(document.paths).map(({ post }) => post.operationId)
  expect(new Set(ids).size).toBe(paths.length)
  // fastify's own validator works here, because OpenAPI 3.1 uses JSON Schema.
  const { default: Ajv } = createRequire(import.meta.url)('ajv/dist/2020.js') as {
    default: typeof import('ajv/dist/2020.js').default
  }
  const ajv = new Ajv({ strict: false, validateFormats: false })
  ajv.addSchema(document, 'openapi')
  const problems = (path: string, status: number, answer: unknown): string => {
    const at = `/paths/${path.replaceAll('/', '~1')}/post/responses/${status === 200 ? 200 : 'default'}`
    const schema = { $ref: `openapi#${at}/content/application~1json/schema` }
    ajv.validate({ ...schema, unevaluatedProperties: false }, answer)
    return ajv.errorsText()
  }
  const bodies: Readonly<Record<string, string>> = {
    '/v3/kv/put': '{"key":"b3BlbmFwaQ==","value":"YmFy"}',
    '/v3/kv/range': '{"key":"AA==","range_end":"AA=="}',
    '/v3/kv/txn': '{"success":[{"request_range":{"key":"b3BlbmFwaQ=="}}]}',
    '/v3/lease/grant': '{"TTL":"x"}',
    '/v3/cluster/member/list': '{}',
    '/v3/maintenance/status': '{}',
    '/v3/maintenance/snapshot': '{}',
  }
  for (const [path, body] of Object.entries(bodies)) {
    const { status, text } = await ask(path, body)
    const answer: unknown = JSON.parse(text.split('\n')[0] ?? '')
    expect([path, problems(path, status, answer)]).toEqual([path, 'No errors'])
  }
  expect(problems('/v3/kv/put', 200, { header: { revision: 1 } })).toContain('must be string')
  expect(problems('/v3/kv/put', 200, { nothing: 1 })).toContain('must NOT have unevaluated')
})
