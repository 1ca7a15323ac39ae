// Goal: each response of a JSON stream is one HTTP chunk or one WebSocket frame, and a response ends
// with its last watch, without a further message. Method: raw sockets to an in-memory member.
import { connect } from 'node:net'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { type LocalGateway, startLocalGateway } from './local-gateway.js'

let gateway: LocalGateway
beforeAll(async () => {
  gateway = await startLocalGateway({ onError: (error) => expect(error).toBeUndefined() })
})
afterAll(() => gateway.stop())

const headerOf = (path: string, body: string, version: string): string =>
  `POST /v3/${path} HTTP/${version}\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n`

/** Sends the requests, and returns a function that gives the raw body so far. */
function post(path: string, requests: readonly object[], version = '1.1'): () => string {
  const body = requests.map((request) => JSON.stringify(request)).join('')
  const socket = connect(gateway.port, '127.0.0.1').setEncoding('latin1')
  onTestFinished(() => void socket.destroy())
  socket.write(headerOf(path, body, version) + body)
  let text = ''
  socket.on('data', (part) => {
    text += part
  })
  return () => text.slice(text.indexOf('\r\n\r\n') + 4)
}

/** Parses each complete chunk as JSON. The final chunk becomes null. */
function chunksOf(body: string): unknown[] {
  return [...body.matchAll(/([\da-f]+)\r\n([^\r]*)\r\n/g)].map(([, size = '', data = '']) => {
    expect(data).toHaveLength(Number.parseInt(size, 16))
    return JSON.parse(data || 'null')
  })
}

async function put(key: string, value = ''): Promise<number> {
  const body = post('kv/put', [{ key, value }])
  await expect.poll(body).toContain('revision')
  return Number(JSON.parse(body()).header.revision)
}

const CREATED = { result: { created: true } }
const LARGE = 'v'.repeat(800_000)

test('small and large responses are one chunk each', async () => {
  const from = await put('YQ==', LARGE)
  const requests = [{}, {}, { start_revision: from }].map((more) => ({
    create_request: { key: 'YQ==', ...more },
  }))
  const body = post('watch', requests)
  const events = { result: { events: [{ kv: { value: LARGE } }] } }
  await expect.poll(() => chunksOf(body())).toMatchObject([CREATED, CREATED, CREATED, events])
})

test('a response to HTTP/1.0 has only lines', async () => {
  const request = { key: 'Yg==', start_revision: await put('Yg==', LARGE) }
  const body = post('watch', [{ create_request: request }], '1.0')
  await expect.poll(() => body().split('\n').length).toBe(3)
  expect(
    body()
      .split('\n', 2)
      .map((line) => JSON.parse(line)),
  ).toMatchObject([CREATED, { result: { events: [{}] } }])
})

const CANCELED = { result: { canceled: true } }

test('a response ends when its only watch is rejected', async () => {
  const body = post('watch', [{ create_request: { key: 'Yg==', range_end: 'YQ==' } }])
  const result = { canceled: true, cancel_reason: 'mvcc: watcher range is empty' }
  await expect.poll(() => chunksOf(body())).toMatchObject([{ result }, null])
})

test('a response ends when the client cancels its only watch', async () => {
  const body = post('watch', [{ create_request: { key: 'Yg==' } }, { cancel_request: {} }])
  await expect.poll(() => chunksOf(body())).toMatchObject([CREATED, CANCELED, null])
})

test('a response ends when its last watch is cancelled, and not before', async () => {
  const compacted = { create_request: { key: 'Yw==', start_revision: await put('Yw==') } }
  await expect.poll(post('kv/compaction', [{ revision: await put('Yw==') }])).toContain('header')
  const alone = post('watch', [compacted])
  await expect.poll(() => chunksOf(alone())).toMatchObject([CREATED, CANCELED, null])
  const both = post('watch', [compacted, { create_request: { key: 'Yw==' } }])
  await expect.poll(() => chunksOf(both())).toHaveLength(3)
  await put('Yw==')
  await expect.poll(() => chunksOf(both()).slice(3)).toMatchObject([{ result: { events: [{}] } }])
})
