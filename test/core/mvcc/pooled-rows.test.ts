// Goal: large values reach their only receiver in pooled buffers, and never a second one. Method:
// gets and watchers on a real backend. Released buffers are overwritten, and slow clients read late.
import { expect, test, vi } from 'vitest'
import { clusterId, memberId, revision, term } from '../../../src/base/ids.js'
import { WatchHub } from '../../../src/member/watch/watch-hub.js'
import {
  RangeRequest,
  RangeResponse,
  RequestOp,
  TxnRequest,
  TxnResponse,
} from '../../../src/wire/rpc.js'
import { ListedStore } from '../../api/v3/kv/listed-store.js'
import { TestClient } from '../../member/watch/test-client.js'
import { flushed } from '../../store/backend/store-fixture.js'

const BYTES = 40_000
const KEY = 'key00000'
const RANGE = { path: '/etcdserverpb.KV/Range', request: RangeRequest, response: RangeResponse }

const isValueOf = (kv: { modRevision: number; value: Uint8Array } | undefined): boolean =>
  kv !== undefined && Buffer.alloc(BYTES, `${kv.modRevision}.`).equals(kv.value)

test('only a plain get of a large value is pooled, and each option keeps its effect', async () => {
  const listed = await new ListedStore().replaceBackend()
  for (let count = 0; count < 3; count++) listed.put(0, BYTES)
  await flushed(listed.opened.backend)
  const { store } = listed.opened
  store.compact(3)
  const reads = vi.spyOn(store, 'range')
  const get = (options: Partial<RangeRequest>) =>
    listed.channel.unary(RANGE, { ...listed.get(0).request, ...options })
  for (const at of [3, 4]) {
    const { kvs, count, more } = await get({ revision: revision(at), limit: 1 })
    expect([kvs[0]?.modRevision, isValueOf(kvs[0]), count, more]).toEqual([at, true, 1, false])
  }
  expect(reads).not.toHaveBeenCalled()
  expect((await get({ keysOnly: true })).kvs[0]?.value).toHaveLength(0)
  expect((await get({ countOnly: true })).kvs).toEqual([])
  expect((await get({ minModRevision: revision(5) })).kvs).toEqual([])
  await expect(get({ revision: revision(2) })).rejects.toThrow('compacted')
  await expect(get({ revision: revision(5) })).rejects.toThrow('future')
})

test('a transaction of many gets returns each value, whatever the size of its neighbours', async () => {
  const listed = await new ListedStore().replaceBackend()
  const sizes = Array.from({ length: 128 }, (_, at) => [0, 17_000, 200, 5, 200][at % 5] as number)
  for (const [at, size] of sizes.entries()) listed.put(at, at < 20 ? size : size % 1000)
  const gets = sizes.map((_, at) => listed.get(at))
  const success = gets.map(({ request }) => RequestOp.create({ requestRange: request }))
  const method = { path: '/etcdserverpb.KV/Txn', request: TxnRequest, response: TxnResponse }
  const { responses } = await listed.channel.unary(method, TxnRequest.create({ success }))
  const encode = (response?: RangeResponse) => RangeResponse.encode({ kvs: response?.kvs })
  expect(
    Buffer.concat(responses.map(({ responseRange }) => encode(responseRange))).equals(
      Buffer.concat(gets.map(({ response }) => encode(response))),
    ),
  ).toBe(true)
})

test.each([
  ['live', 1, 5],
  ['live', 2, 0],
  ['lagging', 1, 5],
  ['lagging', 2, 0],
])('%s watchers: %i get %i previous values in pooled buffers', async (kind, count, pooled) => {
  const listed = await new ListedStore().replaceBackend()
  const identity = { clusterId: clusterId(1n), memberId: memberId(2n), term: () => term(3) }
  const history = listed.opened.store
  const hub = new WatchHub({ ...identity, history, entropy: { below: () => 0 } })
  const clients = Array.from({ length: count }, () => new TestClient(hub))
  const watch = (): void => {
    for (const client of clients) {
      client.create({ key: KEY, from: 2, prevKv: true })
      client.isSlow = true
    }
  }
  if (kind === 'live') watch()
  for (let at = 0; at < 6; at++) {
    const { revision: written, events } = listed.put(0, BYTES)
    hub.notify(written, events)
    if (at === 2) await flushed(listed.opened.backend)
  }
  if (kind === 'lagging') watch()
  while (hub.syncSome(0) || hub.slowWatcherCount > 0) await new Promise(setImmediate)
  for (const client of clients) {
    client.read()
    const events = client.take().flatMap((response) => response.events.slice())
    expect(events.map(({ prevKv }) => prevKv?.modRevision)).toEqual([undefined, 2, 3, 4, 5, 6])
    expect(events.slice(1).every(({ kv, prevKv }) => isValueOf(kv) && isValueOf(prevKv))).toBe(true)
    expect(client.pooledCount).toBe(pooled)
  }
})
