// Goal: discovery requests go directly or through a proxy, also over TLS, and errors tell proxy
// failures from service failures. Method: a minimal proxy and HTTPS service, whose CA is named in
// the environment.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { type AddressInfo, connect } from 'node:net'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ClusterClient } from '../../src/client/v2/cluster-client.js'
import type { Route } from '../../src/client/v2/http-route.js'
import { requestKey } from '../../src/client/v2/keys.js'
import { parseProxyRoute } from '../../src/discovery/discovery-proxy.js'
import { REFUSING_ADDRESS } from '../client/refusing-url.js'
import { CERTIFICATE, KEY } from '../net/peer/tls-fixture.js'

const servers: Server[] = []
let asked: string[]
let directory: string
/** The number of open tunnels. */
let open = 0

beforeEach(() => {
  asked = []
  mkdirSync('.tmp', { recursive: true })
  directory = mkdtempSync(join('.tmp', 'route-'))
  const file = join(directory, 'ca.pem')
  writeFileSync(file, CERTIFICATE)
  vi.stubEnv('SSL_CERT_FILE', file)
})
afterEach(async () => {
  vi.unstubAllEnvs()
  rmSync(directory, { recursive: true })
  for (const server of servers.splice(0)) {
    server.closeAllConnections()
    await new Promise((resolve) => server.close(resolve))
  }
})

async function listen(server: Server): Promise<number> {
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return (server.address() as AddressInfo).port
}
const answer = '{"action":"get","node":{"key":"/k","value":"v"}}'
const service = (): Promise<number> =>
  listen(
    createTlsServer({ cert: CERTIFICATE, key: KEY }, (_request, response) => response.end(answer)),
  )

/** A proxy that opens tunnels, or rejects them with the status `refusal`. */
async function proxy(refusal?: number): Promise<number> {
  const server = createServer((request, response) => {
    asked.push(`${request.method} ${request.url} ${request.headers['proxy-authorization'] ?? ''}`)
    response.end(answer)
  })
  server.on('connect', (request, socket, head) => {
    open += 1
    socket.once('close', () => {
      open -= 1
    })
    asked.push(`${request.method} ${request.url} ${request.headers['proxy-authorization'] ?? ''}`)
    if (refusal !== undefined) {
      socket.end(`HTTP/1.1 ${refusal} Forbidden\r\n\r\n`)
      return
    }
    const [host = '', port = ''] = (request.url ?? '').split(':')
    const onward = connect(Number(port), host, () => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n')
      onward.write(head)
      onward.pipe(socket).pipe(onward)
    })
    onward.on('error', () => socket.destroy())
    // A paused socket would not notice that its peer has closed.
    onward.once('close', () => socket.resume())
    socket.on('error', () => onward.destroy())
  })
  return listen(server)
}

async function read(endpoint: string, route: Route): Promise<string | undefined> {
  const client = new ClusterClient({ endpoints: [endpoint], route, totalTimeoutMs: 5000 })
  return (await requestKey(client, { method: 'GET', path: '/k' })).node.value
}

function routeBy(text: string): Route {
  const parsed = parseProxyRoute(text)
  if (parsed.kind === 'refused') throw new Error(parsed.reason)
  return parsed.value.route
}

test('an HTTPS service is verified against the system CAs only', async () => {
  const port = await service()
  expect(await read(`https://127.0.0.1:${port}`, routeBy(''))).toBe('v')
  vi.stubEnv('SSL_CERT_FILE', '/dev/null')
  await expect(read(`https://127.0.0.1:${port}`, routeBy(''))).rejects.toThrow('unknown authority')
})

test('a proxy gets plain requests with an absolute URL and its credentials', async () => {
  const port = await proxy()
  expect(await read('http://service.test', routeBy(`http://u:p%40@127.0.0.1:${port}`))).toBe('v')
  const user = Buffer.from('u:p@').toString('base64')
  expect(asked).toEqual([`GET http://service.test/k Basic ${user}`])
})

test('requests over TLS go through a tunnel of the proxy', async () => {
  const [through, port] = [await proxy(), await service()]
  expect(await read(`https://127.0.0.1:${port}`, routeBy(`127.0.0.1:${through}`))).toBe('v')
  expect(asked).toEqual([`CONNECT 127.0.0.1:${port} `])
  await expect.poll(() => open).toBe(0)
})

test('a rejecting or unreachable proxy gives a different error than the service', async () => {
  const refusing = routeBy(`127.0.0.1:${await proxy(403)}`)
  const said = `asked for ${REFUSING_ADDRESS}: it answers 403 Forbidden`
  await expect(read(`https://${REFUSING_ADDRESS}`, refusing)).rejects.toThrow(said)
  const gone = routeBy(REFUSING_ADDRESS)
  const text = `proxyconnect tcp: dial tcp ${REFUSING_ADDRESS}: connect: connection refused`
  await expect(read('http://service.test', gone)).rejects.toThrow(text)
  await expect(read('https://service.test', gone)).rejects.toThrow(text)
})

test('the proxy flag is parsed as in etcd', () => {
  expect(parseProxyRoute('')).toEqual({
    kind: 'value',
    value: { route: expect.any(Function), proxyUrl: undefined },
  })
  expect(parseProxyRoute('127.0.0.1:80')).toMatchObject({
    value: { proxyUrl: 'http://127.0.0.1:80' },
  })
  expect(parseProxyRoute('https://p')).toMatchObject({ value: { proxyUrl: 'https://p' } })
  expect(parseProxyRoute('[::1')).toEqual({
    kind: 'refused',
    reason:
      'invalid proxy address "[::1": parse "[::1": first path segment in URL cannot contain colon',
  })
})
