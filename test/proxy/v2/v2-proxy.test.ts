// Goal: requests and responses are forwarded unchanged, and failures get etcd's error texts.
// Method: the proxy between real HTTP connections on loopback, with fake members.

import { once } from 'node:events'
import {
  createServer,
  type IncomingMessage,
  request as openRequest,
  type Server,
  type ServerResponse,
} from 'node:http'
import { type AddressInfo, createServer as createTcpServer } from 'node:net'
import { afterEach, describe, expect, onTestFinished, test } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import type { Log, LogFields } from '../../../src/ports/log.js'
import { V2Proxy, type V2ProxyOptions } from '../../../src/proxy/v2/v2-proxy.js'
import { configWith } from '../../config/every-flag/from-flags.js'
import { freePort } from '../../suites/interop/support/ports.js'

type Play = (request: IncomingMessage, response: ServerResponse, body: string) => void
interface Answer {
  readonly status: number
  readonly headers: readonly string[]
  readonly body: string
}

const closing: (() => void)[] = []
afterEach(() => {
  for (const close of closing.splice(0)) close()
})

let lines: [string, LogFields | undefined][] = []
const say = (message: string, fields?: LogFields): void => {
  lines.push([message, fields])
}
const log: Log = { isDebugEnabled: false, debug: say, info: say, warn: say, error: say }

function listen(server: Server): Promise<string> {
  closing.push(() => {
    server.closeAllConnections()
    server.close()
  })
  return new Promise((resolve) =>
    server.listen(0, '127.0.0.1', () => {
      resolve(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
    }),
  )
}

const member = (play: Play): Promise<string> =>
  listen(
    createServer((request, response) => {
      let body = ''
      request.setEncoding('utf8').on('data', (text) => {
        body += text
      })
      request.on('end', () => play(request, response, body))
    }),
  )

/** The address of a server that accepts connections, and neither reads nor writes. */
async function silent(): Promise<string> {
  const server = createTcpServer((socket) => {
    socket.pause().on('error', () => undefined)
    onTestFinished(() => void socket.destroy())
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function proxyTo(
  urls: readonly string[],
  options: Partial<V2ProxyOptions> = {},
): Promise<string> {
  lines = []
  const proxy = new V2Proxy({
    mode: 'on',
    findUrls: async () => urls,
    failureWaitMs: 60_000,
    refreshIntervalMs: 60_000,
    writeTimeoutMs: 5000,
    readTimeoutMs: 0,
    dial: { dialTimeoutMs: 10_000 },
    corsOrigins: [],
    entropy: { below: (bound) => bound - 1 },
    log,
    ...options,
  })
  await proxy.start()
  closing.push(() => proxy.stop())
  return listen(proxy.server)
}

interface Ask {
  readonly method?: string
  readonly headers?: readonly string[]
  readonly body?: string
}

function ask(base: string, path: string, { method = 'GET', headers = [], body }: Ask = {}) {
  const url = new URL(base)
  return new Promise<Answer>((resolve, reject) => {
    const framed = body === undefined ? [] : ['Content-Length', String(Buffer.byteLength(body))]
    const outgoing = openRequest({
      host: url.hostname,
      port: url.port,
      method,
      path,
      agent: false,
      setHost: false,
      headers: ['Host', 'name.test', ...headers, ...framed],
    })
    outgoing.once('error', reject)
    outgoing.once('response', (response) => {
      let text = ''
      response.setEncoding('utf8').on('data', (part) => {
        text += part
      })
      response.once('aborted', () => reject(new Error('aborted')))
      response.once('end', () =>
        resolve({ status: response.statusCode ?? 0, headers: response.rawHeaders, body: text }),
      )
    })
    outgoing.end(body)
  })
}

/** A URL on a reserved port where nothing listens. */
const nowhere = async (): Promise<string> => `http://127.0.0.1:${await freePort()}`

const valuesOf = (headers: readonly string[], name: string): string[] =>
  headers.filter((_, at) => headers[at - 1]?.toLowerCase() === name && at % 2 === 1)

describe('the proxy forwards', () => {
  test("the method, path, host, body and headers of a request, with the client's address", async () => {
    let seen: IncomingMessage | undefined
    let got = ''
    const url = await member((request, response, body) => {
      seen = request
      got = body
      response.end('done')
    })
    const proxy = await proxyTo([url])
    const answer = await ask(proxy, '/v2/keys/a?prevExist=false', {
      method: 'PUT',
      headers: ['X-A', '1', 'X-A', '2', 'X-Forwarded-For', '10.0.0.1', 'Upgrade', 'x', 'TE', 'a'],
      body: 'value=1',
    })
    expect(answer).toMatchObject({ status: 200, body: 'done' })
    expect(got).toBe('value=1')
    expect(seen).toMatchObject({ method: 'PUT', url: '/v2/keys/a?prevExist=false' })
    const headers = seen?.rawHeaders ?? []
    expect(valuesOf(headers, 'host')).toEqual(['name.test'])
    expect(valuesOf(headers, 'x-a')).toEqual(['1', '2'])
    expect(valuesOf(headers, 'x-forwarded-for')).toEqual(['10.0.0.1, 127.0.0.1'])
    expect(valuesOf(headers, 'upgrade')).toEqual([])
    expect(valuesOf(headers, 'te')).toEqual([])
    expect(valuesOf(headers, 'content-length')).toEqual(['7'])
  })

  test('the status, headers and body of a response', async () => {
    const url = await member((_request, response) => {
      response.writeHead(412, ['X-Etcd-Index', '7', 'Set-Cookie', 'a', 'Set-Cookie', 'b'])
      response.end('{"errorCode":101}')
    })
    const answer = await ask(await proxyTo([url]), '/v2/keys/a')
    expect(answer).toMatchObject({ status: 412, body: '{"errorCode":101}' })
    expect(valuesOf(answer.headers, 'x-etcd-index')).toEqual(['7'])
    expect(valuesOf(answer.headers, 'set-cookie')).toEqual(['a', 'b'])
    expect(valuesOf(answer.headers, 'date')).toHaveLength(1)
  })

  test('only its own CORS headers', async () => {
    const url = await member((_request, response) => {
      response.writeHead(200, { 'Access-Control-Allow-Origin': 'http://other' }).end()
    })
    const proxy = await proxyTo([url], { corsOrigins: ['*'] })
    const answer = await ask(proxy, '/v2/keys/a')
    expect(valuesOf(answer.headers, 'access-control-allow-origin')).toEqual(['*'])
    const options = await ask(proxy, '/v2/keys/a', { method: 'OPTIONS' })
    expect(options).toMatchObject({ status: 200, body: '' })
  })

  test('the headers of a watch before its first event', async () => {
    const url = await member((_request, response) => response.flushHeaders())
    const response = await fetch(`${await proxyTo([url])}/v2/keys/a?wait=true`)
    expect(response.status).toBe(200)
    await response.body?.cancel()
  })

  test('a streamed body, and closes it upstream when the client disconnects', async () => {
    let hasMemberLost: (() => void) | undefined
    const lost = new Promise<void>((resolve) => {
      hasMemberLost = resolve
    })
    const url = await member((_request, response) => {
      response.write('first\n')
      response.once('close', () => hasMemberLost?.())
    })
    const proxy = new URL(await proxyTo([url]))
    const outgoing = openRequest({
      host: proxy.hostname,
      port: proxy.port,
      path: '/v2/keys/a?wait=true',
    })
    outgoing.on('error', () => undefined)
    outgoing.end()
    const part = await new Promise<string>((resolve) =>
      outgoing.once('response', (response) =>
        response.on('error', () => undefined).once('data', (data) => resolve(String(data))),
      ),
    )
    expect(part).toBe('first\n')
    outgoing.destroy()
    await lost
    expect(lines.map(([message]) => message)).toContain('client closed request prematurely')
  })

  test('a truncated response as a truncated response', async () => {
    const url = await member((_request, response) => {
      response.writeHead(200, { 'Content-Length': '10' })
      response.write('half', () => response.destroy())
    })
    await expect(ask(await proxyTo([url]), '/v2/keys/a')).rejects.toThrow()
    expect(lines.map(([message]) => message)).not.toContain('client closed request prematurely')
  })
})

describe('members that fail', () => {
  test('are skipped, also by later requests', async () => {
    const dead = await nowhere()
    const url = await member((_request, response) => response.end('alive'))
    const proxy = await proxyTo([dead, url])
    const first = await ask(proxy, '/v2/keys/a', { method: 'PUT', body: 'value=1' })
    expect(first).toMatchObject({ status: 200, body: 'alive' })
    expect((await ask(proxy, '/v2/config/local/proxy')).body).toBe(`{"endpoints":["${url}"]}\n`)
    expect(lines[1]).toMatchObject(['failed to direct request', { url: dead }])
  })

  test.each([
    ['PUT', 502, 1],
    ['POST', 502, 1],
    ['DELETE', 502, 1],
    ['GET', 200, 2],
  ])('a %s whose connection is reset gets %i and arrives %i time(s)', async (method, status, count) => {
    for (const isReused of [false, true]) {
      let arrivals = 0
      const play: Play = (request, response) => {
        if (request.url === '/v2/keys/a' && ++arrivals === 1) request.socket.destroy()
        else response.end('done')
      }
      const proxy = await proxyTo([await member(play), await member(play)])
      if (isReused) await ask(proxy, '/v2/keys/other')
      const answer = await ask(proxy, '/v2/keys/a', { method, body: 'value=1' })
      expect([answer.status, arrivals]).toEqual([status, count])
    }
  })

  test('a write fails over from a member whose TLS handshake does not finish', async () => {
    const urls = [`https://${await silent()}`, await member((_, response) => response.end('done'))]
    const proxy = await proxyTo(urls, { dial: { dialTimeoutMs: 500 } })
    expect((await ask(proxy, '/v2/keys/a', { method: 'PUT', body: 'value=1' })).body).toBe('done')
    expect(lines[1]).toMatchObject(['failed to direct request', { url: urls[0] }])
  })

  test('give 502 when all have failed, and 503 from then on', async () => {
    const proxy = await proxyTo([await nowhere(), await nowhere()])
    expect(await ask(proxy, '/v2/keys/a')).toMatchObject({
      status: 502,
      body: '{"message":"httpproxy: unable to get response from 2 endpoint(s)"}',
    })
    expect(await ask(proxy, '/v2/keys/a')).toMatchObject({
      status: 503,
      body: '{"message":"httpproxy: zero endpoints currently available"}',
    })
    const { body } = await ask(proxy, '/metrics')
    expect(body).toContain('etcd_proxy_requests_total{method="GET"} 2')
    const reasons = [...body.matchAll(/proxying_error="(\w+)"} (\d)/g)].map(([, ...found]) => found)
    expect(reasons.sort()).toEqual([
      ['failed_getting_response', '1'],
      ['failed_sending_request', '2'],
      ['zero_endpoints', '1'],
    ])
  })

  test('time out at --proxy-dial-timeout', async () => {
    const address = await silent()
    const { dialTimeoutMs } = configWith('--proxy-dial-timeout=50').v2Proxy
    const proxy = await proxyTo([`https://${address}`], { dial: { dialTimeoutMs } })
    expect((await ask(proxy, '/v2/keys/a')).status).toBe(502)
  })

  test('time out at --proxy-write-timeout', async () => {
    const { writeTimeoutMs } = configWith('--proxy-write-timeout=50').v2Proxy
    const proxy = await proxyTo([`http://${await silent()}`], { writeTimeoutMs })
    const body = 'x'.repeat(9 * 1024 * 1024)
    expect((await ask(proxy, '/v2/keys/a', { method: 'PUT', body })).status).toBe(502)
    expect(lines[1]).toMatchObject(['failed to direct request', { error: 'i/o timeout' }])
  })

  test('time out at --proxy-read-timeout', async () => {
    const url = await member(() => undefined)
    const { readTimeoutMs } = configWith('--proxy-read-timeout=50').v2Proxy
    const proxy = await proxyTo([url], { readTimeoutMs })
    expect((await ask(proxy, '/v2/keys/a')).status).toBe(502)
    expect(lines[1]).toMatchObject(['failed to direct request', { error: 'i/o timeout' }])
  })
})

describe('the proxy itself', () => {
  test('allows only GET in readonly mode', async () => {
    const url = await member((_request, response) => response.end('read'))
    const proxy = await proxyTo([url], { mode: 'readonly' })
    for (const method of ['PUT', 'POST', 'DELETE', 'HEAD', 'OPTIONS'])
      expect(await ask(proxy, '/v2/keys/a', { method })).toMatchObject({ status: 501, body: '' })
    expect((await ask(proxy, '/v2/keys/a')).body).toBe('read')
  })

  test('allows only GET on its configuration endpoint', async () => {
    const answer = await ask(await proxyTo([]), '/v2/config/local/proxy', { method: 'PUT' })
    expect(answer).toMatchObject({ status: 405, body: 'Method Not Allowed\n' })
    expect(valuesOf(answer.headers, 'allow')).toEqual(['GET'])
  })

  test('forwards the same form of the path that it checked', async () => {
    const seen: (string | undefined)[] = []
    const url = await member((request, response) => {
      seen.push(request.url)
      response.end()
    })
    const proxy = await proxyTo([url])
    await ask(proxy, '/v2/keys/%61%252E%FF?a=%2F')
    await ask(proxy, 'http://other.test/v2/keys/a%2Fb')
    expect(seen).toEqual(['/v2/keys/a%252E%FF?a=%2F', '/v2/keys/a/b'])
    expect((await ask(proxy, '/v2/config/local%2Fproxy')).body).toContain('"endpoints"')
    const away = await ask(proxy, '//%5Cevil.test/%2e%2e%2F%5Cevil.test')
    expect([away.status, valuesOf(away.headers, 'location')]).toEqual([307, ['/%5Cevil.test']])
    expect((await ask(proxy, '/v2/keys/%zz')).status).toBe(400)
    expect(seen).toHaveLength(2)
  })

  test('forwards only the v2 API, health checks and the version', async () => {
    const proxy = await proxyTo([await member((_request, response) => response.end())])
    for (const path of ['/v2/members', '/health', '/livez', '/readyz?verbose', '/version'])
      expect((await ask(proxy, path)).status, path).toBe(200)
    for (const path of ['/v3/kv/range', '/v3beta/kv/put', '/v2x', '/debug/vars', '/console/', '/'])
      expect((await ask(proxy, path, { method: 'POST' })).status, path).toBe(404)
    expect((await ask(proxy, '/v2/%2e%2e/v3/kv/range', { method: 'POST' })).status).toBe(307)
  })

  test('redirects a non-canonical path', async () => {
    const answer = await ask(await proxyTo([]), '/v2//keys/../keys/a?wait=true')
    expect(answer.status).toBe(307)
    expect(valuesOf(answer.headers, 'location')).toEqual(['/v2/keys/a?wait=true'])
  })

  test('rejects an oversized body', async () => {
    const url = await member((_request, response) => response.end())
    const body = 'x'.repeat(10 * 1024 * 1024 + 1)
    expect(await ask(await proxyTo([url]), '/v2/keys/a', { method: 'PUT', body })).toMatchObject({
      status: 500,
      body: '{"message":"httpproxy: failed to read request body: http: request body too large"}',
    })
  })
})

test('an upload that exceeds the memory budget is rejected, and releases its memory', async () => {
  const memoryBudget = new MemoryBudget(1_000_000)
  const base = await proxyTo([], { memoryBudget })
  const response = await fetch(`${base}/v2/keys/a`, { method: 'PUT', body: 'v'.repeat(2_000_000) })
  expect([response.status, await response.text()]).toEqual([
    429,
    expect.stringContaining('memory budget for requests'),
  ])
  await expect.poll(() => memoryBudget.bytesOf('requests')).toBe(0)
})
