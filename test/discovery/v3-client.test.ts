// Goal: the discovery timeout flags end a connection to an unresponsive service. Method: measure
// how long a connection lasts to a server that is silent from the start, or after the HTTP/2
// preface.
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { METHODS } from '../../src/client/methods.js'
import { createServiceClient } from '../../src/discovery/v3-client.js'
import { MemoryLog } from '../api/v2/memory-log.js'
import { configOf, given } from '../config/given.js'

const SETTINGS = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0])

/** How long the first connection of a client with these flags lasted, ms. */
async function lastedMs(
  flags: readonly string[],
  greeting: Uint8Array,
  whileOpen: (closed: Promise<unknown>) => Promise<unknown> = (closed) => closed,
): Promise<number> {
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
  const answer = client.call(METHODS.range, { key: Buffer.from('k') }).catch(() => undefined)
  const [socket] = await connected
  const startedMs = performance.now()
  const closed = once(socket, 'close')
  await whileOpen(closed)
  const tookMs = performance.now() - startedMs
  await client.close()
  await answer
  return tookMs
}

test('--discovery-dial-timeout closes a connection that never completes its handshake', async () => {
  expect(await lastedMs(['--discovery-dial-timeout=50ms'], new Uint8Array())).toBeLessThan(1900)
})

test('--discovery-keepalive-time and --discovery-keepalive-timeout close a silent connection', async () => {
  vi.useFakeTimers({ toFake: ['setInterval'] })
  onTestFinished(() => void vi.useRealTimers())
  let seconds = 0
  const flags = ['--discovery-keepalive-time=20s', '--discovery-keepalive-timeout=50ms']
  const tookMs = await lastedMs(flags, SETTINGS, async (closed) => {
    let isOpen = true
    void closed.then(() => {
      isOpen = false
    })
    for (; isOpen; seconds++) {
      vi.advanceTimersByTime(1000)
      await new Promise((done) => setTimeout(done, 10))
    }
  })
  expect(seconds).toBeGreaterThanOrEqual(20)
  expect(tookMs).toBeLessThan(5900)
})
