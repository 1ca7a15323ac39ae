/** Tests dialing names with several addresses, and through proxies. Loopback only. */
import type { LookupAddress } from 'node:dns'
import { once } from 'node:events'
import { createServer as createProxy } from 'node:http'
import { type AddressInfo, connect, createServer, type Server, Socket } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { dialAddress } from '../../../src/client/transport/dial-address.js'
import { dial } from '../../../src/client/transport/dial-endpoint.js'
import { parseEndpoint } from '../../../src/client/transport/endpoint.js'
import { serverNameProblem } from '../../../src/platform/tls/server-name.js'
import { peerCertificate } from '../../platform/tls/issuer.js'
import { linuxTest } from '../../support/systems.js'

let echo: Server
let port: number
const forEver = new AbortController().signal

beforeAll(async () => {
  echo = createServer((socket) => socket.on('error', () => undefined).pipe(socket))
  echo.listen(0, '127.0.0.1')
  await once(echo, 'listening')
  port = (echo.address() as AddressInfo).port
})
afterAll(() => echo.close())

/** Writes `hello` and returns the response. */
async function answerOf(socket: Socket): Promise<string> {
  socket.write('hello')
  const [answer] = await once(socket, 'data')
  socket.destroy()
  return String(answer)
}

test('an unresponsive address does not block the next one', async () => {
  const silent: Socket[] = []
  const tried: string[] = []
  const socket = await dialAddress({ host: 'db.example', port }, forEver, {
    lookup: (_, done) =>
      done(null, [
        { address: '192.0.2.1', family: 4 },
        { address: '127.0.0.1', family: 4 },
        { address: '2001:db8::1', family: 6 },
      ]),
    connect: ({ host }) => {
      tried.push(host)
      if (host === '127.0.0.1') return connect(port, host)
      const never = new Socket()
      silent.push(never)
      return never
    },
  })
  expect(tried).toEqual(['192.0.2.1', '2001:db8::1', '127.0.0.1'])
  expect(silent.map(({ destroyed }) => destroyed)).toEqual([true, true])
  expect(await answerOf(socket)).toBe('hello')
})

test('successive dials start at different addresses of the name', async () => {
  const tried: string[] = []
  const network = {
    lookup: (_: string, done: (error: null, found: LookupAddress[]) => void) =>
      done(null, [
        { address: '127.0.0.1', family: 4 },
        { address: '127.0.0.2', family: 4 },
      ]),
    connect: ({ host }: { host: string }) => {
      tried.push(host)
      return connect(port, '127.0.0.1')
    },
  }
  for (const first of [0, 1, 2])
    (await dialAddress({ host: 'db.example', port, first }, forEver, network)).destroy()
  expect(tried).toEqual(['127.0.0.1', '127.0.0.2', '127.0.0.1'])
})

linuxTest('if all addresses refuse the connection, the first error is reported', async () => {
  const closed = createServer().listen(0, '127.0.0.1')
  await once(closed, 'listening')
  const { port: free } = closed.address() as AddressInfo
  closed.close()
  await once(closed, 'close')
  const addresses = [
    { address: '127.0.0.1', family: 4 },
    { address: '127.0.0.2', family: 4 },
  ]
  const dialling = dialAddress({ host: 'db.example', port: free }, forEver, {
    lookup: (_, done) => done(null, addresses),
    connect: (address) => connect(address),
  })
  await expect(dialling).rejects.toMatchObject({ code: 'ECONNREFUSED', address: '127.0.0.1' })
})

test('a connection goes through the proxy from the environment, or fails with the reason', async () => {
  const asked: (string | undefined)[] = []
  const proxy = createProxy().on('connect', ({ url, headers }, client) => {
    asked.push(url, headers['proxy-authorization'])
    if (url !== 'db.example:2379') {
      client.end('HTTP/1.1 403 Forbidden\r\n\r\n')
      return
    }
    const server = connect(port, '127.0.0.1', () => {
      client.write('HTTP/1.1 200 OK\r\n\r\n')
      server.pipe(client).pipe(server)
    })
    client.on('close', () => server.destroy())
    server.on('error', () => undefined)
  })
  proxy.listen(0, '127.0.0.1')
  await once(proxy, 'listening')
  const at = `127.0.0.1:${(proxy.address() as AddressInfo).port}`
  const options = { tls: undefined, timeoutMs: 10_000, signal: forEver }
  const environment = { HTTPS_PROXY: `http://ann:secret@${at}` }
  const socket = await dial(parseEndpoint('db.example:2379'), { ...options, environment })
  expect(await answerOf(socket)).toBe('hello')
  expect(asked).toEqual(['db.example:2379', 'Basic YW5uOnNlY3JldA=='])
  await expect(
    dial(parseEndpoint('http://other.example:1'), { ...options, environment }),
  ).rejects.toThrow(`proxy ${at}, asked for other.example:1: it answers 403 Forbidden`)
  proxy.close()
  await once(proxy, 'close')
})

test.each([
  ['localhost', 'DNS:localhost, IP Address:127.0.0.1', undefined],
  ['127.0.0.1', 'DNS:localhost, IP Address:127.0.0.1', undefined],
  ['a.db.example', 'DNS:*.db.example', undefined],
  ['etcd-0.etcd', 'DNS:*.etcd', undefined],
  [
    'ab.db.example',
    'DNS:a*.db.example',
    'certificate is valid for a*.db.example, not ab.db.example',
  ],
  ['localhost', '', 'certificate relies on legacy Common Name field, use SANs instead'],
  [
    'localhost',
    'email:a@b.c',
    'certificate is not valid for any names, but wanted to match localhost',
  ],
  ['other', 'DNS:a, DNS:b', 'certificate is valid for a, b, not other'],
  [
    '127.0.0.1',
    'DNS:a',
    "cannot validate certificate for 127.0.0.1 because it doesn't contain any IP SANs",
  ],
  ['127.0.0.1', 'IP Address:10.0.0.1', 'certificate is valid for 10.0.0.1, not 127.0.0.1'],
])('a certificate with common name localhost, checked for %s with names "%s", gives %s', (host, names, problem) => {
  const subject = { CN: 'localhost' }
  const certificate = peerCertificate(subject, names)
  const expected =
    problem === undefined ? undefined : `tls: failed to verify certificate: x509: ${problem}`
  expect(serverNameProblem(host, certificate)?.message).toBe(expected)
})
