// Goal: a queued write of an HTTP client is dropped when the client disconnects, but not when it only half-closes.
// Method: real connections to the JSON gateway and the v2 API; the test holds each write back until the FIN has arrived.
import { once } from 'node:events'
import { type AddressInfo, connect } from 'node:net'
import { afterEach, describe, expect, test, vi } from 'vitest'
import type { V2Source } from '../../../src/api/v2/source.js'
import { createLocalServer } from '../v2/local-server.js'
import { worksUntil } from '../v3/local-member.js'
import { startLocalGateway } from './local-gateway.js'

const closers: (() => unknown)[] = []
afterEach(async () => {
  vi.restoreAllMocks()
  for (const close of closers.splice(0).reverse()) await close()
})

/** Sends a request and, once `isQueued`, a FIN. For the server, `delayMs` pass in between. */
async function sendThenEnd(
  port: number,
  request: string,
  isQueued: () => boolean,
  delayMs: number,
) {
  const nowMs = performance.now()
  const clock = vi.spyOn(performance, 'now').mockReturnValue(nowMs)
  const socket = connect(port, '127.0.0.1')
  closers.push(() => socket.destroy())
  socket.write(request)
  await worksUntil('the write is queued', isQueued)
  clock.mockReturnValue(nowMs + delayMs)
  await once(socket.end(), 'finish')
  // On loopback the server reads the FIN in one of the next event-loop iterations.
  for (let count = 0; count < 10; count++) await new Promise((resolve) => setImmediate(resolve))
  clock.mockRestore()
  return socket
}

const requestOf = (line: string, body: string, more: string): string =>
  `${line} HTTP/1.1\r\nHost: localhost\r\n${more}Content-Length: ${body.length}\r\n\r\n${body}`

describe.each([
  ['a disconnect drops the write', 1000, true],
  ['a half-close keeps the write', 0, false],
])('%s', (_name, delayMs, isDropped) => {
  test.each([
    ['fast path', ''],
    ['HTTP server', 'Grpc-Metadata-A: b\r\n'],
  ])('JSON gateway, %s', async (_route, header) => {
    const gateway = await startLocalGateway({ onError: (error) => expect(error).toBeUndefined() })
    closers.push(() => gateway.stop())
    const { member } = gateway.local
    const propose = member.propose.bind(member)
    const queued: (() => void)[] = []
    member.propose = (operation, encoded, done, caller, place) => {
      const kept = encoded.slice()
      queued.push(() => propose(operation, kept, done, caller, place))
    }
    const request = requestOf('POST /v3/kv/put', '{"key":"aw=="}', header)
    const socket = await sendThenEnd(gateway.port, request, () => queued.length > 0, delayMs)
    queued[0]?.()
    const [response] = await once(socket, 'data')
    expect(String(response)).toContain(isDropped ? 'request canceled' : '200 OK')
    expect(member.currentRevision).toBe(isDropped ? 1 : 2)
  })

  test.each([
    ['PUT /v2/keys/k?value=v', 'propose'],
    ['DELETE /v2/auth/roles/r', 'propose'],
    ['DELETE /v2/members/1', 'removeMember'],
  ] as const)('%s', async (line, name) => {
    const { app, sockets, source } = await createLocalServer()
    await once(sockets.listen(0, '127.0.0.1'), 'listening')
    closers.push(
      () => sockets.close(),
      () => app.close(),
    )
    const clients: Parameters<V2Source['propose']>[2][] = []
    const usual = source[name].bind(source) as (...given: unknown[]) => void
    source[name] = (request: unknown, done: unknown, client?: (typeof clients)[number]) => {
      if (client === undefined) usual(request, done)
      else clients.push(client)
    }
    const { port } = sockets.address() as AddressInfo
    await sendThenEnd(port, requestOf(line, '', ''), () => clients.length > 0, delayMs)
    expect(clients[0]?.isAbandoned).toBe(isDropped)
  })
})
