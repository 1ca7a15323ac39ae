// Goal: the discovery timeout flags end a connection to an unresponsive service. Method: on a fake
// clock, connect to a server that is silent from the start, or after the HTTP/2 preface. The flags
// are longer than their defaults, so a connection that ends early shows that a flag was ignored.
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { METHODS } from '../../src/client/methods.js'
import { createServiceClient } from '../../src/discovery/v3-client.js'
import { MemoryLog } from '../api/v2/memory-log.js'
import { configOf, given } from '../config/given.js'

const SETTINGS = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0])

/** After how many seconds of the fake clock the first connection of such a client was closed. */
async function lastedSeconds(flags: readonly string[], greeting: Uint8Array): Promise<number> {
  const { setTimeout: realTimeout } = globalThis
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())
  const server = createServer((socket) => void socket.on('error', () => undefined).resume())
  server.on('connection', (socket) => socket.write(greeting))
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => void server.close())
  const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const { discovery } = configOf(
    given([`--discovery-endpoints=${endpoint}`, '--discovery-token=t', ...flags]),
  )
  if (discovery.kind !== 'v3') throw new Error('no discovery')
  const client = createServiceClient(discovery.service, new MemoryLog())
  const connected = once(server, 'connection')
  void client.call(METHODS.range, { key: Buffer.from('k') }).catch(() => undefined)
  const [socket] = await connected
  let seconds = 0
  for (; !socket.destroyed && seconds < 1000; seconds++) {
    vi.advanceTimersByTime(1000)
    await new Promise((done) => realTimeout(done, 2))
  }
  expect(socket.destroyed).toBe(true)
  await client.close()
  return seconds
}

test('--discovery-dial-timeout closes a connection that never completes its handshake', async () => {
  const seconds = await lastedSeconds(['--discovery-dial-timeout=30s'], new Uint8Array())
  expect(seconds).toBeGreaterThanOrEqual(30)
})

test('--discovery-keepalive-time and --discovery-keepalive-timeout close a silent connection', async () => {
  const flags = ['--discovery-keepalive-time=40s', '--discovery-keepalive-timeout=60s']
  const seconds = await lastedSeconds([...flags, '--discovery-dial-timeout=1h'], SETTINGS)
  expect(seconds).toBeGreaterThanOrEqual(100)
})
