// Goal: at the connection limit, clients wait in the listen backlog and are served later; none is
// refused. Method: connect more clients than a small limit allows, and check when each is accepted.
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { afterEach, expect, test, vi } from 'vitest'
import { unmapIpv4 } from '../../../src/base/net/unmap-ipv4.js'
import { BacklogKeeper } from '../../../src/runtime/backlog-keeper.js'
import { AcceptingSocket } from '../../../src/server/listeners/accepting-socket.js'
import { ConnectionLimit } from '../../../src/server/listeners/connection-limit.js'
import { allocateDescriptors } from '../../../src/server/listeners/descriptor-budget.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { unixTest } from '../../support/systems.js'

let listening: AcceptingSocket | undefined
let clients: Socket[] = []
afterEach(() => {
  for (const client of clients) client.destroy()
  clients = []
  listening?.close()
})

test('clients beyond the limit wait, and are served when a connection closes', async () => {
  const log = new MemoryLog()
  const limit = new ConnectionLimit(4, log)
  const accepted: Socket[] = []
  const onConnection = (socket: Socket): void => {
    accepted.push(socket)
    socket.write('hello')
  }
  const address = { kind: 'tcp', host: '127.0.0.1', port: 0 } as const
  listening = new AcceptingSocket({ address, log, limit, onConnection })
  await listening.listen()
  const port = Number(listening.boundAddress.split(':')[1])
  let served = 0
  for (let count = 0; count < 10; count++) {
    const client = connect(port, '127.0.0.1')
    client.on('data', () => {
      served += 1
    })
    clients.push(client)
  }
  await Promise.all(clients.map((client) => once(client, 'connect')))
  await expect.poll(() => served).toBe(4)
  expect(log.lines.map(({ message }) => message)).toEqual([
    'no file descriptors left for more connections; clients wait',
  ])
  // Twice: the resumed listener reaches the limit again immediately.
  for (const total of [8, 10]) {
    for (const socket of accepted.slice(-4)) socket.destroy()
    await expect.poll(() => served, { timeout: 15_000 }).toBe(total)
  }
})

unixTest.each([
  ['holds its socket', false],
  ['returns its socket', true],
])('a port is free after a close while a child process %s', async (_state, isResumed) => {
  const options = { log: new MemoryLog(), onConnection: () => undefined }
  const address = { kind: 'tcp', host: '127.0.0.1', port: 0 } as const
  const paused = new AcceptingSocket({ ...options, address })
  await paused.listen()
  const port = Number(paused.boundAddress.split(':')[1])
  paused.pause()
  if (isResumed) paused.resume()
  await paused.close()
  listening = new AcceptingSocket({ ...options, address: { ...address, port } })
  await listening.listen()
})

test('a port that another program took is bound again once it is free', async () => {
  const other = createServer()
  const hold = vi.spyOn(BacklogKeeper, 'hold').mockImplementation((server) => {
    server.close()
    return {
      release: async () => {
        other.listen(port, '127.0.0.1')
        await once(other, 'listening')
        return false
      },
      drop: () => undefined,
    } as unknown as BacklogKeeper
  })
  const log = new MemoryLog()
  const address = { kind: 'tcp', host: '127.0.0.1', port: 0 } as const
  const onConnection = (socket: Socket): void => void socket.end('hello')
  listening = new AcceptingSocket({ address, log, onConnection })
  await listening.listen()
  const port = Number(listening.boundAddress.split(':')[1])
  listening.pause()
  hold.mockRestore()
  listening.resume()
  await expect.poll(() => log.lines.map(({ message }) => message).join()).toMatch(/trying again/)
  await new Promise((resolve) => other.close(resolve))
  const answered = async (): Promise<string> => {
    const client = connect(port, '127.0.0.1').on('error', () => undefined)
    clients.push(client)
    return String((await once(client, 'data'))[0])
  }
  await expect.poll(() => answered().catch(() => ''), { timeout: 10_000 }).toBe('hello')
})

test('the file descriptor limit must exceed the reserved descriptors', () => {
  expect(() => allocateDescriptors(new MemoryLog(), 150)).toThrow(
    /limit of etcd process is too low/,
  )
  expect(allocateDescriptors(new MemoryLog(), 151).clients?.isFull).toBe(false)
})

test('0.0.0.0 listens on all addresses, including IPv6 if available', async () => {
  const onConnection = (socket: Socket): void => {
    socket.end(unmapIpv4(socket.remoteAddress ?? ''))
  }
  const address = { kind: 'tcp', host: '0.0.0.0', port: 0 } as const
  listening = new AcceptingSocket({ address, log: new MemoryLog(), onConnection })
  await listening.listen()
  const port = Number(listening.boundAddress.split(':').at(-1))
  const hasIpv6 = listening.boundAddress.startsWith('[')
  for (const host of hasIpv6 ? ['127.0.0.1', '::1'] : ['127.0.0.1']) {
    const client = connect(port, host)
    clients.push(client)
    expect(String((await once(client, 'data'))[0])).toBe(host)
  }
})

test('localhost binds to 127.0.0.1, regardless of resolver order', async () => {
  const address = { kind: 'tcp', host: 'localhost', port: 0 } as const
  listening = new AcceptingSocket({ address, log: new MemoryLog(), onConnection: () => undefined })
  await listening.listen()
  expect(listening.boundAddress).toMatch(/^127\.0\.0\.1:/)
})
