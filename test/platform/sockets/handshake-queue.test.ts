// Goal: few handshakes start per event-loop iteration, and stalled or departed clients block nobody.
// Method: streams for sockets, an emitter for the TLS server, and a fake timer.
import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import type { Server } from 'node:tls'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import {
  HANDSHAKES_IN_FLIGHT_MAX,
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
  return { server, sockets, started }
}

test('handshakes start in order, when earlier ones finish, fail or stall', async () => {
  const { server, sockets, started } = queueOf(100)
  const expectStarted = async (count: number): Promise<void> => {
    await nextIteration()
    await nextIteration()
    expect(started.map((socket) => sockets.indexOf(socket))).toEqual([...Array(count).keys()])
  }
  await expectStarted(HANDSHAKES_IN_FLIGHT_MAX)
  server.emit('secureConnection', {})
  server.emit('tlsClientError')
  await expectStarted(HANDSHAKES_IN_FLIGHT_MAX + 2)
  vi.runOnlyPendingTimers()
  await expectStarted(2 * HANDSHAKES_IN_FLIGHT_MAX + 2)
  // The stalled ones finish too, which must not enlarge the window.
  for (let count = 0; count < 2 * HANDSHAKES_IN_FLIGHT_MAX; count++)
    server.emit('secureConnection', {})
  await expectStarted(3 * HANDSHAKES_IN_FLIGHT_MAX + 2)
})

test('a waiting client keeps its bytes, unless it disconnects or sends too many', async () => {
  const { sockets, started } = queueOf(HANDSHAKES_IN_FLIGHT_MAX + 3)
  const [gone, flooding, split] = sockets.slice(HANDSHAKES_IN_FLIGHT_MAX)
  gone?.end('lo')
  flooding?.write(Buffer.alloc(WAITING_BYTES_MAX))
  split?.write('lo')
  await nextIteration()
  vi.runOnlyPendingTimers()
  await nextIteration()
  expect(started).toHaveLength(HANDSHAKES_IN_FLIGHT_MAX + 1)
  expect(flooding?.destroyed).toBe(true)
  expect(String(started.at(-1)?.read())).toBe('hello')
})

test('a connection that finds the queue full is closed', () => {
  const { sockets } = queueOf(HANDSHAKES_WAITING_MAX + 1)
  expect(sockets.findIndex(({ destroyed }) => destroyed)).toBe(HANDSHAKES_WAITING_MAX)
})
