// Goal: a browser, which cannot set headers, can pass its token to the gateway, and gets back a
// subprotocol that it offered. Method: the upgrade handler with a gateway that echoes the
// call's credentials.
import { once } from 'node:events'
import type { AddressInfo, Server } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AccessControl } from '../../../src/net/http1/access-control.js'
import { createGoHttpServer } from '../../../src/net/http1/go-http-server.js'
import { OpenResponses } from '../../../src/net/http1/response/open-responses.js'
import { webSocketUpgrader } from '../../../src/server/client-port/websocket-upgrade.js'
import { WebSocketClient } from '../../suites/interop/support/clients/web-socket.js'

const FRIEND = 'https://friend.example'
let server: Server
let host = ''

beforeAll(async () => {
  const access = new AccessControl({ corsOrigins: [FRIEND, '*'], hostWhitelist: [] })
  const maybeUpgrade = webSocketUpgrader({
    gateway: {
      bodyBytesMax: 1000,
      methodAt: () => undefined,
      handleWebSocket(_path, exchange) {
        const { authorization = 'none', token = '' } = exchange.callOptions().metadata ?? {}
        exchange.destination.reply.send(200, [], [], `${authorization}${token}`)
      },
    },
    openAnswers: new OpenResponses(),
    access,
  })
  server = createGoHttpServer((request, response) => {
    if (access.admit(request, response) === undefined || maybeUpgrade(request)) return
    response.writeHead(404).end()
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  host = `127.0.0.1:${(server.address() as AddressInfo).port}`
})
afterAll(() => void server.close())

const offers = (protocols: string) => ({ 'Sec-WebSocket-Protocol': protocols })
const COOKIE = { Cookie: 'a=b; token="abc.1"; c=d' }

test.each([
  ['no credentials', {}, 'none', undefined],
  ['a header', { Authorization: 'abc' }, 'abc', undefined],
  ['a token as a protocol', offers('Bearer, abc'), 'Bearer abc', 'Bearer'],
  ['a token after another protocol', offers('chat,Bearer,abc'), 'Bearer abc', 'Bearer'],
  ['another protocol', offers('chat'), 'none', undefined],
  [
    'a token that leaves the header to a proxy',
    { ...offers('Etcd-Authorization, abc'), Authorization: 'Basic YTpi' },
    'noneabc',
    'Etcd-Authorization',
  ],
  ['a cookie', COOKIE, 'Bearer abc.1', undefined],
  [
    'a cookie and a protocol token',
    { ...COOKIE, ...offers('Bearer, x') },
    'Bearer abc.1',
    'Bearer',
  ],
  [
    'a cookie, from a page that --cors names',
    { ...COOKIE, Origin: FRIEND },
    'Bearer abc.1',
    undefined,
  ],
  [
    'a cookie, from a page that only * allows',
    { ...COOKIE, Origin: 'https://x.example' },
    'none',
    undefined,
  ],
])('%s', async (_what, headers, authorization, protocol) => {
  const client = await WebSocketClient.open(`http://${host}/v3/watch`, { ...headers })
  client.send('{}')
  while (!client.isEnded) await new Promise(setImmediate)
  expect(client.texts).toEqual([authorization])
  expect(client.headers['sec-websocket-protocol']).toBe(protocol)
})

test('an unclean path is left to the router, which redirects it', async () => {
  await expect(WebSocketClient.open(`http://${host}/v3//watch`)).rejects.toThrow('404')
})

test('a token cookie is accepted from the same origin', async () => {
  const headers = { ...COOKIE, Origin: `http://${host}` }
  const client = await WebSocketClient.open(`http://${host}/v3/watch`, headers)
  client.send('{}')
  while (!client.isEnded) await new Promise(setImmediate)
  expect(client.texts).toEqual(['Bearer abc.1'])
})

test("a cross-origin page cannot use the browser's proxy credentials", async () => {
  const open = (headers: Readonly<Record<string, string>>): Promise<string> =>
    WebSocketClient.open(`http://${host}/v3/watch`, headers).then((client) => {
      client.close()
      return 'open'
    }, String)
  const basic = { Authorization: 'Basic YTpi', Origin: 'https://x.example' }
  expect(await open(basic)).toContain('Error: 403')
  expect(await open({ ...basic, Authorization: 'abc' })).toBe('open')
  expect(await open({ ...basic, Origin: FRIEND })).toBe('open')
  expect(await open({ ...basic, 'X-Forwarded-Host': 'x.example' })).toBe('open')
  expect(await open({ Authorization: 'Basic YTpi' })).toBe('open')
})
