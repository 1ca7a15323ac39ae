// Goal: bytes that go past Node's stream arrive as if they had gone through it. Method: real sockets on loopback.
import { once } from 'node:events'
import { writeSync } from 'node:fs'
import { type AddressInfo, connect, createServer, Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import { TLSSocket } from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import {
  asPlainSocket,
  type PlainSocket,
  writeSocket,
} from '../../../src/net/http2/socket-writer.js'

async function openPair(beforeConnected = (_socket: Socket): void => undefined) {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const socket: PlainSocket = connect((server.address() as AddressInfo).port, '127.0.0.1')
  beforeConnected(socket)
  const [[other]] = await Promise.all([once(server, 'connection'), once(socket, 'connect')])
  onTestFinished(() => {
    socket.destroy()
    other.destroy()
    server.close()
  })
  const received = async (): Promise<Buffer> => {
    socket.end()
    return Buffer.concat(await other.toArray())
  }
  return { socket, other: other as Socket, received }
}

const write = (socket: Socket, text: string): void =>
  writeSocket(socket, Buffer.from(`${text} and no more`), text.length)

test('only a socket without TLS is plain', () => {
  const streams = [new Socket(), new TLSSocket(new Socket()), new PassThrough()]
  expect(streams.map((stream) => asPlainSocket(stream) === stream)).toEqual([true, false, false])
  for (const stream of streams) stream.destroy()
})

test('bytes go past the stream only while nothing waits in it', async () => {
  const { socket, received } = await openPair((early) => write(early, 'a'))
  await vi.waitUntil(() => socket.writableLength === 0, 20_000)
  const throughStream = vi.spyOn(socket, 'write')
  write(socket, 'b')
  expect(throughStream).not.toHaveBeenCalled()
  socket.cork()
  socket.write('c')
  write(socket, 'd')
  socket.uncork()
  expect(String(await received())).toBe('abcd')
})

test('a connection that is refused says so, also after a write while it is made', async () => {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
  server.close()
  socket.once('connectionAttempt', () => process.nextTick(write, socket, 'a'))
  expect(await once(socket, 'error')).toMatchObject([{ code: 'ECONNREFUSED', syscall: 'connect' }])
})

test('what the kernel takes in part follows in order', async () => {
  const { socket, received } = await openPair()
  const sent: Buffer[] = []
  for (let more = 3; more > 0; more -= socket.writableLength > 0 ? 1 : 0) {
    const bytes = Buffer.alloc(1_000_003, `${sent.length} of many `)
    sent.push(bytes)
    writeSocket(socket, bytes, bytes.length)
  }
  expect((await received()).equals(Buffer.concat(sent))).toBe(true)
})

test('what a full kernel refuses follows later', async () => {
  const { socket, received } = await openPair()
  expect(() => {
    for (;;) writeSync(socket._handle?.fd ?? -1, Buffer.alloc(65_536))
  }).toThrow('EAGAIN')
  write(socket, 'last')
  expect(String((await received()).subarray(-5))).toBe('\0last')
})

test('a connection that was reset ends with that error', async () => {
  const { socket, other } = await openPair()
  const failed = once(socket, 'error')
  other.resetAndDestroy()
  write(socket, 'a')
  write(socket, 'b')
  expect(await failed).toMatchObject([{ code: 'ECONNRESET' }])
})

test('nothing is sent behind the end', async () => {
  const { socket, received } = await openPair()
  const failed = once(socket, 'error')
  write(socket, 'a')
  const all = received()
  write(socket, 'b')
  expect(String(await all)).toBe('a')
  expect(await failed).toMatchObject([{ code: 'ERR_STREAM_WRITE_AFTER_END' }])
})
