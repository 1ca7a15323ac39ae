// Goal: a follower with a full disk closes the connection of a JSON call that it rejects, because a
// TCP load balancer chooses another member only for a new connection. Method: raw requests to an
// in-memory member whose gate is closed.
import { once } from 'node:events'
import { connect } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { FullDiskGate } from '../../../src/api/v3/redirect/full-disk-gate.js'
import { errors } from '../../../src/base/errors.js'
import { startLocalGateway } from './local-gateway.js'

const KEY = '{"key":"Zm9v"}'
const TO_NODE = 'Grpc-Metadata-A: b\r\n'

const request = (path: string, body: string, more = ''): string =>
  `POST /v3/${path} HTTP/1.1\r\nHost: localhost\r\n${more}` +
  `Content-Length: ${body.length}\r\n\r\n${body}`

test.each([
  ['a read on the fast path', request('kv/range', KEY)],
  ["a read in Node's server", request('kv/range', KEY, TO_NODE)],
  ['a watch', request('watch', `{"create_request":${KEY}}`)],
])('%s closes its connection, and a pipelined write does not run', async (_, rejected) => {
  const gate = new FullDiskGate({ shouldReject: true }, 1)
  const onError = (error: unknown) => expect(error).toBeUndefined()
  const gateway = await startLocalGateway({ onError }, undefined, gate)
  onTestFinished(() => gateway.stop())
  const timer = setInterval(() => gate.tick(), 1)
  onTestFinished(() => clearInterval(timer))

  const socket = connect(gateway.port, '127.0.0.1')
  let text = ''
  socket.on('data', (chunk) => (text += chunk))
  socket.write(rejected + request('kv/put', KEY))
  await once(socket, 'close')
  expect(text.match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 503'])
  expect(text).toContain('\r\nConnection: close\r\n')
  expect(text).toContain(errors.DISK_FULL.message)

  const put = await fetch(`http://localhost:${gateway.port}/v3/kv/put`, {
    method: 'POST',
    body: KEY,
  })
  expect(await put.json()).toMatchObject({ header: { revision: '2' } })
})

test.each([
  ['the fast path', ''],
  ["Node's server", TO_NODE],
])('%s cuts off a rejected keep-alive after its error line', async (_, more) => {
  const gateway = await startLocalGateway({ onError: (error) => expect(error).toBeUndefined() })
  onTestFinished(() => gateway.stop())
  vi.spyOn(gateway.local.member, 'renewLease').mockImplementation((_id, done) =>
    setImmediate(() => done({ kind: 'failed', code: 'DISK_FULL' })),
  )
  const socket = connect(gateway.port, '127.0.0.1')
  let text = ''
  socket.on('data', (chunk) => (text += chunk))
  socket.write(request('lease/keepalive', '{"ID":"7"}', more))
  await once(socket, 'close')
  expect(text).toMatch(/^HTTP.1.1 503 .*\r\nConnection: close\r\n.*\{"error":[^\r]*\}\n\r\n$/s)
  expect(text).toContain(errors.DISK_FULL.message)
  expect(gateway.toNode).toBe(more === '' ? 0 : 1)
})
