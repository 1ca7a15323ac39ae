// Goal: pipelined requests run one at a time and in order, and wait outside the server's memory. Method: a server whose handler
// responds asynchronously reads from an in-memory connection, in chunks of many sizes.
import type { RequestListener } from 'node:http'
import { text } from 'node:stream/consumers'
import { setImmediate as nextIteration } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { createSerialServer } from '../../../src/net/http1/serial-server.js'
import { MemorySocket } from '../../../src/net/http2/memory-socket.js'

function connect(handle: RequestListener): MemorySocket {
  const { client, server } = MemorySocket.createPair({})
  createSerialServer({ allowsHalfClose: true }, handle).emit('connection', server)
  return client
}

const post = (field: string, body = ''): string =>
  `POST / HTTP/1.1\r\nHost: a\r\n${field}\r\n\r\n${body}`

test('requests never overlap, wherever the input is split', async () => {
  const input = [
    post('Content-Length: 6', 'a\r\n\r\nb'),
    post('Content-Length: 0'),
    post('Transfer-Encoding: chunked', '3\r\nc\r\n\r\n0\r\n\r\n'),
    post('Transfer-Encoding: chunked', '1\r\nt\r\n0\r\nTrailer-Field: a\r\n\r\n'),
    'POST / HTTP/1.1\nHost: a\nContent-Length: 3\n\nf\n\n',
    'POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\n\ng',
    'POST / HTTP/1.1\nHost: a\nContent-Length: 1\n\r\nh',
    post('Expect: unknown'),
    post('Connection: upgrade\r\nUpgrade: h2c\r\nContent-Length: 1', 'd\r\n'),
    post('Content-Length: 1', 'e'),
  ].join('')
  for (const size of [1, 2, 3, 46, 47, 48, 49, 50, 51, 100, input.length]) {
    const events: string[] = []
    const client = connect(async (request, response) => {
      events.push('start')
      const body = await text(request)
      await nextIteration()
      events.push(body)
      response.end()
    })
    for (let at = 0; at < input.length; at += size) {
      client.write(input.slice(at, at + size))
      await nextIteration()
    }
    const statuses = (await text(client.end())).match(/(?<=HTTP\/1.1 )\d+/g)
    expect(statuses?.join(), `chunks of ${size}`).toBe('200,200,200,200,200,200,200,417,200,200')
    expect(events).toEqual(
      ['a\r\n\r\nb', '', 'c\r\n', 't', 'f\n\n', '\ng', 'h', 'd', 'e'].flatMap((body) => [
        'start',
        body,
      ]),
    )
  }
})

test.each([
  ['a malformed request', `${post('A: b')}\x01`, ['200', '400']],
  ['a bare carriage return', `${post('A: b')}${post('A: b\rC: d')}`, ['200', '400']],
  ['Connection: close', post('Connection: close'), ['200']],
])('no request runs after %s', async (_name, start, statuses) => {
  let count = 0
  const client = connect((_request, response) => setImmediate(() => response.end(`${count++}`)))
  client.write(start + post('A: b'))
  expect((await text(client)).match(/(?<=HTTP\/1.1 )\d+/g)).toEqual(statuses)
  expect(count).toBe(1)
})

test('a long pipeline is read only as fast as it is served', async () => {
  const chunk = post('Content-Length: 1', 'a').repeat(1000)
  let count = 0
  const client = connect(async (request, response) => {
    await nextIteration()
    await text(request)
    if (++count < 100) response.end()
  })
  for (let at = 0; at < 100; at++) client.write(chunk)
  await expect.poll(() => count).toBe(100)
  expect(client.writableLength).toBeGreaterThan(95 * chunk.length)
  client.destroy()
})
