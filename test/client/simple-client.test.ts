/** The client for Node.js programs, against a member in this process. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { revision } from '../../src/base/ids.js'
import { METHODS } from '../../src/client/methods.js'
import { connect, type SimpleClient } from '../../src/client/simple-client.js'
import { sleep } from '../../src/platform/timers.js'
import { withEnoughTime } from '../support/with-enough-time.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from './test-member.js'

let member: TestMember
let client: SimpleClient

beforeAll(async () => {
  member = await startMember()
  client = connect({ endpoints: [member.url], timeoutMs: CALL_TIMEOUT_MS })
})
afterAll(async () => {
  await client.close()
  await member.stop()
})

describe('keys', () => {
  test('are put, read, counted and deleted', async () => {
    expect(await client.get('k/1')).toBeUndefined()
    const written = await client.put('k/1', 'één')
    await client.put(Buffer.from('k/2'), new Uint8Array([0xff, 0]))
    const entry = await client.get('k/1')
    expect([entry?.key, entry?.value, entry?.version, entry?.modRevision]).toEqual([
      ...['k/1', 'één', 1, written],
    ])
    expect((await client.get('k/2'))?.valueBytes).toEqual(new Uint8Array([0xff, 0]))
    expect((await client.list({ prefix: 'k/' })).map(({ key }) => key)).toEqual(['k/1', 'k/2'])
    expect((await client.list({ from: 'k/', to: 'k/2' })).map(({ key }) => key)).toEqual(['k/1'])
    expect(await client.count({ prefix: 'k/' })).toBe(2)
    await client.put('k/1', 'two')
    expect((await client.get('k/1', { revision: written }))?.value).toBe('één')
    expect(await client.delete({ prefix: 'k/' })).toBe(2)
    expect(await client.count({ prefix: 'k/' })).toBe(0)
  })

  test('are scanned at the revision of the first page', async () => {
    const names = Array.from({ length: 1203 }, (_, at) => `s/${String(at).padStart(5, '0')}`)
    for (let at = 0; at < names.length; at += 100)
      await client.txn({ do: names.slice(at, at + 100).map((put) => ({ put, value: '' })) })
    const seen: string[] = []
    for await (const { key } of client.scan({ prefix: 's/' })) {
      if (seen.length === 10) await client.delete({ prefix: 's/' })
      seen.push(key)
    }
    expect(seen).toEqual(names)
  })

  test('are all matched by an empty prefix or an empty start key', async () => {
    await client.put('a', '')
    expect(await client.count({ prefix: '' })).toBe(await client.count({ from: '' }))
    expect(await client.count({ prefix: '' })).toBeGreaterThan(0)
  })
})

test('a transaction runs the branch that its conditions select', async () => {
  const swap = {
    if: [
      { key: 't', value: '1' },
      { key: 'none', exists: false },
    ],
    do: [{ put: 't', value: '2' }, { get: 't' }],
    else: [{ put: 't', value: '1' }, { delete: { prefix: 'nothing' } }],
  } as const
  const first = await client.txn(swap)
  expect([first.succeeded, first.results.map(({ count }) => count)]).toEqual([false, [0, 0]])
  const second = await client.txn(swap)
  expect(second.succeeded).toBe(true)
  expect(second.results[1]?.entries.map(({ value }) => value)).toEqual(['2'])
  const { modRevision = 0 } = (await client.get('t')) ?? {}
  const asked = await client.txn({ if: [{ key: 't', is: '>', modRevision }] })
  expect(asked.succeeded).toBe(false)
})

test('a watch yields each event with the previous value', async () => {
  const changes = client.watch({ prefix: 'w/' }, { previous: true })
  await changes.ready()
  await client.put('w/1', 'one')
  await client.put('w/1', 'two')
  await client.delete('w/1')
  const seen = []
  for await (const { type, key, value, previous } of changes) {
    seen.push([type, key, value, previous?.value])
    if (type === 'delete') break
  }
  expect(seen).toEqual([
    ['put', 'w/1', 'one', undefined],
    ['put', 'w/1', 'two', 'one'],
    ['delete', 'w/1', undefined, 'two'],
  ])
})

test("a watch from a compacted revision fails with etcd's message", async () => {
  const compacted = await client.put('c', '1')
  await client.rpc.call(METHODS.compact, { revision: revision(compacted) })
  const reading = async () => {
    for await (const change of client.watch('c', { fromRevision: 1 })) expect(change).toBeNull()
  }
  await expect(reading()).rejects.toThrow('etcdserver: mvcc: required revision has been compacted')
})

test('revoking a lease deletes its keys, and does not report it as lost', async () => {
  const lease = await client.lease(60)
  await client.put('l', 'here', { lease })
  expect((await client.get('l'))?.lease).toBe(lease.id)
  expect(lease.lost.aborted).toBe(false)
  await lease.revoke()
  expect(await client.get('l')).toBeUndefined()
})

test('a lock has one holder at a time', async () => {
  const first = await client.lock('door')
  await expect(client.lock('door', { timeoutMs: 100 })).rejects.toMatchObject({ status: 4 })
  const waiting = client.lock('door')
  await first.release()
  const second = await waiting
  expect(second.lost.aborted).toBe(false)
  await second.release()
})

test('a released lock is not reported as lost, even if the server is unreachable', async () => {
  await withEnoughTime(async (scale) => {
    const other = await startMember()
    onTestFinished(other.stop)
    const away = connect({ endpoints: [other.url], timeoutMs: 300 * scale })
    onTestFinished(() => away.close())
    const [first, second] = [await away.lock('a'), await away.lock('b')]
    await first.release()
    await other.etcd().stop()
    await expect(second.release()).rejects.toMatchObject({ status: 4 })
    expect([first.lost.aborted, second.lost.aborted]).toEqual([false, false])
  })
})

test('an in-process client works without a network', async () => {
  const inside = member.etcd().client()
  const changes = inside.watch('in')
  await changes.ready()
  await client.put('in', 'seen')
  for await (const { value } of changes) {
    expect(value).toBe('seen')
    break
  }
  expect((await inside.get('in'))?.value).toBe('seen')
  await expect(inside.put('', '')).rejects.toMatchObject({
    name: 'ClientError',
    message: 'etcdserver: key is not provided',
  })
  await inside.close()
})

test('an in-process client closes with its member, which ends its watches and leases', async () => {
  const other = await startMember()
  const inside = other.etcd().client()
  const changes = inside.watch('a')
  await changes.ready()
  const lease = await inside.lease(30)
  await other.stop()
  for await (const change of changes) expect(change).toBeNull()
  await expect.poll(() => lease.lost.aborted).toBe(true)
  await expect(inside.get('a')).rejects.toThrow('the client connection is closing')
})

test('one signal aborts many calls without a listener warning', async () => {
  const warnings: Error[] = []
  const onWarning = (warning: Error): void => void warnings.push(warning)
  process.on('warning', onWarning)
  const held = await client.lock('many')
  const ending = new AbortController()
  const { signal } = ending
  const waiting = Array.from({ length: 12 }, () => client.lock('many', { signal }))
  await sleep(200)
  ending.abort()
  for (const { status } of await Promise.allSettled(waiting)) expect(status).toBe('rejected')
  await held.release()
  process.off('warning', onWarning)
  expect(warnings).toEqual([])
})
