// Goal: a socket that no handler closes is reclaimed, and one that is merely slow or idle is not. Method: a loopback connection
// without a handler, and a fake clock.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { AcceptedSockets } from '../../../src/platform/sockets/accepted-sockets.js'
import { linuxTest } from '../../support/systems.js'

let client: Socket
let socket: Socket

beforeEach(async () => {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [accepted] = await Promise.all([once(server, 'connection'), once(client, 'connect')])
  socket = accepted[0]
  server.close()
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] })
  new AcceptedSockets().add(socket)
})
afterEach(() => {
  vi.useRealTimers()
  client.destroy()
})

function isOpenAfter(seconds: number): boolean {
  vi.advanceTimersByTime(seconds * 1000)
  return !socket.destroyed
}

test('an idle socket stays open, and lingers briefly once the server has ended it', async () => {
  expect(isOpenAfter(600)).toBe(true)
  await once(socket.end(), 'finish')
  expect([isOpenAfter(4), isOpenAfter(3)]).toEqual([true, false])
})

linuxTest('a reset is noticed while the socket is not read', async () => {
  socket.unshift('unread')
  expect(isOpenAfter(2)).toBe(true)
  await once(client.resetAndDestroy(), 'close')
  expect(isOpenAfter(2)).toBe(false)
})

linuxTest('progress within one large write restarts the stall timeout', async () => {
  socket.write(Buffer.alloc(64_000_000))
  expect(isOpenAfter(100)).toBe(true)
  while (client.bytesRead < 12_000_000) await once(client, 'data')
  expect([isOpenAfter(100), isOpenAfter(30)]).toEqual([true, false])
})
