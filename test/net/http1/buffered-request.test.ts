// Goal: a buffered request returns a whole response, or fails and frees its connection. Method: a
// server whose response depends on the path.
import { once } from 'node:events'
import { type ClientRequest, createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { sendBuffered } from '../../../src/net/http1/buffered-request.js'

const server = createServer((incoming, response) => {
  if (incoming.url === '/echo') incoming.pipe(response.writeHead(201, { 'X-Name': 'a' }))
  else response.write('12345', () => incoming.url === '/truncated' && response.destroy())
})
beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'))
afterAll(() => once(server.close(), 'close'))

function open(path: string): ClientRequest {
  const { port } = server.address() as AddressInfo
  return request({ host: '127.0.0.1', port, path, method: 'POST', agent: false })
}

test('returns a response of exactly the maximum size', async () => {
  const { status, headers, body } = await sendBuffered(open('/echo'), 5, '12345')
  expect([status, headers['x-name'], body.toString()]).toEqual([201, 'a', '12345'])
})

test('closes the connection of a response that is too large', async () => {
  const outgoing = open('/endless')
  await expect(sendBuffered(outgoing, 4)).rejects.toThrow('the body is too large')
  expect(outgoing.socket?.destroyed).toBe(true)
})

test('rejects a truncated response', async () => {
  await expect(sendBuffered(open('/truncated'), 100)).rejects.toThrow('unexpected EOF')
})

test('rejects with the error that cancelled the request during its response', async () => {
  const outgoing = open('/endless')
  outgoing.once('response', () => setImmediate(() => outgoing.destroy(new Error('timeout'))))
  await expect(sendBuffered(outgoing, 100)).rejects.toThrow('timeout')
})
