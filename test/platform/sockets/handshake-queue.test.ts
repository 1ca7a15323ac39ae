// Goal: few handshakes start per event-loop iteration, and stalled or departed clients block nobody.
// Method: streams for sockets, an emitter for the TLS server, and a fake timer.
import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import type { Server } from 'node:tls'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import {
  HANDSHAKE_STARTS_MAX,
  HANDSHAKES_WAITING_MAX,
  HandshakeQueue,
  WAITING_BYTES_MAX,
} from '../../../src/platform/sockets/handshake-queue.js'
import { nextIteration } from '../../support/connection-storm.js'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout'] }))
afterEach(() => void vi.useRealTimers())

function queueOf(count: number) {
  const started: PassThrough[] = []
  const server = new EventEmitter().on('connection', (socket) => started.push(socket))
  const queue = new HandshakeQueue(server as Server)
  const sockets = Array.from({ length: count }, () => new PassThrough())
  for (const socket of sockets) queue.add(socket as unknown as Socket, Buffer.from('hel'))
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
  })
  return { sockets, started }
}

test('handshakes start in order, and stalled ones do not hold back the others', async () => {
  const { sockets, started } = queueOf(100)
  for (const iteration of [1, 2, 3]) {
    await nextIteration()
    const expected = [...Array(iteration * HANDSHAKE_STARTS_MAX).keys()]
    expect(started.map((socket) => sockets.indexOf(socket))).toEqual(expected)
  }
})

test('a waiting client keeps its bytes, unless it disconnects or sends too many', async () => {
  const { sockets, started } = queueOf(HANDSHAKE_STARTS_MAX + 3)
  const [gone, flooding, split] = sockets.slice(HANDSHAKE_STARTS_MAX)
  gone?.end('lo')
  flooding?.write(Buffer.alloc(WAITING_BYTES_MAX))
  split?.write('lo')
  await nextIteration()
  await nextIteration()
  expect(started).toHaveLength(HANDSHAKE_STARTS_MAX + 1)
  expect(flooding?.destroyed).toBe(true)
  expect(String(started.at(-1)?.read())).toBe('hello')
})

test('a connection that finds the queue full is closed', () => {
  const { sockets } = queueOf(HANDSHAKES_WAITING_MAX + 1)
  expect(sockets.findIndex(({ destroyed }) => destroyed)).toBe(HANDSHAKES_WAITING_MAX)
})
