// Goal: a client that connects and then stalls times out without affecting others. Method: a
// listener with short timeouts, plaintext and TLS; sockets stall at each stage while another is
// served.
import { once } from 'node:events'
import { mkdirSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { Duplex } from 'node:stream'
import { connect as connectTls } from 'node:tls'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { parseEndpoint } from '../../../src/client/transport/endpoint.js'
import { NetworkChannel } from '../../../src/client/transport/network-channel.js'
import { parseServerUrl } from '../../../src/config/urls/server-url.js'
import type { ConnectionTargets } from '../../../src/platform/sockets/protocol-detection.js'
import { selfSignedCertificate } from '../../../src/platform/tls/self-signed.js'
import { TlsIdentity } from '../../../src/platform/tls/tls.js'
import { ConnectionMemory } from '../../../src/server/listeners/connection-memory.js'
import {
  Listener,
  type ListenerOptions,
  type SecureService,
} from '../../../src/server/listeners/listener.js'
import { UrlListeners } from '../../../src/server/listeners/url-listeners.js'
import { RangeRequest, RangeResponse } from '../../../src/wire/rpc.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { IterationCounter, nextIteration } from '../../support/connection-storm.js'

const directory = join(import.meta.dirname, '../../../.tmp/listener')
/** Short, because the tests wait for it, but long enough to serve clients on a slow machine. */
const LIMIT_MS = 2000
const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'
let tls: TlsIdentity
let listener: Listener | undefined

beforeAll(async () => {
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(directory, { recursive: true })
  const nowMs = Date.now()
  const files = await selfSignedCertificate({
    directory: directory,
    hosts: ['127.0.0.1'],
    validityYears: 1,
    nowMs,
  })
  tls = new TlsIdentity({
    ...files,
    clientCertFile: '',
    clientKeyFile: '',
    trustedCaFile: '',
    clientCertAuth: false,
    minVersion: 'TLS1.2',
    maxVersion: undefined,
    cipherSuites: [],
    skipServerVerification: false,
  })
})
const opened: Listener[] = []
afterEach(() => {
  for (const one of opened.splice(0)) {
    one.stopAccepting()
    one.destroyConnections()
  }
})
afterAll(() => rmSync(directory, { recursive: true }))

const targets: ConnectionTargets = {
  http1: (socket) => socket.write('http1'),
  http2: (socket) => socket.write('http2'),
}

/** Starts a listener that responds with the detected protocol, and returns its port. */
async function listen(
  options: Partial<ListenerOptions & SecureService> & { tls?: TlsIdentity },
): Promise<number> {
  const { tls: identity, admit, ...rest } = options
  const own = new Listener({
    address: { kind: 'tcp', host: '127.0.0.1', port: 0 },
    side: 'client',
    log: new MemoryLog(),
    firstBytesTimeoutMs: LIMIT_MS,
    handshakeTimeoutMs: LIMIT_MS,
    ...rest,
  })
  opened.push(own)
  listener = own
  own.serve(identity ? { secure: { identity, admit, targets } } : { plain: targets })
  await own.listen()
  return Number(own.boundAddress.split(':')[1])
}

/** Resolves when the other side has closed the socket. */
const closed = (socket: Socket): Promise<void> =>
  new Promise((resolve) => {
    socket.resume()
    socket.on('error', () => undefined)
    socket.once('close', () => resolve())
  })

/** Everything that the other side sends. */
const text = async (socket: Socket): Promise<string> => {
  let all = ''
  for await (const bytes of socket) all += String(bytes)
  return all
}

const firstText = (socket: Socket): Promise<string> =>
  new Promise((resolve, reject) => {
    socket.once('data', (bytes) => resolve(String(bytes)))
    socket.once('error', reject)
  })

/** Both cases wait for the timeouts, so they run concurrently. */
test('a stalled client times out in plaintext, during the TLS handshake and after it', async () => {
  const plain = async () => {
    const port = await listen({})
    // Before the first byte, and within the HTTP/2 preface.
    const ends = ['', PREFACE.slice(0, 10)].map((begun) => {
      const silent = connect(port, '127.0.0.1')
      silent.write(begun)
      return closed(silent)
    })
    const served = connect(port, '127.0.0.1')
    served.write(PREFACE)
    expect(await firstText(served)).toBe('http2')
    await Promise.all(ends)
    // A detected protocol does not time out here: its server has its own timeouts.
    expect(served.closed).toBe(false)
    served.destroy()
  }
  const overTls = async () => {
    const port = await listen({ tls })
    // Before the first byte, within the first record, and after a garbage record.
    const ends = ['', '160301', '16030100050100000100'].map((begun) => {
      const silent = connect(port, '127.0.0.1')
      silent.write(Buffer.from(begun, 'hex'))
      return closed(silent)
    })
    ends.push(closed(connectTls({ port, host: '127.0.0.1', rejectUnauthorized: false })))
    const served = connectTls({
      port,
      host: '127.0.0.1',
      rejectUnauthorized: false,
      ALPNProtocols: ['h2'],
    })
    expect(await firstText(served)).toBe('http2')
    await Promise.all(ends)
    expect(served.closed).toBe(false)
    served.destroy()
  }
  await Promise.all([plain(), overTls()])
})

describe('a client with the wrong protocol gets an explanatory error, which is logged once', () => {
  test.each([
    'GET /health HTTP/1.1\r\nHost: a\r\n\r\n',
    'DELETE /v2/keys/a HTTP/1.1\r\nHost: a\r\n\r\n',
  ])('HTTP on a TLS port: %j', async (request) => {
    const log = new MemoryLog()
    const port = await listen({ tls, log })
    for (let time = 0; time < 2; time++) {
      const client = connect(port, '127.0.0.1')
      client.write(request)
      const answer = await text(client)
      expect(answer).toMatch(/^HTTP\/1\.1 400 Bad Request\r\n/)
      expect(answer).toContain('\r\n\r\nClient sent an HTTP request to an HTTPS server.\n')
      expect(answer).toContain('use https://')
    }
    const error = 'tls: first record does not look like a TLS handshake'
    expect(log.lines.map(({ fields }) => fields.error)).toEqual([error])
  })

  test('plaintext gRPC on a TLS port', async () => {
    const port = await listen({ tls })
    const channel = new NetworkChannel([parseEndpoint(`127.0.0.1:${port}`)], {
      connectionTo: () => ({
        tls: undefined,
        attemptTimeoutMs: LIMIT_MS,
        keepAliveTimeMs: 0,
        keepAliveWhenIdle: false,
        keepAliveTimeoutMs: 0,
      }),
      requestBytesMax: 1000,
      responseBytesMax: 1000,
    })
    const called = {
      path: '/etcdserverpb.KV/Range',
      request: RangeRequest,
      response: RangeResponse,
    }
    const call = channel.unary(called, RangeRequest.decode(new Uint8Array(0)))
    await expect(call).rejects.toMatchObject({
      status: 9,
      message: expect.stringContaining('https://'),
    })
    channel.close()
  })

  test('TLS on a plaintext port', async () => {
    const log = new MemoryLog()
    const port = await listen({ log })
    for (let time = 0; time < 2; time++) {
      const client = connectTls({ port, host: '127.0.0.1' })
      await expect(once(client, 'secureConnect')).rejects.toThrow('wrong version number')
    }
    const [line, ...others] = log.lines
    expect([line?.message, others]).toEqual(['rejected connection on client endpoint', []])
    expect(line?.fields.error).toContain('use http://')
  })
})

describe('a client that disconnects during certificate verification does not affect others', () => {
  /** Connects, disconnects while `admit` is pending, and then lets it continue. */
  async function hangUp(verdict: () => string | undefined): Promise<MemoryLog> {
    const log = new MemoryLog()
    let goOn = (): void => undefined
    const asked = new Promise<void>((isAsked) => {
      const gone = new Promise<void>((resolve) => {
        goOn = resolve
      })
      const admit: SecureService['admit'] = async (socket) => {
        if (socket.servername !== 'leaves.test') return undefined
        socket.once('close', () => goOn())
        isAsked()
        await gone
        return verdict()
      }
      void listen({ tls, log, admit }).then((port) => {
        const caller = connectTls({
          port,
          host: '127.0.0.1',
          servername: 'leaves.test',
          rejectUnauthorized: false,
        })
        caller.on('error', () => undefined)
        void asked.then(() => caller.destroy())
      })
    })
    await asked
    const port = Number(listener?.boundAddress.split(':')[1])
    const served = connectTls({
      port,
      host: '127.0.0.1',
      rejectUnauthorized: false,
      ALPNProtocols: ['h2'],
    })
    expect(await firstText(served)).toBe('http2')
    served.destroy()
    return log
  }

  test('a rejection is logged with its reason', async () => {
    const log = await hangUp(() => 'its name is wrong')
    await expect.poll(() => log.lines[0]?.fields.error).toBe('its name is wrong')
  })

  test('an accepted client is not logged', async () => {
    expect((await hangUp(() => undefined)).lines).toEqual([])
  })

  test('an exception from reading the closed socket is logged', async () => {
    const log = await hangUp(() => {
      throw new TypeError('no address')
    })
    await expect.poll(() => log.lines[0]?.fields.error).toBe('no address')
  })
})

test('a client that connects before serving starts waits, and is then served', async () => {
  const early = new Listener({
    address: { kind: 'tcp', host: '127.0.0.1', port: 0 },
    side: 'client',
    log: new MemoryLog(),
  })
  opened.push(early)
  await early.listen()
  const client = connect(Number(early.boundAddress.split(':')[1]), '127.0.0.1')
  client.write(PREFACE)
  await once(client, 'connect')
  const answer = firstText(client)
  expect(
    await Promise.race([answer, new Promise((done) => setTimeout(done, 100, 'silence'))]),
  ).toBe('silence')
  early.serve({ plain: targets })
  expect(await answer).toBe('http2')
  client.destroy()
})

test('http and https share an address, and the first byte selects the protocol', async () => {
  const shared = new UrlListeners()
  const urls = ['http://127.0.0.1:0', 'https://127.0.0.1:0'].map((text) => {
    const parsed = parseServerUrl(text)
    if (parsed.kind === 'refused') throw new Error(parsed.reason)
    return parsed.value
  })
  await shared.bind(urls, { log: new MemoryLog(), side: 'client' })
  expect(shared.boundAddresses).toHaveLength(1)
  const secure = { http2: (socket: Socket) => void socket.write('secure http2') }
  shared.serve({ plain: targets, secure: { identity: tls, targets: secure } })
  const port = Number(shared.boundAddresses[0]?.split(':')[1])
  const plain = connect(port, '127.0.0.1')
  plain.write(PREFACE)
  expect(await firstText(plain)).toBe('http2')
  const encrypted = connectTls({
    port,
    host: '127.0.0.1',
    rejectUnauthorized: false,
    ALPNProtocols: ['h2'],
  })
  expect(await firstText(encrypted)).toBe('secure http2')
  for (const socket of [plain, encrypted]) socket.destroy()
  shared.stopAccepting()
  shared.destroyConnections()
})

test('clients that waited for the start get their handshakes a few per iteration', async () => {
  const counter = new IterationCounter()
  const serverContext = tls.serverContext.bind(tls)
  // Each handshake asks for the context once.
  const spy = vi.spyOn(tls, 'serverContext').mockImplementation(() => {
    counter.add()
    return serverContext()
  })
  onTestFinished(() => spy.mockRestore())
  const memory = new ConnectionMemory(new MemoryBudget(), { hasTls: true })
  const admit = vi.spyOn(memory, 'admit')
  const address = { kind: 'tcp', host: '127.0.0.1', port: 0 } as const
  const early = new Listener({ address, side: 'client', log: new MemoryLog(), memory })
  opened.push(early)
  await early.listen()
  const port = Number(early.boundAddress.split(':')[1])
  const options = { port, host: '127.0.0.1', rejectUnauthorized: false, ALPNProtocols: ['h2'] }
  const responses = Array.from({ length: 40 }, () => firstText(connectTls(options)))
  await expect.poll(() => admit.mock.calls.length, { timeout: 15_000 }).toBe(40)
  early.serve({ secure: { identity: tls, targets } })
  expect(await Promise.all(responses)).toEqual(Array(40).fill('http2'))
  expect(counter.total).toBe(40)
  expect(counter.largestBatch).toBeLessThanOrEqual(16)
})

/**
 * Opens TLS connections that stall within their write number `stalledWrite`; the first is the
 * ClientHello. `onProgress` is called when the server first responds to a resumed connection.
 */
async function stall(port: number, count: number, stalledWrite: number, onProgress = () => {}) {
  const resumes: (() => void)[] = []
  const responses = Array.from({ length: count }, () => {
    const raw = connect(port, '127.0.0.1').on('error', () => undefined)
    let writeCount = 0
    const socket = new Duplex({
      read: () => undefined,
      write(chunk: Buffer, _encoding, done) {
        if (++writeCount !== stalledWrite) return void raw.write(chunk, done)
        raw.write(chunk.subarray(0, 1))
        resumes.push(() => raw.once('data', onProgress).write(chunk.subarray(1), done))
      },
    })
    raw.on('data', (chunk) => socket.push(chunk))
    const options = { rejectUnauthorized: false, ALPNProtocols: ['h2'], ecdhCurve: 'X25519' }
    return firstText(connectTls({ ...options, socket }))
  })
  while (resumes.length < count) await nextIteration()
  // The listener accepts a connection, and starts its handshake, within these iterations.
  for (let iteration = 0; iteration < 2 * count; iteration++) await nextIteration()
  return { resumes, responses }
}

test.each([
  ['first', 1],
  ['second', 2],
])('handshakes that stall in their %s message continue 64 per iteration', async (_, write) => {
  const counter = new IterationCounter()
  const port = await listen({ tls, handshakeTimeoutMs: 120_000, firstBytesTimeoutMs: 120_000 })
  const { resumes, responses } = await stall(port, 100, write, () => counter.add())
  for (const resume of resumes) resume()
  expect(await Promise.all(responses)).toEqual(Array(100).fill('http2'))
  expect(counter.largestBatch).toBeLessThanOrEqual(64)
})

test('a handshake waits for no timer while many others are stalled', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const port = await listen({ tls, handshakeTimeoutMs: 120_000 })
  const { resumes, responses } = await stall(port, 1, 2)
  await stall(port, 100, 1)
  resumes[0]?.()
  expect(await responses[0]).toBe('http2')
})
