// Goal: the keepalive flags decide when a silent connection is closed. Method: an in-process member
// on a fake clock, which must not affect the tests of other files.
import { once } from 'node:events'
import { connect as dial } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startWith } from './running.js'

test('--grpc-keepalive-interval and --grpc-keepalive-timeout ping and close a silent connection', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] })
  onTestFinished(() => void vi.useRealTimers())
  // By default, a ping is sent after two hours, and times out after 20 seconds.
  const { server } = await startWith([
    ...['--grpc-keepalive-interval=5s', '--grpc-keepalive-timeout=30s'],
  ])
  const [host, port] = (server.clientAddresses[0] ?? '').split(':')
  const socket = dial(Number(port), host)
  onTestFinished(() => void socket.destroy())
  const frames: Buffer[] = []
  socket.on('data', (bytes) => frames.push(bytes))
  // Send the preface and empty settings, and then ignore all pings.
  socket.write(Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', 'latin1'))
  const settingsAck = Buffer.from([0, 0, 0, 4, 1, 0, 0, 0, 0])
  while (!Buffer.concat(frames).includes(settingsAck)) await once(socket, 'data')
  let seconds = 0
  for (; !socket.destroyed && seconds < 3600; seconds++) {
    await vi.advanceTimersByTimeAsync(1000)
  }
  expect(socket.destroyed).toBe(true)
  expect(seconds).toBeGreaterThanOrEqual(35)
  const ping = Buffer.from([0, 0, 8, 6, 0, 0, 0, 0, 0])
  expect(Buffer.concat(frames).includes(ping)).toBe(true)
})
