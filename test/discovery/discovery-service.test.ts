// Goal: the discovery service creates tokens, proxies key requests and watches, enforces limits,
// and handles an unavailable cluster. Method: client requests to the service, backed by a minimal
// keys server.
import { once } from 'node:events'
import {
  createServer,
  type IncomingMessage,
  request as openRequest,
  type Server,
  type ServerResponse,
} from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { type AddressInfo, connect } from 'node:net'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { ClientTls } from '../../src/client/transport/tls.js'
import { createDiscoveryService } from '../../src/discovery/discovery-service.js'
import { KeysUpstream } from '../../src/discovery/keys-upstream.js'
import { REFUSING_URL } from '../client/refusing-url.js'
import { CERTIFICATE, KEY } from '../net/peer/tls-fixture.js'
import { connectAll, IterationCounter } from '../support/connection-storm.js'
import { linuxTest } from '../support/systems.js'

const TOKEN = '0123456789abcdef0123456789abcdef'
const log = { isDebugEnabled: false, debug() {}, info() {}, warn() {}, error() {} }

let keys: Server
let server: Server
let url: string
let asked: string[]
let answer: (request: IncomingMessage, response: ServerResponse, body: string) => void
let close: () => Promise<void>

async function serve(
  members: readonly URL[],
  {
    tls,
    ...other
  }: Readonly<{ urlPrefix?: string; requestsMax?: number; server?: Server; tls?: ClientTls }> = {},
): Promise<void> {
  const upstream = new KeysUpstream(members, tls)
  const app = createDiscoveryService({
    upstream,
    urlPrefix: undefined,
    createToken: () => TOKEN,
    log,
    ...other,
  })
  server = app.server
  url = await app.listen({ port: 0, host: '127.0.0.1' })
  close = async () => {
    await app.close()
    upstream.close()
  }
}
const keysUrl = (): URL => new URL(`http://127.0.0.1:${(keys.address() as AddressInfo).port}`)

beforeEach(async () => {
  asked = []
  answer = (_request, response) => {
    response.writeHead(201, { 'X-Etcd-Index': '7' }).end('{"action":"create"}')
  }
  keys = createServer((request, response) => {
    let body = ''
    request.on('data', (chunk) => {
      body += chunk
    })
    request.on('end', () => {
      asked.push(`${request.method} ${request.url} ${body}`)
      answer(request, response, body)
    })
  })
  await new Promise<void>((resolve) => keys.listen(0, '127.0.0.1', resolve))
})
afterEach(async () => {
  await close()
  keys.closeAllConnections()
  await new Promise((resolve) => keys.close(resolve))
})

const text = async (path: string, init: RequestInit = {}): Promise<string> => {
  const response = await fetch(url + path, init)
  return `${response.status} ${await response.text()}`
}
/** Sends the target unchanged, which fetch does not. */
const statusOf = (method: string, target: string): Promise<number | undefined> =>
  new Promise((resolve, reject) => {
    const { hostname, port } = new URL(url)
    openRequest({ hostname, port, method, path: target, agent: false }, (response) => {
      response.resume().once('end', () => resolve(response.statusCode))
    })
      .once('error', reject)
      .end()
  })
const put = (body: string): RequestInit => ({
  method: 'PUT',
  body,
  headers: { 'Content-Type': 'application/x-www-form-urlencoded' },
})

describe('new tokens', () => {
  test('are created with the size from the query or form', async () => {
    await serve([keysUrl()])
    expect(await text('/new')).toBe(`200 ${url}/${TOKEN}`)
    expect(await text('/new?size=5')).toBe(`200 ${url}/${TOKEN}`)
    expect(await text('/new', put('size=7'))).toBe(`200 ${url}/${TOKEN}`)
    const path = `/v2/keys/_etcd/registry/${TOKEN}/_config/size?prevExist=false`
    expect(asked).toEqual([3, 5, 7].map((size) => `PUT ${path} value=${size}`))
  })

  test('use the configured URL prefix', async () => {
    await serve([keysUrl()], { urlPrefix: 'https://discovery.test/' })
    expect(await text('/new')).toBe(`200 https://discovery.test/${TOKEN}`)
  })

  test.each([
    ['x', 'strconv.Atoi: parsing "x": invalid syntax'],
    ['0', 'the size must be from 1 to 1000, got 0'],
    ['1001', 'the size must be from 1 to 1000, got 1001'],
  ])('of size %s are rejected', async (size, why) => {
    await serve([keysUrl()])
    expect(await text(`/new?size=${size}`)).toBe(`400 ${why}\n`)
    expect(asked).toEqual([])
  })

  test('are stored in a TLS cluster only if its CA is trusted', async () => {
    const secure = createTlsServer({ cert: CERTIFICATE, key: KEY }, (_request, response) =>
      response.writeHead(201).end('{}'),
    )
    await new Promise<void>((resolve) => secure.listen(0, '127.0.0.1', resolve))
    try {
      const member = new URL(`https://127.0.0.1:${(secure.address() as AddressInfo).port}`)
      await serve([member], { tls: { ca: CERTIFICATE } })
      expect(await text('/new')).toBe(`200 ${url}/${TOKEN}`)
      await close()
      await serve([member])
      expect(await text('/new')).toBe('503 Unable to generate token\n')
    } finally {
      secure.closeAllConnections()
      await new Promise((resolve) => secure.close(resolve))
    }
  })

  test('are not issued if the backing cluster rejects the write', async () => {
    await serve([keysUrl()])
    answer = (_request, response) => response.writeHead(412).end('{}')
    expect(await text('/new')).toBe('503 Unable to generate token\n')
    expect(await text('/health')).toBe('503 the backing cluster does not accept writes\n')
  })
})

describe('keys', () => {
  test('are proxied unchanged, and so are the responses', async () => {
    await serve([keysUrl()])
    answer = (request, response) => {
      expect(request.headers['content-type']).toBe('application/x-www-form-urlencoded')
      response.writeHead(412, { 'X-Etcd-Index': '9', Connection: 'close' }).end('{"errorCode":105}')
    }
    const response = await fetch(`${url}/${TOKEN}/abc?prevExist=false`, put('value=a%3Db'))
    expect([response.status, response.headers.get('x-etcd-index')]).toEqual([412, '9'])
    expect(await response.text()).toBe('{"errorCode":105}')
    expect(asked).toEqual([`PUT /v2/keys/_etcd/registry/${TOKEN}/abc?prevExist=false value=a%3Db`])
  })

  test('reject other paths and methods', async () => {
    await serve([keysUrl()])
    expect(await text('/foo')).toBe('404 404 page not found\n')
    expect(await text(`/${TOKEN}/a/b`)).toBe('404 404 page not found\n')
    expect(await text(`/${TOKEN.slice(1)}`)).toBe('404 404 page not found\n')
    expect(await text(`/${TOKEN}`, { method: 'DELETE' })).toBe('405 ')
    expect(await text(`/${TOKEN}/_config/size`, put('value=9'))).toBe('405 ')
    expect((await text('/')).startsWith('200 This is an etcd discovery service')).toBe(true)
    expect(asked).toEqual([])
  })

  test.each([
    '..%2F..%2F..%2F?recursive=true',
    '%2e%2e%2F%2E%2E%2Fsecret',
    '%2E%2E',
    '..',
    'a%2Fb',
    '%2F..%2F_config%2Fsize',
    '_config%2Fsize%2Fx',
    'x%zz',
    'x%FF',
  ])('cannot escape their token directory: %s', async (rest) => {
    await serve([keysUrl()])
    for (const method of ['GET', 'PUT', 'DELETE']) {
      for (const target of [`/${TOKEN}/${rest}`, `http://x/${TOKEN}/${rest}`]) {
        expect(await statusOf(method, target)).toBe(404)
      }
    }
    expect(asked).toEqual([])
  })

  test('cannot escape through a fragment', async () => {
    await serve([keysUrl()])
    expect(await statusOf('GET', `/${TOKEN}#%2F..%2F..%2Fsecret`)).toBe(404)
    expect(asked).toEqual([])
  })

  test('allow reading the cluster size, but not changing it, in any path encoding', async () => {
    await serve([keysUrl()])
    for (const size of ['_config/size', '_config%2Fsize', '%5Fconfig%2fsize', '_config']) {
      expect(await statusOf('PUT', `/${TOKEN}/${size}`)).toBe(405)
      expect(await statusOf('DELETE', `/${TOKEN}/${size}?recursive=true`)).toBe(405)
      expect(await statusOf('GET', `/${TOKEN}/${size}`)).toBe(201)
    }
    const base = `/v2/keys/_etcd/registry/${TOKEN}/_config`
    expect(asked).toEqual([...Array(3).fill(`GET ${base}/size `), `GET ${base} `])
  })

  test('forward the validated member name, escaped again', async () => {
    await serve([keysUrl()])
    for (const name of ['%61bc', '%252E%252E', 'a%3Fb%23c']) {
      expect(await statusOf('GET', `/${TOKEN}/${name}?quorum=true`)).toBe(201)
    }
    const sent = ['abc', '%252E%252E', 'a%3Fb%23c']
    const base = `/v2/keys/_etcd/registry/${TOKEN}`
    expect(asked).toEqual(sent.map((name) => `GET ${base}/${name}?quorum=true `))
  })

  test('reject an oversized body', async () => {
    await serve([keysUrl()])
    expect(await text(`/${TOKEN}/abc`, put('x'.repeat(65 * 1024)))).toMatch(/^413 /)
    expect(asked).toEqual([])
  })

  test('limit the requests in flight, and cancel a watch when its client disconnects', async () => {
    await serve([keysUrl()], { requestsMax: 1 })
    let isGone = false
    answer = (_request, response) => {
      response.once('close', () => {
        isGone = true
      })
      response.writeHead(200).flushHeaders()
    }
    const client = new AbortController()
    const waiting = fetch(`${url}/${TOKEN}?wait=true`, { signal: client.signal })
    await expect.poll(() => asked.length).toBe(1)
    expect(await text(`/${TOKEN}`)).toBe('503 too many requests in flight\n')
    client.abort()
    await waiting.then(
      (response) => response.text().catch(() => ''),
      () => '',
    )
    await expect.poll(() => isGone).toBe(true)
    answer = (_request, response) => response.end('free')
    await expect.poll(() => text(`/${TOKEN}`)).toBe('200 free')
  })

  test('a request fails over when a member is unreachable', async () => {
    await serve([new URL(REFUSING_URL), keysUrl()])
    expect(await text(`/${TOKEN}`)).toBe('201 {"action":"create"}')
    await close()
    await serve([new URL(REFUSING_URL)])
    const gone = '502 the cluster behind this service cannot be reached\n'
    expect(await text(`/${TOKEN}`)).toBe(gone)
    expect(await text('/new')).toBe('503 Unable to generate token\n')
  })

  test('a request that may have arrived is not retried', async () => {
    await serve([keysUrl(), keysUrl()])
    answer = (request) => request.socket.destroy()
    expect(await text(`/${TOKEN}/abc`, put('value=1'))).toMatch(/^502 /)
    expect(asked).toHaveLength(1)
  })

  test('/health creates and deletes a token', async () => {
    await serve([keysUrl()])
    answer = (request, response) => {
      response.writeHead(request.method === 'DELETE' ? 200 : 201).end('{}')
    }
    expect(await text('/health')).toBe('200 OK')
    expect(asked[1]).toBe(`DELETE /v2/keys/_etcd/registry/${TOKEN}?recursive=true `)
  })
})

test('a shutdown closes a connection that has not begun its TLS handshake', async () => {
  await serve([keysUrl()], { server: createTlsServer({ cert: CERTIFICATE, key: KEY }) })
  const silent = connect(Number(new URL(url).port), '127.0.0.1').resume()
  await once(server, 'connection')
  await Promise.all([close(), once(silent, 'close')])
  expect(server.listening).toBe(false)
})

linuxTest('waiting connections are accepted in batches', async () => {
  await serve([keysUrl()])
  const counter = new IterationCounter()
  server.on('connection', () => counter.add())
  const clients = connectAll({ host: '127.0.0.1', port: Number(new URL(url).port) }, 100)
  await counter.reach(100)
  clients.destroy()
  expect(counter.largestBatch).toBeGreaterThan(4)
})
