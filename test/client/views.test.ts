// Goal: namespaces, JSON values, disposal, and results as plain data. Method: a client of one member in this process.
import { inspect } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { METHODS, type SimpleClient } from '../../src/client/index.js'
import { FAILOVER } from '../../src/client/watch/watch.js'
import { TestCluster } from '../../src/index.js'

let cluster: TestCluster
let etcd: SimpleClient
beforeAll(async () => {
  cluster = await TestCluster.start()
  etcd = cluster.client({ timeoutMs: 60_000 })
})
afterAll(() => cluster.stop())

const keysOf = (entries: readonly { key: string }[] = []): string[] => entries.map(({ key }) => key)
const viaJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value))

describe('results', () => {
  test('an entry can be copied, logged and serialized', async () => {
    const lease = await etcd.lease(60)
    await etcd.put('r/text', 'hello', { lease })
    await etcd.put('r/xbytes', new Uint8Array([0xff]))
    const [text, bytes] = await etcd.list({ prefix: 'r/' })
    const fields = { key: 'r/text', value: 'hello', version: 1, lease: lease.id }
    expect({ ...text }).toMatchObject(fields)
    expect(structuredClone(text)).toEqual({ ...text })
    expect(viaJson(text)).toMatchObject({ ...fields, lease: String(lease.id) })
    expect(viaJson(bytes)).toMatchObject({ valueBase64: '/w==' })
    expect(inspect(text)).toContain("value: 'hello'")
    expect(inspect(text)).not.toContain('Uint8Array')
    expect(viaJson(lease)).toEqual({ id: String(lease.id) })
  })

  test('a clone of an entry does not contain the rest of a large response', async () => {
    await etcd.txn({
      do: [
        { put: 'c/1', value: 'small' },
        { put: 'c/2', value: 'x'.repeat(100_000) },
      ],
    })
    const [small] = await etcd.list({ prefix: 'c/' })
    expect(structuredClone(small)?.valueBytes.buffer.byteLength).toBe(5)
  })

  test('gRPC responses and errors can be serialized', async () => {
    const { header, members } = await etcd.rpc.call(METHODS.memberList, {})
    expect(viaJson(members)).toMatchObject([{ ID: String(header?.memberId), name: 'm0' }])
    const watch = etcd.rpc.watch({ key: Buffer.from('g') })
    await watch.created()
    await etcd.put('g', '')
    const { value } = await watch[Symbol.asyncIterator]().next()
    watch.cancel()
    expect(viaJson(value)).toMatchObject({ events: [{ kv: { key: 'Zw==', lease: '0' } }] })
    expect(viaJson(await etcd.put('', '').catch((error) => error))).toMatchObject({
      status: 3,
      message: 'etcdserver: key is not provided',
    })
  })
})

describe('a namespace', () => {
  test('reads and deletes only its own keys', async () => {
    const inner = cluster.client({ namespace: 'n/' }).namespace('b/')
    for (const key of ['n/a', 'n/b', 'n/b0']) await etcd.put(key, 'outside')
    for (const key of ['1', '2', '3']) await inner.put(key, key)
    expect((await etcd.get('n/b/1'))?.value).toBe('1')
    expect(keysOf(await inner.list({ from: '2' }))).toEqual(['2', '3'])
    expect(keysOf(await inner.list({ from: '', to: '2' }))).toEqual(['1'])
    expect(keysOf(await inner.list({ from: '3', to: '\0' }))).toEqual(['3'])
    const scanned = []
    for await (const entry of inner.scan({ prefix: '' }, { limit: 2 })) scanned.push(entry)
    expect(keysOf(scanned)).toEqual(['1', '2'])
    await expect(inner.put('', '')).rejects.toThrow('key is not provided')
    expect(await inner.delete({ prefix: '' })).toBe(3)
    expect(await etcd.count({ prefix: 'n/' })).toBe(3)
  })

  test('applies to transactions and watches', async () => {
    const inner = etcd.namespace('t/')
    const changes = inner.watch({ prefix: '' }, { previous: true })
    await changes.ready()
    await inner.put('a', '1')
    await inner.transact(async (store) => store.put('a', `${await store.get('a')}2`))
    const { results } = await inner.txn({ if: [{ key: 'a', value: '12' }], do: [{ get: 'a' }] })
    expect(keysOf(results[0]?.entries)).toEqual(['a'])
    for await (const change of changes) {
      if (change.previous === undefined) continue
      expect(viaJson(change)).toMatchObject({ key: 'a', value: '12', previous: { key: 'a' } })
      break
    }
  })

  test('has its own locks and elections, which fence writes in any namespace', async () => {
    const [one, other] = [etcd.namespace('l1/'), etcd.namespace('l2/')]
    const lock = await one.lock('job')
    expect(await etcd.tryLock('l1/job')).toBeUndefined()
    expect(await other.tryLock('job')).toBeDefined()
    const fenced = () =>
      Promise.all(
        [one, other, etcd].map(async (client) => (await client.txn({ if: [lock.held] })).succeeded),
      )
    expect(await fenced()).toEqual([true, true, true])
    await lock.release()
    expect(await fenced()).toEqual([false, false, false])
    await one.election('e').campaign('me')
    expect((await one.election('e').leader())?.key).toMatch(/^e\//)
    expect(await other.election('e').leader()).toBeUndefined()
  })
})

describe('JSON values', () => {
  test('are written, updated atomically and watched', async () => {
    const counters = etcd.namespace('j/').json<{ count: number }>()
    const lease = await etcd.lease(60)
    const fromRevision = await counters.put('a', { count: 0 }, { lease })
    const add = () => counters.update('a', (old) => ({ count: (old?.count ?? 0) + 1 }))
    await Promise.all([add(), add(), add()])
    expect(await counters.get('a')).toMatchObject({ value: { count: 3 }, lease: lease.id })
    expect((await etcd.get('j/a'))?.value).toBe('{"count":3}')
    await counters.delete('a')
    const seen = []
    for await (const { type, value } of counters.watch('a', { fromRevision })) {
      seen.push(value?.count)
      if (type === 'delete') break
    }
    expect(seen).toEqual([0, 1, 2, 3, undefined])
  })

  test('are validated in both directions, and errors name the key', async () => {
    const ports = etcd.json((value) => {
      if (typeof value !== 'number') throw new Error('not a port')
      return value
    })
    await expect(ports.put('p', 'http' as never)).rejects.toThrow('invalid: not a port')
    expect(await ports.get('p')).toBeUndefined()
    await etcd.put('p', '"http"')
    await expect(ports.get('p')).rejects.toThrow('the value of "p" is invalid: not a port')
    await etcd.put('p', 'http')
    await expect(ports.list('p')).rejects.toThrow('the value of "p" is not valid JSON')
  })
})

test('disposal releases locks, leaderships, leases, watches and clients', async () => {
  const client = cluster.client({ namespace: 'd/' })
  const lease = await client.lease(60)
  await client.put('k', '', { lease })
  const changes = client.watch('unchanged')
  const held = [lease, await client.lock('l'), await client.election('e').campaign('me')]
  expect(await etcd.count({ prefix: 'd/' })).toBe(3)
  for (const one of [...held, changes]) await one[Symbol.asyncDispose]()
  expect(await etcd.count({ prefix: 'd/' })).toBe(0)
  expect((await changes[Symbol.asyncIterator]().next()).done).toBe(true)
  await client[Symbol.asyncDispose]()
  await expect(client.get('k')).rejects.toThrow('the client connection is closing')
})

test('a watch leaves a member without a leader, or throws if asked to', async () => {
  const pair = await TestCluster.start({ size: 2, heartbeatInterval: 20, electionTimeout: 200 })
  try {
    const client = pair.client({ endpoints: pair.endpoints.slice(0, 1) })
    const moving = client.watch('moved', { fromRevision: 1 })
    const raw = client.rpc.watch({ key: Buffer.from('moved') }, FAILOVER)
    await Promise.all([moving.ready(), raw.created()])
    await pair.stopMember(1)
    const throwing = client.watch('moved', { onNoLeader: 'throw' })
    await expect(throwing[Symbol.asyncIterator]().next()).rejects.toThrow('etcdserver: no leader')
    // The other cluster stands in for the majority side of a partition.
    client.rpc.setEndpoints([...client.rpc.endpoints, ...cluster.endpoints])
    await etcd.put('moved', 'seen')
    expect((await raw[Symbol.asyncIterator]().next()).value?.events).toHaveLength(1)
    // The high-level watch arrives there too, and notices the other cluster id.
    await expect(moving[Symbol.asyncIterator]().next()).rejects.toMatchObject({
      code: 'STORE_RESET',
    })
  } finally {
    await pair.stop()
  }
})
