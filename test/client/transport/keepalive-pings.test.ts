import { EventEmitter, once } from 'node:events'
import { constants, createServer, type Http2Session, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { afterEach, expect, test, vi } from 'vitest'
import { connect } from '../../../src/client/simple-client.js'

afterEach(() => vi.useRealTimers())

test('the client sends keepalive pings while a watch is open', async () => {
  vi.useFakeTimers({ toFake: ['setInterval'] })
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const pinged = new Promise<Buffer>((resolve) => {
    server.on('session', (session: Http2Session) => session.on('ping', resolve))
  })
  const { port } = server.address() as AddressInfo
  const client = connect({ endpoints: [`http://127.0.0.1:${port}`] })
  client.watch('a')
  await once(server, 'stream')
  vi.advanceTimersByTime(30_000)
  expect(await pinged).toHaveLength(8)
  await client.close()
  server.close()
})

test('the client doubles its ping interval after too_many_pings', async () => {
  vi.useFakeTimers({ toFake: ['setInterval'] })
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  let pings = 0
  let connections = 0
  const pinged = new EventEmitter()
  server.on('session', (session: Http2Session) => {
    connections += 1
    session.on('error', () => undefined)
    session.on('ping', () => {
      pings += 1
      pinged.emit('ping')
      if (connections > 1) return
      session.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM, 0, Buffer.from('too_many_pings'))
      watch?.close(constants.NGHTTP2_INTERNAL_ERROR)
    })
  })
  let watch: ServerHttp2Stream | undefined
  server.on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => undefined)
    watch = stream
  })
  const { port } = server.address() as AddressInfo
  const client = connect({ endpoints: [`http://127.0.0.1:${port}`] })
  client.watch('a')
  await once(server, 'stream')
  const calmed = once(server, 'stream')
  vi.advanceTimersByTime(30_000)
  await calmed
  const next = once(pinged, 'ping')
  vi.advanceTimersByTime(60_000)
  await next
  // Any further ping would have arrived before the close.
  const closed = once(watch?.session ?? pinged, 'close')
  await client.close()
  await closed
  expect([connections, pings]).toEqual([2, 2])
  server.close()
})
