// Goal: each fast path is active on this Node.js, and its fallback gives the same results.
// Method: the same checks on a fresh copy of the modules, with tuning enabled and disabled.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { cachedDataVersionTag, GCProfiler, setFlagsFromString } from 'node:v8'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { unixTest } from '../support/systems.js'

async function listening() {
  const server = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return server
}

async function socketPair() {
  const server = await listening()
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [served] = (await once(server, 'connection')) as [Socket]
  onTestFinished(() => {
    client.destroy()
    served.destroy()
  })
  return { client, served }
}

// Disabled comes first, because V8 flags outlive the modules that set them.
describe.each([false, true])('with ETCD_RUNTIME_TUNING=%s', (isEnabled) => {
  beforeEach(() => {
    vi.resetModules()
    vi.stubEnv('ETCD_RUNTIME_TUNING', String(isEnabled))
  })
  afterEach(() => {
    vi.unstubAllEnvs()
    vi.restoreAllMocks()
  })

  test('base64 works on a range of a view', async () => {
    const { decodeBase64Into, encodeBase64 } = await import('../../src/runtime/base64.js')
    const bytes = new Uint8Array(8).subarray(1)
    const from = vi.spyOn(Buffer, 'from')
    const results = [decodeBase64Into('/wAB/g==', bytes, 2, 3), encodeBase64(bytes, 2, 6)]
    const viewCount = from.mock.calls.length
    expect(results).toEqual([3, '/wABAA=='])
    expect([...bytes]).toEqual([0, 0, 255, 0, 1, 0, 0])
    expect(viewCount).toBe(isEnabled ? 0 : 2)
  })

  test('a collection is forced only with tuning', async () => {
    const { collectGarbage } = await import('../../src/runtime/garbage-collection.js')
    const profiler = new GCProfiler()
    profiler.start()
    collectGarbage('major')
    const types = profiler.stop().statistics.map(({ gcType }) => gcType)
    expect(types.includes('MarkSweepCompact')).toBe(isEnabled)
  })

  test('the optimizer flags are set only with tuning, and can be suspended', async () => {
    const early = await import('../../src/runtime/early-optimization.js')
    const isNode20 = process.versions.node.startsWith('20.')
    // The test runner starts Node.js 20 with another budget.
    if (isNode20) setFlagsFromString('--interrupt-budget=67584')
    const defaultTag = cachedDataVersionTag()
    early.optimizeEarly()
    const tag = cachedDataVersionTag()
    expect(tag !== defaultTag).toBe(isEnabled)
    expect(early.withDefaultV8Flags(cachedDataVersionTag)).toBe(defaultTag)
    expect(cachedDataVersionTag()).toBe(tag)
  })

  test('the heap is tuned only with tuning', async () => {
    const { tuneHeapGrowth } = await import('../../src/runtime/heap-growth.js')
    expect(tuneHeapGrowth() !== undefined).toBe(isEnabled)
  })

  test('a flag that is tuned later is suspended too', async () => {
    const early = await import('../../src/runtime/early-optimization.js')
    const standard = '--heap-growing-percent=0'
    onTestFinished(() => setFlagsFromString(standard))
    const defaultTag = cachedDataVersionTag()
    early.tuneV8Flag(['--heap-growing-percent=100', standard])
    expect(early.withDefaultV8Flags(cachedDataVersionTag)).toBe(defaultTag)
  })

  unixTest('a child process holds a listening socket only with tuning', async () => {
    const { BacklogKeeper } = await import('../../src/runtime/backlog-keeper.js')
    const server = await listening()
    const keeper = BacklogKeeper.hold(server)
    expect(server.listening).toBe(!isEnabled)
    expect(await keeper?.release()).toBe(isEnabled ? true : undefined)
    expect(server.listening).toBe(true)
  })

  test('a socket is read into the shared buffer only with tuning, and can be paused', async () => {
    const { readIntoSharedBuffer } = await import('../../src/runtime/shared-read-buffer.js')
    const { client, served } = await socketPair()
    const seen: string[] = []
    served.on('data', (chunk) => seen.push(`event ${chunk}`))
    readIntoSharedBuffer(served, (chunk) => seen.push(`shared ${Buffer.from(chunk)}`))
    const way = isEnabled ? 'shared' : 'event'
    client.write('a')
    await expect.poll(() => seen).toEqual([`${way} a`])
    served.pause()
    await new Promise((resolve) => client.write('b', () => setTimeout(resolve, 20)))
    expect(seen).toHaveLength(1)
    served.resume()
    await expect.poll(() => seen).toEqual([`${way} a`, `${way} b`])
  })

  test('the socket under TLS is used only with tuning', async () => {
    const { underlyingSocket } = await import('../../src/runtime/tls-internals.js')
    const { served } = await socketPair()
    const secure = new TLSSocket(served, { isServer: true })
    onTestFinished(() => void secure.destroy())
    expect(underlyingSocket(secure) === served).toBe(isEnabled)
  })
})
