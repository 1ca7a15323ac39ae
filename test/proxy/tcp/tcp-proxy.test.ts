// Goal: connections reach a working remote, round-robin or by weight, and data flows until both
// directions are closed. Method: the proxy with echo servers on loopback, and the picker with a
// fake random source.
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import type { Log, LogFields } from '../../../src/ports/log.js'
import { TcpProxy, type TcpRemote } from '../../../src/proxy/tcp/tcp-proxy.js'
import { freePort } from '../../suites/interop/support/ports.js'
import { connectAll, IterationCounter } from '../../support/connection-storm.js'
import { linuxTest } from '../../support/systems.js'

const closing: (() => void)[] = []
afterEach(() => {
  for (const close of closing.splice(0)) close()
})
const lines: [string, LogFields | undefined][] = []
const say = (message: string, fields?: LogFields): void => {
  lines.push([message, fields])
}
const log: Log = { isDebugEnabled: false, debug: say, info: say, warn: say, error: say }
let chance = 0

function proxyTo(remotes: readonly TcpRemote[], retryDelayMs = 60_000): TcpProxy {
  lines.length = 0
  const entropy = { below: (bound: number) => chance % bound }
  const proxy = new TcpProxy({ remotes, retryDelayMs, retryDelayText: '1m0s', entropy, log })
  closing.push(() => proxy.stop())
  return proxy
}

const remote = (host: string, priority = 0, weight = 0): TcpRemote => ({
  host,
  port: 1,
  priority,
  weight,
})
const picks = (proxy: TcpProxy, count: number): (string | undefined)[] =>
  Array.from({ length: count }, () => proxy.pick()?.host)

test('remotes of the best priority are picked round-robin', () => {
  const proxy = proxyTo([remote('a'), remote('b'), remote('c', 1)])
  expect(picks(proxy, 4)).toEqual(['a', 'b', 'a', 'b'])
})

test('picks are proportional to weight, and unweighted remotes get 1%', () => {
  const proxy = proxyTo([remote('a', 0, 3), remote('b', 0, 1), remote('c')])
  const seen: (string | undefined)[] = []
  for (chance = 0; chance < 400; chance++) seen.push(proxy.pick()?.host)
  const count = (host: string): number => seen.filter((one) => one === host).length
  expect([count('a'), count('b'), count('c')]).toEqual([296, 100, 4])
})

function listen(server: Server): Promise<number> {
  const sockets = new Set<Socket>()
  server.on('connection', (socket) => sockets.add(socket))
  closing.push(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  return new Promise((resolve) =>
    server.listen(0, '127.0.0.1', () => resolve((server.address() as AddressInfo).port)),
  )
}

/** Responds with its name and all received data, once the client has half-closed. */
const echo = (name: string): Promise<number> =>
  listen(
    createServer({ allowHalfOpen: true }, (socket) => {
      let text = `${name}:`
      socket
        .on('error', () => undefined)
        .on('data', (data) => {
          text += String(data)
        })
      socket.on('end', () => socket.end(text))
    }),
  )

function say1(port: number, text: string): Promise<string> {
  return new Promise((resolve) => {
    let received = ''
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true })
    socket
      .on('error', () => undefined)
      .on('data', (data) => {
        received += String(data)
      })
    socket.once('close', () => resolve(received))
    socket.once('end', () => socket.end())
    socket.end(text)
  })
}

const at = (port: number): TcpRemote => ({ host: '127.0.0.1', port, priority: 0, weight: 0 })

test('data flows in both directions, which close independently', async () => {
  const proxy = proxyTo([at(await echo('a')), at(await echo('b'))])
  const port = await listen(proxy.server)
  const text = 'x'.repeat(300_000)
  expect(await say1(port, text)).toBe(`a:${text}`)
  expect(await say1(port, 'second')).toBe('b:second')
})

test('a remote that refuses connections is skipped until it recovers', async () => {
  // The port is reserved, so no other test can listen on it.
  const dead = await freePort()
  const proxy = proxyTo([at(dead), at(await echo('b'))], 20)
  const port = await listen(proxy.server)
  proxy.start()
  expect(await say1(port, '1')).toBe('b:1')
  expect(lines).toContainEqual([
    'deactivated endpoint',
    {
      address: `127.0.0.1:${dead}`,
      interval: '1m0s',
      error: `dial tcp 127.0.0.1:${dead}: connect: connection refused`,
    },
  ])
  const back = createServer((socket) => socket.on('error', () => undefined).end('back'))
  closing.push(() => back.close())
  await new Promise<void>((resolve) => back.listen(dead, '127.0.0.1', resolve))
  while (!lines.some(([message]) => message === 'activated'))
    await new Promise((resolve) => setTimeout(resolve, 5))
  expect(new Set([await say1(port, ''), await say1(port, '')])).toEqual(new Set(['back', 'b:']))
})

test('the client is disconnected if no remote is reachable, and only until one is back', async () => {
  const dead = await freePort()
  const port = await listen(proxyTo([at(dead)]).server)
  expect(await say1(port, 'x')).toBe('')
  const back = createServer((socket) => socket.on('error', () => undefined).end('back'))
  closing.push(() => back.close())
  await new Promise<void>((resolve) => back.listen(dead, '127.0.0.1', resolve))
  expect(await say1(port, '')).toBe('back')
})

linuxTest('waiting connections are accepted in batches', async () => {
  const proxy = proxyTo([])
  const counter = new IterationCounter()
  proxy.server.on('connection', () => counter.add())
  const clients = connectAll({ host: '127.0.0.1', port: await listen(proxy.server) }, 100)
  closing.push(clients.destroy)
  await counter.reach(100)
  expect(counter.largestBatch).toBeGreaterThan(4)
})
