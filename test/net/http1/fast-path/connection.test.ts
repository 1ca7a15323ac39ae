// Goal: the idle timeout never cuts off a response, and a GET route serves only its own path.
// Method: a fake clock, and sockets whose writes the test receives.
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createFastPath } from '../../../../src/net/http1/fast-path/connection.js'
import { HTTP_IDLE_MS } from '../../../../src/net/http1/serial-server.js'

test('a connection is idle only once its response has been sent', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const socket = new Duplex({ read: () => undefined })
  onTestFinished(() => void socket.destroy())
  const written = new Promise<() => void>((resolve) => {
    socket._write = (_chunk, _encoding, done) => resolve(done)
  })
  createFastPath({
    keys: {
      prefix: '/v2/keys',
      respond: ({ reply }) => reply.send(200, [], [], 'value'),
    },
    access: () => [],
    fallback: () => socket.destroy(),
  })(socket as Socket)
  socket.push('GET /v2/keys/a HTTP/1.1\r\nHost: localhost\r\n\r\n')
  const completeWrite = await written
  vi.advanceTimersByTime(2.5 * HTTP_IDLE_MS)
  expect(socket.destroyed).toBe(false)
  completeWrite()
  vi.advanceTimersByTime(HTTP_IDLE_MS)
  expect(socket.destroyed).toBe(true)
})

test.each([
  ['GET /readyz', 'all:'],
  ['GET /readyz?exclude=a&verbose', 'all:exclude=a&verbose'],
  ['GET /readyz/one', 'one:'],
  ['GET /readyz/', 'fallback'],
  ['GET /readyz/other', 'fallback'],
  ['GET /readyzz', 'fallback'],
  ['POST /readyz', 'fallback'],
])('%s is served by %s', async (start, expected) => {
  const socket = new Duplex({ read: () => undefined })
  onTestFinished(() => void socket.destroy())
  const probe = (name: string) => async (query: string) => ({
    status: 503,
    headers: [],
    body: `${name}:${query}`,
  })
  const outcome = new Promise<string | undefined>((resolve) => {
    socket._write = (chunk) => resolve(/^HTTP\/1.1 503 .*\r\n\r\n(.*)$/s.exec(String(chunk))?.[1])
    createFastPath({
      keys: undefined,
      probes: new Map([
        ['/readyz', probe('all')],
        ['/readyz/one', probe('one')],
      ]),
      access: () => [],
      fallback: () => resolve('fallback'),
    })(socket as Socket)
  })
  socket.push(`${start} HTTP/1.1\r\nHost: localhost\r\n\r\n`)
  expect(await outcome).toBe(expected)
})
