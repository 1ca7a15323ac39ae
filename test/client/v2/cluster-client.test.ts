// Goal: the v2 client finds a working endpoint, and fails with the messages of Go's client. Method:
// minimal servers, each with one fault.

import dns from 'node:dns'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { tlsDialer } from '../../../src/client/transport/tls.js'
import {
  ClusterClient,
  type ClusterClientOptions,
  V2Unavailable,
} from '../../../src/client/v2/cluster-client.js'
import { defaultRoute } from '../../../src/client/v2/http-route.js'
import { nextEvent, requestKey } from '../../../src/client/v2/keys.js'
import { unixTest } from '../../support/systems.js'
import { REFUSING_URL as AWAY, REFUSING_ADDRESS } from '../refusing-url.js'

const servers: Server[] = []
afterEach(async () => {
  for (const server of servers.splice(0)) {
    server.closeAllConnections()
    await new Promise((resolve) => server.close(resolve))
  }
})

async function listen(listener: RequestListener, path?: string): Promise<string> {
  const server = createServer(listener)
  servers.push(server)
  await new Promise<void>((resolve) =>
    path === undefined ? server.listen(0, '127.0.0.1', resolve) : server.listen(path, resolve),
  )
  return path ?? `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

const clientOf = (
  endpoints: readonly string[],
  options: Partial<ClusterClientOptions> = {},
  environment = {},
): ClusterClient =>
  new ClusterClient({
    endpoints,
    totalTimeoutMs: 10_000,
    route: defaultRoute(tlsDialer({}), environment),
    ...options,
  })

const GET = { method: 'GET', path: '/v2/keys/a' } as const
const KEY = '{"action":"get","node":{"key":"/a","value":"1"}}'
const refused = `dial tcp ${REFUSING_ADDRESS}: connect: connection refused`
const misconfigured = 'client: etcd cluster is unavailable or misconfigured'

/** Returns the error of a request that no endpoint serves. */
async function failureOf(asked: Promise<unknown>): Promise<V2Unavailable> {
  const failure = await asked.catch((error: unknown) => error)
  if (failure instanceof V2Unavailable) return failure
  throw new Error(`not a V2Unavailable: ${String(failure)}`)
}

test('an empty endpoint fails with "unsupported protocol scheme"', async () => {
  const { message } = await failureOf(clientOf(['']).send(GET))
  expect(message).toBe(`${misconfigured}; error #0: unsupported protocol scheme ""\n`)
})

test('failing endpoints are skipped, and the working one is then tried first', async () => {
  let asked = 0
  const leaderless = await listen((_, response) => {
    asked += 1
    response.writeHead(503).end()
  })
  const good = await listen((_, response) => response.end(KEY))
  const client = clientOf([AWAY, leaderless, good])
  for (let at = 0; at < 5; at += 1) expect((await requestKey(client, GET)).node.value).toBe('1')
  expect(asked).toBeLessThan(2)
})

test('concurrent requests all find the working endpoint', async () => {
  const good = await listen((_, response) => response.end(KEY))
  const client = clientOf([AWAY, AWAY, good, AWAY])
  const asked = Array.from({ length: 50 }, () => requestKey(client, GET))
  for (const { node } of await Promise.all(asked)) expect(node.value).toBe('1')
})

test('if all endpoints fail, the error lists each reason', async () => {
  const leaderless = await listen((_, response) => response.writeHead(500).end())
  const strange = await listen((_, response) => response.writeHead(502).end())
  const silent = await listen((_, response) => response.destroy())
  const endpoints = [AWAY, leaderless, strange, silent]
  const { message, detail, why } = await failureOf(clientOf(endpoints).send(GET))
  const reasons = detail.split('\n').map((line) => line.replace(/^error #\d: /, ''))
  const strangeText = `client: etcd member ${strange} returns server error [Bad Gateway]`
  const leaderlessText = `client: etcd member ${leaderless} has no leader`
  expect(new Set(reasons)).toEqual(new Set(['', 'EOF', leaderlessText, strangeText, refused]))
  expect([message.split(';')[0], why]).toEqual([misconfigured, 'member'])
  expect((await failureOf(clientOf([AWAY]).send(GET))).why).toBe('connection')
})

test('a one-shot write is sent to only one endpoint', async () => {
  const client = clientOf([AWAY, AWAY])
  const ask = { method: 'PUT', path: '/v2/keys/a', body: { value: '1' }, isOneShot: true } as const
  expect(await failureOf(client.send(ask))).toMatchObject({ message: refused, detail: '' })
})

test.each<[string, RequestListener]>([
  ['a reset', (request) => request.socket.destroy()],
  ['a 500 status', (_, response) => response.writeHead(500).end()],
  ['a timeout', () => undefined],
])('a write does not fail over after %s, because it may have been applied', async (_, fault) => {
  const endpoints = [await listen(fault), await listen(fault)]
  let sent = 0
  const client = clientOf(endpoints, { timeoutMs: 300, onRequest: () => sent++ })
  const { message } = await failureOf(client.send({ method: 'POST', path: '/v2/keys/queue' }))
  expect(message).toContain(misconfigured)
  expect(sent).toBe(1)
})

test('a write fails over from endpoints that refuse the connection', async () => {
  const client = clientOf([await listen((_, response) => response.end(KEY))])
  const [good = ''] = client.endpoints
  for (let count = 1; count <= 8; count += 1) {
    client.setEndpoints([...Array(count).fill(AWAY), good])
    expect((await client.send({ method: 'PUT', path: '/v2/keys/a' })).status).toBe(200)
  }
})

test('the header and total timeouts end a request, but not a watch', async () => {
  const slow = await listen((_, response) => void setTimeout(() => response.end(KEY), 300))
  const late = `client: endpoint ${slow} exceeded header timeout`
  expect((await failureOf(clientOf([slow], { timeoutMs: 20 }).send(GET))).message).toContain(late)
  const hurried = clientOf([slow], { timeoutMs: 20, totalTimeoutMs: 20 })
  expect((await failureOf(hurried.send(GET))).message).toBe('context deadline exceeded')
  const wait = { path: GET.path, index: 0, recursive: false }
  expect((await nextEvent(hurried, wait)).node.key).toBe('/a')
})

test('an https endpoint without TLS is reported as such', async () => {
  const plain = (await listen((_, response) => response.end(KEY))).replace('http:', 'https:')
  const { message, why } = await failureOf(clientOf([plain]).send(GET))
  const reason = 'tls: first record does not look like a TLS handshake'
  expect([message, why]).toEqual([`${misconfigured}; error #0: ${reason}\n`, 'tls'])
})

test('a response that is empty or not a key response is rejected', async () => {
  const answers = ['<html>', '[]', '{"node":{"value":5}}', '{"node":{"nodes":[null]}}']
  const page = await listen((_, response) => response.end(answers.shift()))
  const client = clientOf([page])
  while (answers.length > 0)
    await expect(requestKey(client, GET)).rejects.toThrow('response is invalid json')
  await expect(requestKey(client, GET)).rejects.toThrow('response body is empty')
})

test('an oversized response is rejected', async () => {
  const long = await listen((_, response) => response.end('x'.repeat(100)))
  const { message } = await failureOf(clientOf([long], { responseBytesMax: 99 }).send(GET))
  expect(message).toContain('the body is too large')
})

test('requests use the proxy from the environment, where it applies', async () => {
  const asked: string[] = []
  const proxy = await listen((request, response) => {
    asked.push(request.url ?? '')
    response.end(KEY)
  })
  const environment = { HTTP_PROXY: proxy, NO_PROXY: 'direct.test' }
  const client = clientOf(['http://db.test:2379'], {}, environment)
  expect((await requestKey(client, GET)).node.value).toBe('1')
  expect(asked).toEqual(['http://db.test:2379/v2/keys/a'])
  const straight = await listen((_, response) => response.end(KEY.replace('1', 'straight')))
  const lookup = vi
    .spyOn(dns, 'lookup')
    .mockImplementation(((
      _name: string,
      _options: unknown,
      done: (error: null, found: readonly dns.LookupAddress[]) => void,
    ) => done(null, [{ address: '127.0.0.1', family: 4 }])) as never)
  onTestFinished(() => lookup.mockRestore())
  const direct = clientOf([straight.replace('127.0.0.1', 'direct.test')], {}, environment)
  expect((await requestKey(direct, GET)).node.value).toBe('straight')
  expect(asked).toHaveLength(1)
})

unixTest('a unix socket URL is interpreted as in etcd', async () => {
  // Always in the working directory; the file is removed with its server.
  const name = `v2-${process.pid}.sock`
  await listen((request, response) => response.end(KEY.replace('1', request.url ?? '')), name)
  expect((await requestKey(clientOf([`unix://${name}`]), GET)).node.value).toBe('/v2/keys/a')
})
