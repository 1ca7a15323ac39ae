// Goal: only allowed web pages can use a server, and other programs notice nothing. Method: the
// access step, with the headers that browsers and libraries send.
import { once } from 'node:events'
import { request as sendRequest } from 'node:http'
import { text } from 'node:stream/consumers'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { AccessControl, type AccessRules } from '../../../src/net/http1/access-control.js'
import { parseSimpleHeaders } from '../../../src/net/http1/fast-path/header-parser.js'
import { createGoHttpServer } from '../../../src/net/http1/go-http-server.js'
import { sendResponse } from '../../../src/net/http1/response/send.js'
import { MemorySocket } from '../../../src/net/http2/memory-socket.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

type Headers = Readonly<Record<string, string>>
type Options = Partial<AccessRules> &
  Readonly<{ method?: string; path?: string; encrypted?: boolean; access?: AccessControl }>

const BROWSER = {
  'user-agent': 'Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0',
  'accept-language': 'en-US,en;q=0.5',
  'accept-encoding': 'gzip, deflate',
}
const NODE = { 'user-agent': 'node', 'accept-language': '*', 'accept-encoding': 'gzip, deflate' }
const UPGRADE = { connection: 'Upgrade', upgrade: 'websocket' }
const REBOUND = { host: 'page.test:2379' }

async function ask(headers: Headers, { method, path, encrypted, ...rules }: Options = {}) {
  const access =
    rules.access ?? new AccessControl({ corsOrigins: [], ownHosts: ['Etcd-1:2379'], ...rules })
  const { client, server } = MemorySocket.createPair({ encrypted })
  createGoHttpServer((request, response) => {
    const added = access.admit(request, response)
    if (added !== undefined) sendResponse(response, 200, added, '')
  }).emit('connection', server)
  const all = { host: '127.0.0.1:2379', ...headers }
  const sent = sendRequest({ method, path, headers: all, createConnection: () => client })
  const [response] = await once(sent.end(), 'response')
  const allowed = response.headers['access-control-allow-origin']
  return { status: response.statusCode, allowed, body: await text(response) }
}

const isOnFastPath = (headers: Headers): boolean =>
  parseSimpleHeaders(
    Object.entries({ ...REBOUND, ...headers })
      .map(([name, value]) => `${name}: ${value}`)
      .join('\r\n'),
  ) !== undefined

describe('a program under any host name', () => {
  test.each<[string, Headers]>([
    ['curl', { 'user-agent': 'curl/8.5.0' }],
    ['Node.js', { ...NODE, 'sec-fetch-mode': 'cors' }],
    ['Deno', { 'user-agent': 'Deno/2.1.4', 'accept-language': '*', 'accept-encoding': 'gzip,br' }],
    ['blackbox_exporter', { 'user-agent': 'Blackbox Exporter/0.23.0', 'accept-language': 'en-US' }],
    ['PowerShell', { 'user-agent': 'Mozilla/5.0 (Windows NT 10.0; en-US) PowerShell/7.4.1' }],
  ])("%s gets etcd's response, on the fast path", async (_name, headers) => {
    expect(await ask({ ...REBOUND, ...headers })).toMatchObject({ status: 200, allowed: '*' })
    expect(isOnFastPath(headers)).toBe(true)
  })

  test.each([
    'http://page.test:2379',
    'http://page.test',
    'http://localhost/',
  ])('may open a WebSocket with the origin %s, unlike a browser', async (origin) => {
    const headers = { ...REBOUND, ...UPGRADE, origin }
    expect((await ask(headers)).status).toBe(200)
    expect((await ask({ ...headers, ...BROWSER })).status).toBe(403)
  })

  test("may write with a browser's headers, because it sends no origin", async () => {
    expect((await ask({ ...REBOUND, ...BROWSER }, { method: 'POST' })).status).toBe(200)
  })
})

describe('a web page', () => {
  const proxied = (origin: string) => ({ origin, 'x-forwarded-host': new URL(origin).host })

  test.each<[string, Headers]>([
    ['of another origin', { origin: 'http://page.test' }],
    ['on another port', { origin: 'http://127.0.0.1:8080' }],
    ['in a sandbox', { origin: 'null' }],
    ['that embeds a resource', { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors' }],
    ['under a rebound name', REBOUND],
    ['that imitates Node.js', { ...REBOUND, ...NODE }],
    ['that asks for a range', { ...REBOUND, ...NODE, 'accept-encoding': 'identity' }],
    ['that forges a forwarded host', { ...REBOUND, 'x-forwarded-host': 'localhost' }],
    ['under a name that begins like an address', { host: '127.0.0.1.page.test' }],
    ['under a rebound name of a proxy', proxied('http://page.test')],
  ])('%s is rejected, unless --cors is *', async (_name, given) => {
    const headers = { ...BROWSER, ...given }
    expect(await ask(headers)).toMatchObject({ status: 403, allowed: undefined })
    expect(isOnFastPath(headers)).toBe(false)
    expect(await ask(headers, { corsOrigins: ['*'] })).toMatchObject({ status: 200, allowed: '*' })
  })

  test.each<[string, Headers, Options?]>([
    ['under an address', { origin: 'http://127.0.0.1:2379' }],
    ['under an IPv6 address', { host: '[::1]:2379', origin: 'http://[::1]:2379' }],
    ['under localhost', { host: 'localhost:1', origin: 'http://localhost:1' }],
    ['under an advertised name', { host: 'etcd-1', origin: 'http://etcd-1' }],
    ['over TLS', { ...REBOUND, origin: 'https://page.test:2379' }, { encrypted: true }],
    ['behind an HTTPS proxy that forwards the host', proxied('https://console.test')],
    ['with --host-whitelist *', REBOUND, { ownHosts: ['*'] }],
    ['reached by a link', { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate' }],
  ])('of the server %s is served, without CORS headers', async (_name, headers, options) => {
    const served = { status: 200, allowed: undefined }
    expect(await ask({ ...BROWSER, ...headers }, options)).toMatchObject(served)
  })

  const PLAIN = { host: 'etcd-1:2379', origin: 'http://etcd-1:2379' }
  test.each<[string, Headers, Options]>([
    ['over TLS', { ...PLAIN, 'sec-fetch-site': 'cross-site' }, { encrypted: true, method: 'POST' }],
    ['by a WebSocket over TLS', { ...PLAIN, ...UPGRADE }, { encrypted: true }],
    ['through an HTTPS proxy', { ...PLAIN, ...UPGRADE, 'x-forwarded-proto': 'https' }, {}],
  ])("of the server's host without TLS cannot reach it %s", async (_name, headers, options) => {
    expect((await ask({ ...BROWSER, ...headers }, options)).status).toBe(403)
  })

  test.each([
    'cross-site',
    'same-site',
  ])('that is %s cannot write without an origin', async (site) => {
    for (const mode of ['no-cors', 'navigate']) {
      const headers = { 'sec-fetch-site': site, 'sec-fetch-mode': mode }
      expect((await ask(headers, { method: 'POST' })).status).toBe(403)
    }
  })

  test('may send a probe, but gets CORS headers only if --cors allows it', async () => {
    const origin = 'http://page.test:1'
    for (const headers of [{ origin }, { ...BROWSER, ...REBOUND }]) {
      for (const path of ['/health?serializable=true', '/livez', '/readyz/non_learner', '/version'])
        expect(await ask(headers, { path }), path).toMatchObject({
          status: 200,
          allowed: undefined,
        })
      for (const path of ['/health/../v2/keys', '/livez/..', '/v2/keys?/health', '/metrics'])
        expect((await ask(headers, { path })).status, path).toBe(403)
    }
    expect((await ask({ origin }, { path: '/livez/a', method: 'PUT' })).status).toBe(403)
    expect((await ask({ origin }, { path: '/version', corsOrigins: [origin] })).allowed).toBe(
      origin,
    )
  })

  test('that is rejected is logged with the flag, within a rate limit', async () => {
    const now = vi.spyOn(performance, 'now').mockReturnValue(0)
    onTestFinished(() => now.mockRestore())
    const log = new MemoryLog()
    const access = new AccessControl({ corsOrigins: [] }, log)
    const from = (port: number) => ask({ origin: `http://page.test:${port}` }, { access })
    for (const port of [1, 1]) await from(port)
    const error = expect.stringContaining('--cors=http://page.test:1')
    const fields = { origin: 'http://page.test:1', host: '127.0.0.1:2379', error }
    expect(log.lines).toEqual([{ message: 'rejected a request of a web page', fields }])
    for (let port = 2; port < 15; port++) await from(port)
    expect(log.lines).toHaveLength(10)
    now.mockReturnValue(60_000)
    await from(1)
    expect(log.lines).toHaveLength(11)
  })

  test.each<[Headers, string]>([
    [{ origin: 'http://page.test' }, 'http://page.test:80'],
    [{ origin: 'https://page.test' }, 'https://page.test:443'],
    [REBOUND, 'http://page.test:2379'],
    [{ ...REBOUND, origin: 'http://other.test:1' }, 'http://other.test:1'],
    [{ host: 'page.test', 'sec-fetch-site': 'none' }, 'https://page.test:443'],
  ])('is served with the flag that its rejection names: %o', async (given, value) => {
    const headers: Headers = { ...BROWSER, ...given }
    expect((await ask(headers)).body).toContain(` --cors=${value}\n`)
    const served = { status: 200, allowed: headers.origin }
    expect(await ask(headers, { corsOrigins: [value] })).toMatchObject(served)
  })
})
