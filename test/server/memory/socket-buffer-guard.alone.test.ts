// Goal: during a shortage, clients that do not read stop filling the kernel's socket buffers, and
// are then reset; no other client is. Method: real sockets and the kernel's tables of their queues,
// with a given cgroup, memory use and clock.
import { once } from 'node:events'
import { openSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { runAtOnce } from '../../../src/base/scheduling/sliced-work.js'
import { chargedSocketBytes, limitingCgroup } from '../../../src/platform/process/cgroup-limit.js'
import { anonymousBytes } from '../../../src/platform/process/memory-use.js'
import { AcceptedSockets } from '../../../src/platform/sockets/accepted-sockets.js'
import { readSocketQueues } from '../../../src/platform/sockets/socket-queues.js'
import { monotonicMs } from '../../../src/platform/timers.js'
import { SocketBufferGuard } from '../../../src/server/memory/socket-buffer-guard.js'

vi.mock('node:fs', { spy: true })
vi.mock('../../../src/platform/process/cgroup-limit.js')
vi.mock('../../../src/platform/process/memory-use.js')
vi.mock('../../../src/platform/timers.js', { spy: true })

const MIB = 1024 ** 2
const LIMIT_BYTES = 32 * MIB
const ownBytes = (): number => runAtOnce(readSocketQueues(0)).bytes

/** Returns the server's and the client's end of a connection whose send queue is full. */
async function backlogged(side: 'client' | 'peer' = 'client'): Promise<[Socket, Socket]> {
  const server = createServer().listen(0)
  await once(server, 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  client.pause().on('error', () => undefined)
  const [socket] = (await once(server, 'connection')) as [Socket]
  new AcceptedSockets(side).add(socket)
  onTestFinished(() => {
    for (const one of [socket, client]) one.destroy()
    server.close()
  })
  while (socket.write(Buffer.alloc(8192)));
  return [socket, client]
}

/** Lets the client read until the server's send queue is empty. */
async function drain(client: Socket): Promise<void> {
  client.resume()
  while (ownBytes() > 0) await new Promise(setImmediate)
  client.pause()
}

/** The process uses `percent` of its limit, including the present socket buffers. */
function use(percent: number): void {
  vi.mocked(anonymousBytes).mockReturnValue((LIMIT_BYTES * percent) / 100 - ownBytes())
}

function start(): { socketBytes: number } {
  const measured = { socketBytes: 0 }
  const guard = new SocketBufferGuard({
    configuredBytes: LIMIT_BYTES,
    log: { warn: vi.fn() },
    onMeasured: (socketBytes) => Object.assign(measured, { socketBytes }),
  })
  guard.start()
  onTestFinished(() => guard.stop())
  return measured
}

// Each check reads the kernel's tables, so the tests skip time instead of running every check.
function skip(ms: number): void {
  vi.mocked(monotonicMs).mockReturnValue(monotonicMs() + ms)
  vi.advanceTimersByTime(100)
}

describe.runIf(process.platform === 'linux')('socket buffers under cgroup v2', () => {
  beforeEach(() => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    vi.mocked(monotonicMs).mockReturnValue(0)
    vi.mocked(limitingCgroup).mockReturnValue('/limiting')
    // Other processes of the cgroup have filled it with their sockets.
    vi.mocked(chargedSocketBytes).mockReturnValue(LIMIT_BYTES)
    return () => void vi.useRealTimers()
  })

  test('only the own sockets count, and without a shortage nothing happens to them', async () => {
    const [socket] = await backlogged()
    use(80)
    const measured = start()
    for (const ms of [0, 60_000]) skip(ms)
    expect(measured.socketBytes).toBeGreaterThan(MIB)
    expect(measured.socketBytes).toBeLessThan(LIMIT_BYTES / 2)
    expect([socket.writableCorked, socket.destroyed]).toEqual([0, false])
  })

  test('a row that the kernel repeats counts once', async () => {
    await backlogged()
    const { openSync: open } = await vi.importActual<typeof import('node:fs')>('node:fs')
    const { sendQueues } = runAtOnce(readSocketQueues(MIB))
    const [sendBytes = 0] = sendQueues.values()
    const table = [...sendQueues.keys()].join().includes('::') ? 'tcp6' : 'tcp'
    const openTable = () => open(`/proc/self/net/${table}`, 'r')
    vi.mocked(openSync).mockImplementationOnce(openTable).mockImplementationOnce(openTable)
    expect(Math.round(ownBytes() / sendBytes)).toBe(1)
  })

  test.each([
    { percent: 90, stallMs: 10_000 },
    { percent: 99, stallMs: 1000 },
  ])('at $percent%, a stalled client is paused, and reset after $stallMs ms', async (row) => {
    const [socket] = await backlogged()
    use(row.percent)
    start()
    for (const ms of [0, row.stallMs - 1]) skip(ms)
    expect([socket.writableCorked, socket.destroyed]).toEqual([1, false])
    // In real time, a delayed ACK and a window probe each move some bytes, which is progress.
    for (const ms of [1, row.stallMs, row.stallMs]) skip(ms)
    expect(socket.destroyed).toBe(true)
    // A closed socket would keep its queue.
    expect(ownBytes()).toBeLessThan(MIB)
  })

  test('a slow client is resumed once it has read its backlog, and a peer is left alone', async () => {
    const [socket, client] = await backlogged()
    use(90)
    start()
    skip(0)
    client.on('data', () => client.pause())
    for (let round = 0; round < 4; round++) {
      const goal = client.bytesRead + 256 * 1024
      while (client.bytesRead < goal) await once(client.resume(), 'data')
      skip(9000)
    }
    expect([socket.writableCorked, socket.destroyed]).toEqual([1, false])
    await drain(client.removeAllListeners('data'))
    const [peer] = await backlogged('peer')
    use(90)
    for (const ms of [0, 60_000]) skip(ms)
    expect([socket.writableCorked, socket.destroyed]).toEqual([0, false])
    expect([peer.writableCorked, peer.destroyed]).toEqual([0, false])
  })

  test('the end of a shortage resumes a stalled client', async () => {
    const [socket] = await backlogged()
    use(90)
    start()
    skip(0)
    use(75)
    skip(60_000)
    expect([socket.writableCorked, socket.destroyed]).toEqual([0, false])
  })
})
