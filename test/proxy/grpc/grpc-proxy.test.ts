// Goal: shared watches, leases and cached keys stay correct when a member is lost. Method: an
// in-process member and proxy, with real clients.

import { createHmac } from 'node:crypto'
import { cpSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { errors } from '../../../src/base/errors.js'
import { revision } from '../../../src/base/ids.js'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { EtcdClient } from '../../../src/client/client.js'
import { ClientError } from '../../../src/client/client-error.js'
import { METHODS } from '../../../src/client/methods.js'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import type { Changes } from '../../../src/client/watch/changes.js'
import { GrpcServer } from '../../../src/net/grpc/server.js'
import { GrpcProxy, type GrpcProxyOptions } from '../../../src/proxy/grpc/grpc-proxy.js'
import { MemberKv } from '../../../src/proxy/grpc/kv/kv-calls.js'
import { RangeRequest, RequestOp, WatchCreateRequest } from '../../../src/wire/rpc.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from '../../client/test-member.js'
import { expectWatchFrames } from '../../net/grpc/data-frames.js'

let member: TestMember
let direct: SimpleClient
const ends: (() => Promise<unknown>)[] = []

beforeAll(async () => {
  member = await startMember({ maxConcurrentStreams: 20 })
  direct = connect({ endpoints: [member.url] })
})
afterAll(async () => {
  for (const end of ends.reverse()) await end()
  await direct.close()
  await member.stop()
})

/** A proxy in front of the member, and a client of it. */
async function startProxy(options: Partial<GrpcProxyOptions> = {}) {
  const log = new MemoryLog()
  const proxy = new GrpcProxy({
    cluster: { endpoints: [member.url] },
    namespace: new Uint8Array(0),
    isOrdered: false,
    leasingPrefix: new Uint8Array(0),
    advertiseUrl: '',
    resolverPrefix: '',
    resolverTtlSeconds: 0,
    syncIntervalMs: 0,
    hostname: 'here',
    entropy: { below: () => 0 },
    httpDial: { dialTimeoutMs: 1000 },
    isHttpSecure: false,
    hasProfiles: false,
    log,
    ...options,
  })
  const grpc = new GrpcServer({ methods: proxy.methods })
  const server: Server = createServer((socket) => grpc.handleConnection(socket))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  await proxy.start()
  const endpoints = [`127.0.0.1:${(server.address() as AddressInfo).port}`]
  const client = connect({ endpoints })
  const stop = async (): Promise<void> => {
    await client.close()
    grpc.close()
    server.close()
    await proxy.stop()
  }
  return { client, endpoints, log, proxy, stop }
}

/** The next values of a watch. */
async function valuesOf(changes: Changes, count: number): Promise<(string | undefined)[]> {
  const values: (string | undefined)[] = []
  for await (const { value } of changes) {
    values.push(value)
    if (values.length === count) break
  }
  return values
}

test('the watches of many clients have no gaps or duplicates across a member outage', async () => {
  const { client, endpoints, stop } = await startProxy()
  ends.push(stop)
  const others = Array.from({ length: 30 }, () => connect({ endpoints }))
  const watches = [client, ...others].map((one) => one.watch('w'))
  await Promise.all(watches.map((watch) => watch.ready()))
  const seen = watches.map((watch) => valuesOf(watch, 40))
  for (let at = 0; at < 20; at += 1) await direct.put('w', String(at))
  await member.restart()
  for (let at = 20; at < 40; at += 1) await direct.put('w', String(at))
  const expected = Array.from({ length: 40 }, (_, at) => String(at))
  for (const values of await Promise.all(seen)) expect(values).toEqual(expected)
  await Promise.all(others.map((one) => one.close()))
})

test('a watch from a compacted revision fails with a compaction error', async () => {
  const { client, stop } = await startProxy()
  ends.push(stop)
  const fromRevision = await direct.put('old', '1')
  await direct.rpc.call(METHODS.compact, { revision: revision(await direct.put('old', '2')) })
  const watch = client.watch('old', { fromRevision })
  await expect(valuesOf(watch, 1)).rejects.toThrow('compacted')
})

test.each([2, -1])('a watch from revision %i cancels no valid watch of its key', async (start) => {
  const { client, endpoints, stop } = await startProxy()
  const other = connect({ endpoints })
  ends.push(stop, () => other.close())
  await Promise.all([client, other].map((one) => one.put('unwatched', '')))
  const compactedAt = revision(await direct.put('unwatched', ''))
  await direct.rpc.call(METHODS.compact, { revision: compactedAt })
  const key = Buffer.from('shared')
  // Both are created at once, so the second one finds the upstream watch of the first.
  const [stale, valid] = [client, other].map((one, at) => {
    const stream = one.rpc.stream(METHODS.watch)
    const startRevision = at === 0 ? (start as typeof compactedAt) : compactedAt
    void stream.send({ createRequest: WatchCreateRequest.create({ key, startRevision }) })
    return stream.responses
  })
  for await (const { canceled } of stale ?? []) if (canceled) break
  await direct.put('shared', 'v')
  const seen: unknown[] = []
  for await (const { created, canceled, events } of valid ?? [])
    if (seen.push(canceled ? 'canceled' : created || events.length) === 2 || canceled) break
  expect(seen).toEqual([true, 1])
})

test('a restore reaches the watches and live maps behind the proxy, and a restart does not', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-proxy-'))
  const dataDir = join(directory, 'live')
  const own = await startMember({ dataDir })
  const { client, stop } = await startProxy({ cluster: { endpoints: [own.url] } })
  ends.push(async () => rmSync(directory, { recursive: true }), own.stop, stop)
  const options = { timeoutMs: CALL_TIMEOUT_MS }
  await client.put('mode', 'saved', options)
  const map = await client.liveMap({ prefix: 'mode' }, options)
  const watch = client.watch('mode')
  await watch.ready()
  const ending = valuesOf(watch, 9).catch((error: ClientError) => error.code)
  await own.restart(async () => cpSync(dataDir, join(directory, 'saved'), { recursive: true }))
  await client.get('mode', options)
  await client.put('mode', 'lost', options)
  await vi.waitUntil(() => map.get('mode') === 'lost', CALL_TIMEOUT_MS)
  expect(await Promise.race([ending, 'running'])).toBe('running')
  await own.restart(async () => {
    rmSync(dataDir, { recursive: true })
    renameSync(join(directory, 'saved'), dataDir)
  })
  await vi.waitUntil(() => map.get('mode') === 'saved', 20_000)
  expect(await ending).toBe('STORE_RESET')
})

test('leases are renewed through the proxy across a restart, and an unknown lease has TTL 0', async () => {
  const { client, stop } = await startProxy()
  ends.push(stop)
  const lease = await client.lease(3)
  await client.put('leased', 'x', { lease })
  await member.restart()
  const renewed = Array.from({ length: 10 }, () => client.rpc.keepAliveOnce(lease.id))
  for (const { TTL } of await Promise.all(renewed)) expect(TTL).toBe(3)
  expect(await client.rpc.keepAliveOnce(12345n)).toMatchObject({ ID: 12345n, TTL: 0 })
  expect(lease.lost.aborted).toBe(false)
  await lease.revoke()
  expect(await direct.get('leased')).toBeUndefined()
})

test('a proxy is registered as long as it runs', async () => {
  const options = { resolverPrefix: 'proxies', resolverTtlSeconds: 60, advertiseUrl: 'a:1' }
  const { stop } = await startProxy(options)
  await vi.waitFor(
    async () => expect((await direct.get('proxies/a:1'))?.value).toContain('"Addr":"a:1"'),
    {
      timeout: 10_000,
    },
  )
  await stop()
  expect(await direct.get('proxies/a:1')).toBeUndefined()
})

test('a leased key is released when another proxy writes it', async () => {
  const leasingPrefix = Buffer.from('leases/')
  const [one, two] = [await startProxy({ leasingPrefix }), await startProxy({ leasingPrefix })]
  ends.push(one.stop, two.stop)
  const owner = (): Promise<unknown> => direct.get('leases/held')
  await vi.waitFor(
    async () => {
      await one.client.get('held')
      expect(await owner()).not.toBeUndefined()
    },
    { timeout: 10_000 },
  )
  for (const value of ['1', '2', '3']) {
    await two.client.put('held', value)
    expect((await one.client.get('held'))?.value).toBe(value)
  }
  await one.stop()
  await two.stop()
  ends.splice(-2)
  expect(await owner()).toBeUndefined()
})

test('a snapshot is forwarded completely', async () => {
  const { client, stop } = await startProxy()
  ends.push(stop)
  const bytesOf = async (from: SimpleClient): Promise<number> => {
    let bytes = 0
    const stream = from.rpc.stream(METHODS.snapshot)
    await stream.send({})
    await stream.end()
    for await (const { blob } of stream.responses) bytes += blob.length
    return bytes
  }
  expect(await bytesOf(client)).toBe(await bytesOf(direct))
})

test('RangeStream works through the proxy, within its namespace', async () => {
  const { client, stop } = await startProxy({ namespace: Buffer.from('my/') })
  ends.push(stop)
  const expected = Array.from({ length: 25 }, (_, at) => `key${String(at).padStart(2, '0')}`)
  for (const key of expected) await direct.put(`my/${key}`, 'value')
  const keysFrom = async (key: string): Promise<string[]> => {
    const keys: string[] = []
    const stream = client.rpc.stream(METHODS.rangeStream)
    await stream.send({ key: Buffer.from(key), rangeEnd: Uint8Array.of(0) })
    await stream.end()
    for await (const { rangeResponse } of stream.responses) {
      for (const kv of rangeResponse?.kvs ?? []) keys.push(Buffer.from(kv.key).toString())
    }
    return keys
  }
  expect(await keysFrom('k')).toEqual(expected)
  await expect(keysFrom('')).rejects.toThrow('key is not provided')
})

test('locks and elections stay within the namespace', async () => {
  const { client, stop } = await startProxy({ namespace: Buffer.from('ns/') })
  ends.push(stop)
  const { rpc } = client
  const text = (bytes: Uint8Array = new Uint8Array()): string => Buffer.from(bytes).toString()
  const { ID: lease } = await rpc.call(METHODS.leaseGrant, { TTL: 600 })
  const name = Buffer.from('job')
  const expected = `job/${lease.toString(16)}`

  const { key } = await rpc.call(METHODS.lock, { name, lease })
  expect([text(key), (await direct.get(`ns/${expected}`))?.value]).toEqual([expected, ''])
  await rpc.call(METHODS.unlock, { key })
  expect(await direct.get(`ns/${expected}`)).toBeUndefined()
  await expect(rpc.call(METHODS.unlock, {})).rejects.toThrow('key is not provided')

  const { leader } = await rpc.call(METHODS.campaign, { name, lease })
  expect([text(leader?.name), text(leader?.key)]).toEqual(['job', expected])
  await rpc.call(METHODS.proclaim, { leader, value: Buffer.from('me') })
  expect((await direct.get(`ns/${expected}`))?.value).toBe('me')
  expect(text((await rpc.call(METHODS.leader, { name })).kv?.key)).toBe(expected)
  const observer = rpc.stream(METHODS.observe)
  await observer.send({ name })
  await observer.end()
  const { value: first } = await observer.responses[Symbol.asyncIterator]().next()
  expect(text(first?.kv?.key)).toBe(expected)
  await rpc.call(METHODS.resign, { leader })
  expect(await direct.get(`ns/${expected}`)).toBeUndefined()
})

test('our client can recognize the proxy even if the members lack RangeStream', async () => {
  const old = new GrpcServer({ methods: [] })
  const server = createServer((socket) => old.handleConnection(socket))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const endpoints = [`127.0.0.1:${(server.address() as AddressInfo).port}`]
  const { client, stop } = await startProxy({ cluster: { endpoints } })
  const codeFor = async (key: string): Promise<unknown> => {
    const stream = client.rpc.stream(METHODS.rangeStream)
    await stream.send({ key: Buffer.from(key) })
    await stream.end()
    return stream.responses.next().catch((error) => error.code)
  }
  const codes = [await codeFor(''), await codeFor('key')]
  await stop()
  old.close()
  server.close()
  expect(codes).toEqual(['EMPTY_KEY', 'UNIMPLEMENTED'])
})

test('a progress request gets the revision that all watches of the stream have reached', async () => {
  const { client, stop } = await startProxy()
  ends.push(stop)
  const startRevision = revision((await direct.put('elsewhere', '1')) + 1)
  const stream = client.rpc.stream(METHODS.watch)
  const responses = stream.responses[Symbol.asyncIterator]()
  for (const createRequest of [
    { key: Buffer.from('p') },
    { key: Buffer.from('q'), startRevision },
  ]) {
    await stream.send({ createRequest: WatchCreateRequest.create(createRequest) })
    await responses.next()
  }
  const progress = async (): Promise<unknown> => {
    await stream.send({ progressRequest: {} })
    return (await responses.next()).value
  }
  expect(await progress()).toMatchObject({ watchId: -1, header: { revision: startRevision - 1 } })
  await direct.put('q', '1')
  expect((await responses.next()).value).toMatchObject({ watchId: 1, events: [{}] })
  const last = await direct.put('elsewhere', '2')
  // A compacted watch shares the upstream stream, and must not block its progress responses.
  await direct.rpc.call(METHODS.compact, { revision: revision(last) })
  for await (const { canceled } of client.rpc.watch({ key: Buffer.from('r'), startRevision }))
    expect(canceled).toBe(true)
  expect(await progress()).toMatchObject({ watchId: -1, header: { revision: last }, events: [] })
  stream.cancel()
})

test('cached reads and shared watches follow changes of permission', async () => {
  // Tokens are signed here, with any file as the secret, since bcrypt threads need the built bundle.
  const secretFile = fileURLToPath(import.meta.url)
  const own = await startMember({ authToken: `jwt,priv-key=${secretFile},sign-method=HS256` })
  ends.push(() => own.stop())
  const cluster = { endpoints: [own.url] }
  const [one, other] = [await startProxy({ cluster }), await startProxy({ cluster })]
  ends.push(one.stop, other.stop)
  const key = Buffer.from('k')
  const read = ({ rpc }: SimpleClient): Promise<string> =>
    rpc.call(METHODS.range, { key, serializable: true }).then(({ kvs }) => `${kvs.length}`, String)
  const { rpc } = one.client
  await one.client.put('k', 'secret')
  for (const name of ['root', 'app']) {
    await rpc.call(METHODS.userAdd, { name, options: { noPassword: true } })
    await rpc.call(METHODS.userGrantRole, { user: name, role: 'root' })
  }
  for (const { client } of [one, one, other, other]) expect(await read(client)).toBe('1')
  const { authRevision } = await rpc.call(METHODS.authStatus, {})
  const connectAs = (username: string, endpoints: string[]): SimpleClient => {
    const claims = { username, revision: Number(authRevision), exp: 4_000_000_000 }
    const signed = [{ alg: 'HS256', typ: 'JWT' }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.')
    const mac = createHmac('sha256', readFileSync(secretFile)).update(signed).digest('base64url')
    const client = connect({ endpoints, token: `${signed}.${mac}` })
    ends.push(() => client.close())
    return client
  }
  const [root, app] = [connectAs('root', cluster.endpoints), connectAs('app', one.endpoints)]
  await rpc.call(METHODS.authEnable, {})
  expect(await read(one.client)).toContain('user name is empty')
  await expect.poll(() => read(other.client), { timeout: 20_000 }).toContain('user name is empty')

  const watches = [app.watch('k'), app.watch('k')]
  await Promise.all(watches.map((watch) => watch.ready()))
  const outcomes = watches.map((watch) => valuesOf(watch, 1).catch(String))
  expect([await read(app), await read(app)]).toEqual(['1', '1'])
  await root.rpc.call(METHODS.userRevokeRole, { name: 'app', role: 'root' })
  expect(await read(app)).toMatch(/permission denied|auth store is old/)
  for (const outcome of await Promise.all(outcomes))
    expect(outcome).toMatch(/permission denied|auth store is old/)
})

test('progress requests present an expired token to the cluster only once', async () => {
  const { client, stop } = await startProxy()
  ends.push(stop)
  const watch = client.rpc.watch({ key: Buffer.from('quiet') })
  await watch.created()
  const expired = new ClientError({ status: 16, message: errors.INVALID_AUTH_TOKEN.message })
  const mayRead = vi.spyOn(MemberKv.prototype, 'mayRead').mockRejectedValue(expired)
  try {
    let responseCount = 0
    watch.requestProgress()
    for await (const _response of watch) {
      responseCount += 1
      if (responseCount === 3) break
      watch.requestProgress()
    }
    const reads = mayRead.mock.calls.filter(([{ key }]) => `${Buffer.from(key)}` === 'quiet')
    expect([responseCount, reads.length]).toEqual([3, 1])
  } finally {
    mayRead.mockRestore()
  }
})

test('a DATA frame of a blocked watch carries bytes of one message', async () => {
  const { endpoints, stop } = await startProxy()
  ends.push(stop)
  await expectWatchFrames(Number(endpoints[0]?.split(':')[1]), (key, value) =>
    direct.put(key, value),
  )
})

test('a lock that is held through the proxy is lost when its key is deleted', async () => {
  const { client, stop } = await startProxy()
  ends.push(stop)
  const lock = await client.lock('proxied', { ttlSeconds: 3600 })
  await direct.delete(lock.key)
  await expect.poll(() => lock.lost.reason?.message).toMatch(/deleted/)
})

test('concurrent large reads that exceed the memory budget all complete, within the budget', async () => {
  const value = 'v'.repeat(300_000)
  for (const key of ['a', 'b', 'c']) await direct.put(`large/${key}`, value)
  const memoryBudget = new MemoryBudget(3_000_000)
  const { reserve } = MemoryBudget.prototype
  let peakBytes = 0
  memoryBudget.reserve = (use, bytes) => {
    reserve.call(memoryBudget, use, bytes)
    peakBytes = Math.max(peakBytes, memoryBudget.bytesOf('responses'))
  }
  const { endpoints, stop } = await startProxy({ memoryBudget })
  const client = new EtcdClient({ endpoints })
  ends.push(stop, () => client.close())
  const range = RangeRequest.create({ key: Buffer.from('large/'), rangeEnd: Buffer.from('large0') })
  const list = async () => (await client.call(METHODS.range, range)).kvs
  const listInTxn = async () => {
    const success = [RequestOp.create({ requestRange: range })]
    return (await client.call(METHODS.txn, { success })).responses[0]?.responseRange?.kvs
  }
  const reads = Array.from({ length: 12 }, (_, at) => (at % 2 === 0 ? list() : listInTxn()))
  for (const kvs of await Promise.all(reads))
    expect(kvs?.map((kv) => Buffer.from(kv.value).toString() === value)).toEqual([true, true, true])
  expect(peakBytes).toBeGreaterThan(900_000)
  expect(peakBytes).toBeLessThanOrEqual(2_000_000)
  expect(memoryBudget.bytesOf('responses')).toBe(0)
})
