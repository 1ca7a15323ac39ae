// Goal: a program can list and then follow keys, and the members too. Method: a member behind a relay.
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { revision } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import {
  connect,
  type SimpleClient,
  type SimpleClientOptions,
} from '../../../src/client/simple-client.js'
import { startTcpRelay } from '../tcp-relay.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from '../test-member.js'

let member: TestMember
let direct: SimpleClient

beforeAll(async () => {
  member = await startMember({ bcryptCost: 4, maxTxnOps: 1000 })
  direct = member.etcd().client({ timeoutMs: CALL_TIMEOUT_MS })
})
afterAll(() => member.stop())

async function relayed(options: SimpleClientOptions = {}) {
  const relay = await startTcpRelay(member.url)
  const client = connect({ endpoints: relay.url, timeoutMs: CALL_TIMEOUT_MS, ...options })
  onTestFinished(() => client.close().then(relay.stop))
  return { relay, client }
}

test('listWithRevision returns the revision of the read, also without entries', async () => {
  const [first, last] = [await direct.put('read', '1'), await direct.put('read', '2')]
  expect(await direct.listWithRevision('none')).toEqual({ entries: [], revision: last })
  const earlier = await direct.json().listWithRevision('read', { revision: first })
  expect(earlier).toMatchObject({ entries: [{ value: 1 }], revision: first })
})

test('a map reports whole transactions, and only the differences after a compaction', async () => {
  const { relay, client } = await relayed({ namespace: 'map/' })
  const writer = direct.namespace('map/')
  const map = await client.liveMap({ prefix: '' })
  const changes = map.changes()
  expect((await changes.next()).value).toEqual([])
  const next = changes.next()
  await writer.txn({ do: Array.from({ length: 600 }, (_, at) => ({ put: `${at}`, value: 'a' })) })
  expect((await next).value).toHaveLength(600)
  await relay.setOpen(false)
  await expect.poll(() => [map.isCurrent, map.size]).toEqual([false, 600])
  await writer.delete('1')
  const last = await writer.put('99', 'b')
  await writer.rpc.call(METHODS.compact, { revision: revision(last) })
  await relay.setOpen(true)
  expect((await changes.next()).value).toEqual([
    { type: 'put', key: '99', value: 'b', previous: 'a' },
    { type: 'delete', key: '1', value: undefined, previous: 'a' },
  ])
  expect([map.isCurrent, map.revision]).toEqual([true, last])
  await client.close()
  expect([(await changes.next()).done, map.isCurrent]).toEqual([true, false])
})

test('a map omits an invalid value until it is corrected', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  await direct.put('json', '{')
  const map = await direct.json().liveMap('json')
  expect([map.size, map.invalid.get('json')]).toEqual([0, expect.stringMatching(/not valid JSON/)])
  await direct.put('json', 'null')
  await expect.poll(() => [JSON.stringify(map), map.invalid.size]).toEqual(['{"json":null}', 0])
  map.close()
})

test('a map keeps the last valid value, and yields a deletion only for a deletion', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  const { relay, client } = await relayed()
  await direct.put('limit', '1')
  const map = await client.json().liveMap('limit')
  const changes = map.changes()
  await changes.next()
  await direct.put('limit', '{')
  await expect.poll(() => [map.get('limit'), map.invalid.size]).toEqual([1, 1])
  expect(warn).toHaveBeenCalledOnce()
  await relay.setOpen(false)
  const last = await direct.put('limit', '[')
  await relay.setOpen(true)
  await expect.poll(() => map.revision).toBe(last)
  expect([map.get('limit'), map.invalid.size]).toEqual([1, 1])
  const next = changes.next()
  await direct.delete('limit')
  expect((await next).value).toEqual([{ type: 'delete', key: 'limit', previous: 1 }])
  expect(map.invalid.size).toBe(0)
})

test('liveMap rejects if the keys cannot be loaded', async () => {
  const { relay, client } = await relayed()
  await relay.setOpen(false)
  await expect(client.liveMap('a', { timeoutMs: 20 })).rejects.toMatchObject({
    code: 'DEADLINE_EXCEEDED',
  })
  await expect(client.liveMap('a', { signal: AbortSignal.abort() })).rejects.toMatchObject({
    code: 'CANCELED',
  })
  await expect(client.liveMap(1 as never)).rejects.toThrow(TypeError)
})

test('with auto-sync, a client outlives its initial endpoints', async () => {
  const { relay, client } = await relayed({ autoSyncIntervalMs: 20 })
  const map = await client.liveMap('synced')
  await expect.poll(() => client.rpc.endpoints).toEqual([member.url])
  await relay.setOpen(false)
  await client.put('synced', 'yes')
  await expect.poll(() => map.get('synced')).toBe('yes')
})

test('a map fails and warns when it may no longer read its keys', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  const { rpc } = direct
  for (const name of ['root', 'ann']) await rpc.call(METHODS.userAdd, { name, password: 'secret' })
  await rpc.call(METHODS.userGrantRole, { user: 'root', role: 'root' })
  const { relay, client } = await relayed({ user: 'ann', password: 'secret' })
  const changes = (await client.liveMap('a')).changes()
  await changes.next()
  await relay.setOpen(false)
  await rpc.call(METHODS.authEnable, {})
  await relay.setOpen(true)
  await expect(changes.next()).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
  expect(warn.mock.calls.map(([text]) => text)).toEqual([
    'liveMap() no longer follows "a": etcdserver: permission denied',
  ])
})
