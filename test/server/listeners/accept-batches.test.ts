// Goal: a listener accepts many waiting connections per event-loop iteration, and its additional
// descriptors change nothing else. Method: fill the kernel's accept queue, count the connections of
// each iteration, and intervene in the middle of the storm. No clock is involved.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readlinkSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { openFilesMax } from '../../../src/platform/process/open-files.js'
import { socketTmpdir } from '../../../src/platform/sockets/local-socket.js'
import { AcceptingSocket } from '../../../src/server/listeners/accepting-socket.js'
import { ConnectionLimit } from '../../../src/server/listeners/connection-limit.js'
import { ConnectionMemory } from '../../../src/server/listeners/connection-memory.js'
import { Listener } from '../../../src/server/listeners/listener.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { connectAll, IterationCounter, nextIteration } from '../../support/connection-storm.js'
import { linuxTest } from '../../support/systems.js'

const ANY = { kind: 'tcp', host: '127.0.0.1', port: 0 } as const
const portOf = (address: string): number => Number(address.split(':')[1])
type Options = Partial<ConstructorParameters<typeof AcceptingSocket>[0]>

/** A listening socket with `count` waiting clients. */
async function storm(count: number, options: Options = {}) {
  const counter = new IterationCounter()
  const accepted: Socket[] = []
  const onConnection = (socket: Socket): void => {
    counter.add()
    accepted.push(socket)
  }
  const log = new MemoryLog()
  const listening = new AcceptingSocket({ address: ANY, log, onConnection, ...options })
  await listening.listen()
  const { boundAddress } = listening
  const tcp = { host: ANY.host, port: portOf(boundAddress) }
  const clients = connectAll(options.address ? { path: boundAddress } : tcp, count)
  onTestFinished(() => {
    listening.close()
    clients.destroy()
    for (const socket of accepted) socket.destroy()
  })
  return { listening, counter, accepted, clients, log, tcp }
}

/** How many descriptors of this process refer to a socket that another one refers to as well. */
function duplicateCount(): number {
  const sockets = readdirSync('/proc/self/fd').flatMap((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`).match(/^socket:.*/) ?? []
    } catch {
      // It was closed meanwhile, like the descriptor of the directory.
      return []
    }
  })
  return sockets.length - new Set(sockets).size
}

linuxTest('up to 32 connections are accepted per iteration, by temporary descriptors', async () => {
  const before = duplicateCount()
  const { counter } = await storm(700)
  await counter.reach(700)
  expect(counter.largestBatch).toBe(32)
  for (let count = 0; count < 3; count++) await nextIteration()
  expect(duplicateCount()).toBe(before)
})

linuxTest('two listeners each get their own connections', async () => {
  const both = await Promise.all([storm(100), storm(100)])
  for (const { counter, accepted, tcp } of both) {
    await counter.reach(100)
    expect(counter.largestBatch).toBeGreaterThan(4)
    expect(new Set(accepted.map(({ localPort }) => localPort))).toEqual(new Set([tcp.port]))
  }
})

linuxTest('a Unix socket accepts in batches, and keeps its file until it closes', async () => {
  const directory = mkdtempSync(join(socketTmpdir(), 'accept-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const path = join(directory, 'socket')
  const { counter, listening } = await storm(100, { address: { kind: 'unix', path } })
  await counter.reach(100)
  expect(counter.largestBatch).toBeGreaterThan(4)
  for (let count = 0; count < 3; count++) await nextIteration()
  expect(existsSync(path)).toBe(true)
  listening.close()
  expect(existsSync(path)).toBe(false)
})

linuxTest('a port is exclusive during a storm, and free after a close in its middle', async () => {
  const { counter, listening, tcp, log } = await storm(200)
  await counter.reach(40)
  const address = { ...ANY, ...tcp }
  const other = new AcceptingSocket({ address, log, onConnection: () => undefined })
  onTestFinished(() => other.close())
  await expect(other.listen()).rejects.toThrow('address already in use')
  expect(duplicateCount()).toBeGreaterThan(4)
  const { total } = counter
  await listening.close()
  await expect(once(connect(tcp), 'connect')).rejects.toThrow('ECONNREFUSED')
  expect(counter.total).toBe(total)
  await other.listen()
})

// Each iteration of a storm sends a duplicate of the descriptor, which arrives in the next one.
linuxTest('a port can be bound again as soon as a close in a storm has resolved', async () => {
  const { counter, listening, tcp, log } = await storm(200)
  await counter.reach(40)
  // An immediate that is set while connections are accepted runs after the batcher's.
  await new Promise((resolve) => {
    counter.add = () => void setImmediate(resolve)
  })
  await listening.close()
  const address = { ...ANY, ...tcp }
  const next = new AcceptingSocket({ address, log, onConnection: () => undefined })
  onTestFinished(() => next.close())
  await next.listen()
})

linuxTest('a child process inherits no descriptor of the listener', async () => {
  const inherited = (): string => String(execFileSync('ls', ['/proc/self/fd']))
  const before = inherited()
  const { counter } = await storm(200)
  await counter.reach(40)
  expect(duplicateCount()).toBeGreaterThan(4)
  expect(inherited()).toBe(before)
})

linuxTest('a storm stops exactly at the connection limit, and the other clients wait', async () => {
  const before = duplicateCount()
  const limit = new ConnectionLimit(100, new MemoryLog())
  const { counter, accepted, clients } = await storm(180, { limit })
  while (counter.total < 100) {
    expect(counter.total + duplicateCount() - before).toBeLessThan(100)
    await nextIteration()
  }
  for (let count = 0; count < 3; count++) await nextIteration()
  expect(counter.largestBatch).toBeGreaterThan(4)
  expect(counter.total).toBe(100)
  expect(clients.sockets.some(({ destroyed }) => destroyed)).toBe(false)
  for (const socket of accepted) socket.destroy()
  await expect.poll(() => counter.total, { timeout: 15_000 }).toBe(180)
})

// The listeners of the proxies have no connection limit.
linuxTest('without a limit, batches end at a quarter of the open-file limit', async () => {
  const original = openFilesMax()
  const setLimit = (files: number | undefined): void =>
    void execFileSync('prlimit', [`--pid=${process.pid}`, `--nofile=${files}:`])
  // A listener reads the limit when it is constructed.
  setLimit(400)
  const starting = storm(200)
  setLimit(original)
  const { counter } = await starting
  await counter.reach(101)
  expect(counter.largestBatch).toBeGreaterThan(4)
  counter.largestBatch = 0
  await counter.reach(200)
  expect(counter.largestBatch).toBe(1)
})

linuxTest('beyond the memory budget, connections are accepted one at a time', async () => {
  const memory = new ConnectionMemory(new MemoryBudget(2 * 1024 * 1024), { hasTls: false })
  const [within, beyond] = [new IterationCounter(), new IterationCounter()]
  const admit = memory.admit.bind(memory)
  memory.admit = (socket) => {
    admit(socket)
    const counter = memory.isExcess(socket) ? beyond : within
    counter.add()
  }
  const listener = new Listener({ address: ANY, log: new MemoryLog(), side: 'client', memory })
  await listener.listen()
  const clients = connectAll({ host: ANY.host, port: portOf(listener.boundAddress) }, 200)
  onTestFinished(() => {
    listener.stopAccepting()
    listener.destroyConnections()
    clients.destroy()
  })
  await beyond.reach(50)
  expect(within.largestBatch).toBeGreaterThan(4)
  // In the iteration that exhausts the budget, the original descriptor may still follow.
  expect(beyond.largestBatch).toBeLessThanOrEqual(2)
})
