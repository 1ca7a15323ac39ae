// Goal: threads share the connections, and a failed thread is replaced. Method: real threads
// serving the echo service, and clients with one connection each.
import { type AddressInfo, createConnection, createServer } from 'node:net'
import { afterEach, expect, test, vi } from 'vitest'
import { parseEndpoint } from '../../../src/client/transport/endpoint.js'
import { NetworkChannel } from '../../../src/client/transport/network-channel.js'
import { GrpcServer } from '../../../src/net/grpc/server.js'
import { FirstBytes } from '../../../src/platform/sockets/protocol-detection.js'
import { ConnectionLimit } from '../../../src/server/listeners/connection-limit.js'
import {
  ClientThreads,
  type ClientThreadsOptions,
} from '../../../src/server/workers/client-threads.js'
import { PROTOCOL } from '../../../src/server/workers/frame-kinds.js'
import type { Codec } from '../../../src/wire/codec.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { EchoState, echoMethods, Note, type NoteValue } from '../../net/grpc/echo-service.js'

const BUILT = new URL('../../../dist/bundle/client-thread.mjs', import.meta.url)
const UNARY = {
  path: '/test.Echo/Unary',
  request: Note as Codec<unknown, NoteValue>,
  response: Note as unknown as Codec<NoteValue, never>,
}
const WAIT_OPTIONS = { timeout: 30_000 }

const closers: (() => unknown)[] = []
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close()
})

async function startPort(options: Partial<ClientThreadsOptions> = {}, limit?: ConnectionLimit) {
  const nothing = () => undefined
  const logged: string[] = []
  const error = (message: string) => void logged.push(message)
  const log = { isDebugEnabled: false, debug: nothing, info: nothing, warn: error, error }
  const threads = new ClientThreads({ count: 2, log, program: BUILT, ...options })
  const methods = echoMethods(new EchoState())
  const settings = {
    methods: methods.map(({ path, kind }) => ({ path, kind })),
    receiveBytesMax: 1 << 24,
    http2Limits: {},
    tls: undefined,
    hasPages: false,
    slowMs: 1e9,
  }
  const unused = { onTunnel: nothing, onReport: nothing, onSlow: nothing, onError: nothing }
  await threads.serve({ settings, methods, limit, ...unused }, [])
  const grpc = new GrpcServer({ methods, onError: nothing })
  const here = new Set<unknown>()
  const server = createServer({ pauseOnConnect: true }, (accepted) => {
    new FirstBytes({}).sniff(accepted, {
      http2: (socket, head) => {
        const serveOnMainThread = () => {
          here.add(socket.once('close', () => here.delete(socket)))
          grpc.handleConnection(socket, head)
        }
        threads.take({ socket, initialBytes: head, protocol: PROTOCOL.HTTP2, serveOnMainThread })
      },
    })
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  closers.push(() => {
    server.close()
    grpc.close()
    return threads.close()
  })

  /** Connects `count` clients at once, each with a request larger than its initial window. */
  async function connect(count: number): Promise<NetworkChannel[]> {
    const endpoint = parseEndpoint(`127.0.0.1:${(server.address() as AddressInfo).port}`)
    const one = async (at: number) => {
      const channel = new NetworkChannel([endpoint], {
        connectionTo: () => ({
          tls: undefined,
          attemptTimeoutMs: 30_000,
          keepAliveTimeMs: 0,
          keepAliveWhenIdle: false,
          keepAliveTimeoutMs: 0,
        }),
        requestBytesMax: 1 << 24,
        responseBytesMax: 1 << 24,
      })
      closers.push(() => channel.close())
      const answer = await channel.unary(UNARY, { count: at, blob: new Uint8Array(100_000) }, {})
      expect([answer.count, answer.blob?.length]).toEqual([at, 100_000])
      return channel
    }
    return Promise.all(Array.from({ length: count }, (_, at) => one(at)))
  }

  /** The connection counts of the main thread and of each client thread. */
  const shares = () => [here.size, ...threads.running.map((one) => one.connectionCount)]
  return { connect, shares, logged, port: (server.address() as AddressInfo).port }
}

test('connections are distributed evenly among the threads', async () => {
  const { connect, shares, logged } = await startPort()
  expect(shares()).toEqual([0, 0, 0])
  await connect(20)
  expect(shares()).toEqual([0, 10, 10])
  expect(logged).toEqual([])
})

test.each([
  ['fails while loading', 'data:text/javascript,throw new Error("broken")'],
  ['cannot be started', 'unknown:program'],
])('the main thread serves the connections if a thread %s', async (_, address) => {
  const { connect, shares, logged } = await startPort({ program: new URL(address) })
  await connect(3)
  expect(shares()[0]).toBe(3)
  expect(logged).toContain('a client thread failed; its connections are closed')
})

test('a failed thread closes its connections and is replaced', async () => {
  const onSign = "new BroadcastChannel('thread-fault').onmessage = () => process.exit(1)"
  const text = `import ${JSON.stringify(BUILT.href)}; ${onSign}`
  const program = new URL(`data:text/javascript,${encodeURIComponent(text)}`)
  const { connect, shares, logged } = await startPort({ count: 1, program })
  const [lost] = await connect(1)
  const waiting = lost?.unary(UNARY, { text: 'wait' }, {})
  await lost?.unary(UNARY, {}, {})
  const sign = new BroadcastChannel('thread-fault')
  closers.push(() => sign.close())
  sign.postMessage(null)
  await expect(waiting).rejects.toThrow()
  lost?.close()
  await vi.waitFor(() => expect(logged).toHaveLength(1), WAIT_OPTIONS)
  // Until the replacement is ready, the main thread serves new connections.
  await vi.waitFor(async () => {
    await connect(1)
    expect(shares()[1]).toBeGreaterThan(0)
  }, WAIT_OPTIONS)
})

test('a lost descriptor closes one connection, and later clients get their own responses', async () => {
  // As at the open-file limit, the first message arrives without its descriptor.
  const text = `import ${JSON.stringify(BUILT.href)}
    let count = 0
    Object.defineProperty(process.binding('pipe_wrap').Pipe.prototype, 'pendingHandle', {
      get() { return this.received },
      set(handle) { if (handle && count++ === 0) handle.close(); else this.received = handle },
    })`
  const program = new URL(`data:text/javascript,${encodeURIComponent(text)}`)
  const limit = new ConnectionLimit(3, new MemoryLog())
  const { shares, logged, port } = await startPort({ count: 1, program }, limit)
  /** Sends a ping with the preface. Resolves to the payload of its echo; '' if the connection closes. */
  const ping = (payload: string): Promise<string> =>
    new Promise((resolve) => {
      const socket = createConnection({ host: '127.0.0.1', port })
      closers.push(() => socket.destroy())
      let received = ''
      socket.on('data', (chunk) => {
        received += chunk.toString('latin1')
        const echo = /client-\d/.exec(received)
        if (echo !== null) resolve(echo[0])
      })
      socket.on('error', () => undefined).on('close', () => resolve(''))
      const frames = `\0\0\0\x04\0\0\0\0\0\0\0\x08\x06\0\0\0\0\0${payload}`
      socket.write(`PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${frames}`, 'latin1')
    })
  const echoes = [await ping('client-1'), await ping('client-2'), await ping('client-3')]
  expect(echoes).toEqual(['', 'client-2', 'client-3'])
  await vi.waitFor(() => expect([shares(), limit.isFull]).toEqual([[0, 2], false]), WAIT_OPTIONS)
  expect(logged).toEqual([expect.stringContaining('could not be passed to a client thread')])
})
