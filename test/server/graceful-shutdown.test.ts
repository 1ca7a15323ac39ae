// Goal: a graceful shutdown ends HTTP/1 streaming responses properly and lets in-flight responses
// complete, and no client can prolong it. Method: stop an in-process member that has clients of
// each kind. test/suites/interop/api/graceful-shutdown has a call of every method.
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { connect } from 'node:http2'
import { createConnection, type Socket } from 'node:net'
import { join, resolve } from 'node:path'
import { Duplex, PassThrough } from 'node:stream'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { connect as connectClient } from '../../src/client/index.js'
import { Etcd, TestCluster } from '../../src/index.js'
import { PasswordThreads } from '../../src/platform/passwords/password-threads.js'
import type { Log } from '../../src/ports/log.js'
import { RangeRequest } from '../../src/wire/rpc.js'
import { WebSocketClient } from '../suites/interop/support/clients/web-socket.js'

const parent = resolve('.tmp')
const base64 = (text: string): string => Buffer.from(text).toString('base64')
const WATCH = { create_request: { key: base64('a') } }
const STOPPED = 'etcdserver: server stopped'
let directory = ''
let etcd: Etcd
const TIMED_OUT = 'calls are still in flight after the grace period; shutting down'
let warnings: string[] = []
const ignore = (): void => undefined
const log: Log = {
  isDebugEnabled: false,
  debug: ignore,
  info: ignore,
  error: ignore,
  warn: (message) => void warnings.push(message),
}

const start = (): Promise<Etcd> =>
  Etcd.start({
    log,
    name: 'one',
    dataDir: directory,
    enableV2: true,
    // The longest wait for requests in flight.
    electionTimeout: 10_000,
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
  })

beforeEach(async () => {
  mkdirSync(parent, { recursive: true })
  directory = mkdtempSync(join(parent, 'orderly-stop-'))
  warnings = []
  etcd = await start()
})
afterEach(async () => {
  await etcd.stop()
  rmSync(directory, { recursive: true, force: true })
})

const ask = (path: string, body: object): Promise<Response> =>
  fetch(`${etcd.clientUrl}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })

const RANGE_HEADERS = {
  ':method': 'POST',
  ':path': '/etcdserverpb.KV/Range',
  'content-type': 'application/grpc',
  te: 'trailers',
}

function rangeMessage(request: Parameters<typeof RangeRequest.encode>[0]): Buffer {
  const range = RangeRequest.encode(request)
  return Buffer.concat([Buffer.from([0, 0, 0, 0, range.length]), range])
}

/** Resolves with the rest of a body; rejects if the body is truncated. */
async function rest(reader: ReadableStreamDefaultReader<Uint8Array>): Promise<string> {
  const parts: Uint8Array[] = []
  for (;;) {
    const { value, done } = await reader.read()
    if (done) return Buffer.concat(parts).toString()
    parts.push(value)
  }
}

function readerOf({ body }: Response): ReadableStreamDefaultReader<Uint8Array> {
  if (body === null) throw new Error('an answer without a body')
  return body.getReader()
}

test('gateway streams end with an error line on shutdown', async () => {
  const watch = readerOf(await ask('watch', WATCH))
  await watch.read()
  await ask('lease/grant', { TTL: 60, ID: 7 })
  await ask('lock/lock', { name: base64('lock'), lease: 7 })
  await ask('lease/grant', { TTL: 60, ID: 8 })
  const lock = ask('lock/lock', { name: base64('lock'), lease: 8 })
  const waiting = await fetch(`${etcd.clientUrl}/v2/keys/a?wait=true`)
  const socket = await WebSocketClient.open(`${etcd.clientUrl}/v3/watch`)
  socket.send(JSON.stringify(WATCH))
  while (socket.texts.length === 0) await new Promise(setImmediate)
  await etcd.stop()
  expect(JSON.parse(await rest(watch))).toMatchObject({
    error: { grpc_code: 14, http_code: 503, message: STOPPED },
  })
  const refused = await lock
  expect([refused.status, await refused.json()]).toMatchObject([503, { message: STOPPED }])
  expect(await waiting.text()).toBe('')
  while (!socket.isEnded) await new Promise(setImmediate)
  expect(socket.texts).toEqual([
    expect.stringContaining('created'),
    expect.stringContaining(STOPPED),
  ])
})

test('an in-flight HTTP response is delivered completely on shutdown', async () => {
  const value = base64('v'.repeat(1_000_000))
  for (let at = 0; at < 12; at++) await ask('kv/put', { key: base64(`k${at}`), value })
  const range = { key: base64('k'), range_end: base64('l') }
  const page = readerOf(await ask('kv/range', range))
  const { value: first } = await page.read()
  const stopped = etcd.stop()
  await new Promise((later) => setTimeout(later, 300))
  const text = Buffer.from(first ?? []).toString() + (await rest(page))
  await stopped
  expect((JSON.parse(text) as { kvs: object[] }).kvs).toHaveLength(12)
})

test('a large in-flight gRPC response is delivered completely, even to a slow client', async () => {
  const value = base64('v'.repeat(1_000_000))
  for (let at = 0; at < 12; at++) await ask('kv/put', { key: base64(`k${at}`), value })
  const session = connect(etcd.clientUrl)
  const call = session.request(RANGE_HEADERS)
  call.end(rangeMessage({ key: Buffer.from('k'), rangeEnd: Buffer.from('l') }))
  let status: unknown
  call.on('trailers', (trailers) => {
    status = trailers['grpc-status']
  })
  await once(call, 'readable')
  const stopped = etcd.stop()
  await new Promise((later) => setTimeout(later, 1500))
  let bytes = 0
  for await (const chunk of call) bytes += (chunk as Buffer).length
  session.close()
  await stopped
  expect([bytes > 12_000_000, status]).toEqual([true, '0'])
})

test('a login whose password is being checked at the shutdown completes', async () => {
  const root = { name: 'root', password: 'secret' }
  await ask('auth/user/add', root)
  await ask('auth/user/grant', { user: 'root', role: 'root' })
  await ask('auth/enable', {})
  const { check } = PasswordThreads.prototype
  let stopped: Promise<void> | undefined
  const spy = vi.spyOn(PasswordThreads.prototype, 'check')
  onTestFinished(() => spy.mockRestore())
  spy.mockImplementation(function (this: PasswordThreads, ...job) {
    check.apply(this, job)
    stopped = etcd.stop()
  })
  const response = await ask('auth/authenticate', root)
  expect(await response.json()).toHaveProperty('token')
  expect(stopped).toBeDefined()
  await stopped
})

test('a client that has stalled does not prevent the shutdown, which logs a warning', async () => {
  const { hostname, port } = new URL(etcd.clientUrl)
  const socket = createConnection(Number(port), hostname).on('error', ignore)
  const closed = new Promise((resolve) => socket.once('close', resolve))
  const header = 'POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: 14\r\n\r\n'
  socket.write(`${header}{"key":"YQ=="}${header}{`)
  await once(socket, 'data')
  await etcd.stop()
  await closed
  expect(warnings).toContain(TIMED_OUT)
})

const upgradeTo = (path: string): string =>
  `GET /v3/${path} HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
  'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n'
const unfinished = (path: string, request: object): string =>
  `POST /v3/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 1000\r\n\r\n${JSON.stringify(request)}\n`

test.each([
  ['a silent WebSocket', upgradeTo('kv/range')],
  ['a watch with an unfinished body', unfinished('watch', WATCH)],
  ['an Observe with an unfinished body', unfinished('election/observe', { name: base64('e') })],
])('%s does not prolong the shutdown', async (_, request) => {
  await etcd.client().put('e/1', 'leader')
  const { hostname, port } = new URL(etcd.clientUrl)
  const socket = createConnection(Number(port), hostname).on('error', ignore)
  onTestFinished(() => void socket.destroy())
  socket.write(request)
  await once(socket, 'data')
  const ended = once(socket.resume(), 'end')
  await etcd.stop()
  expect(warnings).not.toContain(TIMED_OUT)
  await ended
})

test('a silent gRPC client is disconnected first, unless it has a large response to read', async () => {
  await ask('kv/put', { key: base64('k'), value: base64('v'.repeat(1_000_000)) })
  const { port } = new URL(etcd.clientUrl)
  const closed: string[] = []
  /** Stops sending after one Range, as a client does whose host is gone. */
  const silentAfterRange = async (key: string): Promise<Socket> => {
    const server = createConnection({ port: Number(port), host: '127.0.0.1', allowHalfOpen: true })
    onTestFinished(() => void server.destroy())
    const requests = new PassThrough()
    requests.pipe(server.on('error', ignore), { end: false })
    const readable = server.pipe(new PassThrough())
    const link = Duplex.from({ readable, writable: requests })
    const session = connect(etcd.clientUrl, { createConnection: () => link }).on('error', ignore)
    const call = session.request(RANGE_HEADERS).end(rangeMessage({ key: Buffer.from(key) }))
    await once(call.resume(), 'end')
    requests.unpipe(server)
    server.unpipe(readable).resume()
    return server
  }
  const watchClose = async (key: string): Promise<void> => {
    const socket = await silentAfterRange(key)
    // Only a write shows that the server has destroyed its socket, and not just ended it.
    socket.once('end', () => {
      const timer = setInterval(() => socket.write('x'), 50)
      socket.once('close', () => {
        clearInterval(timer)
        closed.push(key)
      })
    })
  }
  await watchClose('k')
  await watchClose('missing')
  const stopped = etcd.stop()
  await expect.poll(() => closed).toEqual(['missing'])
  await stopped
})

test('a steady stream of new calls does not prolong the shutdown', async () => {
  const remote = connectClient({ endpoints: [etcd.clientUrl] })
  const embedded = etcd.client()
  const send = async (path: string, init?: RequestInit): Promise<void> =>
    void (await (await fetch(etcd.clientUrl + path, init)).text())
  const calls = [
    () => remote.put('a', 'b'),
    () => embedded.put('a', 'b'),
    () => send('/v3/kv/put', { method: 'POST', body: '{"key":"YQ=="}' }),
    () => send('/v2/keys/a', { method: 'PUT' }),
    () => send('/v2/keys/quiet?wait=true'),
    () => send('/health'),
  ]
  let count = 0
  const repeat = async (call: () => Promise<unknown>): Promise<void> => {
    for (; ; count++) await call()
  }
  const clients = Promise.allSettled([...calls, ...calls, ...calls].map(repeat))
  await expect.poll(() => count).toBeGreaterThan(100)
  await etcd.stop()
  await remote.close()
  await clients
  expect(warnings).not.toContain(TIMED_OUT)
})

test('a write that has no quorum fails instead of prolonging the shutdown', async () => {
  const cluster = await TestCluster.start({
    size: 2,
    log,
    heartbeatInterval: 50,
    electionTimeout: 500,
  })
  onTestFinished(() => cluster.stop())
  await cluster.stopMember(1)
  const [url] = cluster.endpoints
  const put = fetch(`${url}/v3/kv/put`, { method: 'POST', body: '{"key":"YQ=="}' })
  const metrics = async (): Promise<string> => (await fetch(`${url}/metrics`)).text()
  await expect.poll(metrics).toMatch(/^etcd_server_proposals_pending [1-9]/m)
  await cluster.stopMember(0)
  expect(await (await put).json()).toMatchObject({ message: STOPPED })
  expect(warnings).not.toContain(TIMED_OUT)
})

test('a call to a removed member fails instead of prolonging its shutdown', async () => {
  const cluster = await TestCluster.start({ size: 3, log })
  onTestFinished(() => cluster.stop())
  const post = (at: number, path: string, body: object) =>
    fetch(`${cluster.endpoints[at]}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })
  type Status = { header: { member_id: string }; leader: string }
  const statuses = await Promise.all(
    [0, 1, 2].map(
      async (at) => (await (await post(at, 'maintenance/status', {})).json()) as Status,
    ),
  )
  const at = statuses.findIndex(({ header, leader }) => header.member_id !== leader)
  const read = async (): Promise<void> => {
    for (;;) await (await post(at, 'kv/range', { key: base64('a') })).text()
  }
  const readers = Promise.allSettled(Array.from({ length: 8 }, read))
  const removal = { ID: statuses[at]?.header.member_id }
  const remove = async () => (await post((at + 1) % 3, 'cluster/member/remove', removal)).status
  await expect.poll(remove, { timeout: 30_000, interval: 200 }).toBe(200)
  await readers
  expect(warnings).not.toContain(TIMED_OUT)
})

test.each([
  'leader',
  'follower',
])('a waiter that the shutdown of a %s fails leaves its queue, unless it has retried', async (role) => {
  const cluster = await TestCluster.start({ size: 3, log })
  onTestFinished(() => cluster.stop())
  const post = async (at: number, path: string, body: object) => {
    const init = { method: 'POST', body: JSON.stringify(body) }
    return (await fetch(`${cluster.endpoints[at]}/v3/${path}`, init)).json()
  }
  type Status = { header: { member_id: string }; leader: string }
  const statuses = await Promise.all([0, 1, 2].map((at) => post(at, 'maintenance/status', {})))
  const at = (statuses as Status[]).findIndex(
    ({ header, leader }) => (header.member_id === leader) === (role === 'leader'),
  )
  const other = (at + 1) % 3
  const name = base64('q')
  const queue = async (): Promise<string[]> => {
    const range = { key: base64('q/'), range_end: base64('q0') }
    type Keys = { kvs: { key: string; version: string }[] }
    const { kvs } = (await post(other, 'kv/range', range)) as Keys
    return kvs.map(({ key, version }) => `${atob(key)} v${version}`)
  }
  for (const ID of [1, 2, 3, 4]) await post(other, 'lease/grant', { ID, TTL: 600 })
  await post(other, 'lock/lock', { name, lease: 1 })
  const waiters = [
    post(at, 'lock/lock', { name, lease: 2 }),
    post(at, 'election/campaign', { name, lease: 3 }),
    post(at, 'lock/lock', { name, lease: 4 }),
  ]
  await expect.poll(queue).toHaveLength(4)
  const retried = post(other, 'lock/lock', { name, lease: 4 })
  await expect.poll(queue).toContain('q/4 v2')
  const stopped = cluster.stopMember(at)
  for (const waiter of waiters) expect(await waiter).toMatchObject({ code: 14, message: STOPPED })
  await stopped
  expect(await queue()).toEqual(['q/1 v1', 'q/4 v2'])
  await post(other, 'lock/unlock', { key: base64('q/1') })
  expect(await retried).toMatchObject({ key: base64('q/4') })
})

test('the only member restarts without the key of a waiter that its shutdown failed', async () => {
  for (const ID of [1, 2]) await ask('lease/grant', { ID, TTL: 600 })
  await ask('lock/lock', { name: base64('q'), lease: 1 })
  const waiter = ask('lock/lock', { name: base64('q'), lease: 2 })
  const queue = { key: base64('q/'), range_end: base64('q0') }
  const range = async (): Promise<unknown> => (await ask('kv/range', queue)).json()
  await expect.poll(range).toMatchObject({ count: '2' })
  await etcd.stop()
  expect((await waiter).status).toBe(503)
  etcd = await start()
  expect(await range()).toMatchObject({ count: '1' })
})
