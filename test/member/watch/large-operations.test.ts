// Goal: the hub spreads the work for a very large revision or a stream with very many watchers over
// several steps, with the same results. Method: a hub on a real store, and on a model store.
import { expect, test } from 'vitest'
import { clusterId, memberId, term } from '../../../src/base/ids.js'
import { WatchHub } from '../../../src/member/watch/watch-hub.js'
import {
  LARGE_REVISION_EVENTS,
  REMOVALS_PER_PASS_MAX,
  WATCHERS_PER_PASS_MAX,
} from '../../../src/member/watch/watch-limits.js'
import { bytes, NO_LEASE, openFixture, put } from '../../store/backend/store-fixture.js'
import { setUp } from './setup.js'
import { TestClient } from './test-client.js'

const keyOf = (at: number) => `k${String(at).padStart(6, '0')}`

test('a large deletion unsyncs only the watchers of its keys, which get it despite a compaction', async () => {
  const { store } = await openFixture({ hashesCompactions: false })
  const filling = store.begin()
  for (let at = 0; at < LARGE_REVISION_EVENTS + 100; at++) {
    filling.put(bytes(keyOf(at)), bytes(''), NO_LEASE)
  }
  filling.end()
  const hub = new WatchHub({
    history: store,
    clusterId: clusterId(1n),
    memberId: memberId(2n),
    term: () => term(3),
    entropy: { below: () => 0 },
  })
  const client = new TestClient(hub)
  const affected = [{ key: keyOf(7) }, { key: keyOf(4990), end: keyOf(10_010) }, { key: 'put' }]
  const others = [{ key: 'k' }, { key: `${keyOf(7)}a`, end: keyOf(8) }, { key: 'q', end: '\0' }]
  for (const range of [...affected, ...others]) client.create({ ...range, prevKv: true })
  client.take()
  const stalled = new TestClient(hub, { limit: 1 })
  stalled.create({ key: 'put' })

  const deleting = store.begin()
  deleting.deleteRange('k', 'l')
  deleting.put(bytes('put'), bytes(''), NO_LEASE)
  const { revision, events } = deleting.end()
  hub.notify(revision, events)
  expect(hub.slowWatcherCount).toBe(affected.length + 1)
  const later = store.begin()
  later.put(bytes('a'), bytes(''), NO_LEASE)
  hub.notify(revision + 1, later.end().events)
  store.compact(revision + 1)
  const revokeIdle = (): number => store.revokeHolds('idle') + store.revokeHolds('idle')
  expect(revokeIdle(), 'watchers that wait for a slow member are not idle').toBe(0)
  stalled.isSlow = true
  stalled.create({ key: 'other' })
  hub.syncSome(0)
  expect(revokeIdle()).toBe(1)
  stalled.stream.close()
  while (hub.slowWatcherCount > 0) {
    hub.syncSome(0)
    await new Promise(setImmediate)
  }
  const responses = client.take()
  expect(responses.find(({ events }) => events.length > 1)?.events[0]?.prevKv).toBeDefined()
  expect(store.hold(revision).isReadable, 'the holds are released').toBe(false)
  const counts = responses.map(({ watchId, events }) => `${watchId}: ${events.length}`)
  expect(counts.sort()).toEqual(['0: 1', '1: 5020', '2: 1'])
})

test('a read continues within a revision that it has split', async () => {
  const { store } = await openFixture()
  put(store, 'before', '')
  const transaction = store.begin()
  for (const key of 'abc') transaction.put(bytes(key), bytes(''), NO_LEASE)
  transaction.end()
  const read = (from: number, fromSub: number) =>
    new Promise((done) => {
      store.eventsSince({ from, fromSub, to: 3, revisionsMax: 9, eventsMax: 2 }, done)
    })
  const events = (...keys: string[]) => keys.map((key) => ({ key }))
  expect(await read(2, 0)).toMatchObject({
    events: events('before', 'a'),
    nextRevision: 3,
    nextSub: 1,
  })
  expect(await read(3, 1)).toMatchObject({ events: events('b', 'c'), nextRevision: 4 })
})

test('the watchers of closed streams are removed in batches, and get no more events', () => {
  let passCount = 0
  const { hub, put } = setUp({ onWork: () => passCount++ })
  const clients = [new TestClient(hub), new TestClient(hub)]
  for (const client of clients) {
    for (let at = 0; at < REMOVALS_PER_PASS_MAX + 1; at++) client.create({ key: 'a' })
    client.take()
  }
  for (const { stream } of clients) stream.close()
  put('a', '')
  expect([hub.streamCount, hub.watcherCount, passCount]).toEqual([0, REMOVALS_PER_PASS_MAX + 2, 1])
  expect([hub.syncSome(0), hub.syncSome(0), hub.watcherCount]).toEqual([true, false, 0])
  expect(clients.flatMap((client) => client.take())).toEqual([])
})

test('resuming watchers share one read, and are served over several passes without a gap', () => {
  const { hub, store, put, settle } = setUp()
  const first = put('a', 'old')
  const client = new TestClient(hub)
  const count = 3 * WATCHERS_PER_PASS_MAX
  for (let at = 0; at < count; at++) client.create({ key: 'a', from: first })
  client.take()
  hub.syncSome(0)
  store.completeReads()
  expect(hub.eventsSent).toBe(WATCHERS_PER_PASS_MAX)
  put('a', 'new')
  settle()
  expect([store.reads, hub.eventsSent, hub.slowWatcherCount]).toEqual([1, 2 * count, 0])
})

test.each([256, 1024])('%d resuming watchers on one stream rarely reread history', (count) => {
  const { hub, store, put, settle } = setUp()
  const mebibytes = 16
  const value = 'v'.repeat((mebibytes * 2 ** 20) / count)
  for (let at = 0; at < count; at++) put(keyOf(at), value)
  const client = new TestClient(hub)
  for (let at = 0; at < count; at++) client.create({ key: keyOf(at), from: 1 })
  client.isSlow = true
  for (let nowMs = 0; hub.eventsSent < count && nowMs < 100_000; nowMs += 100) {
    settle(nowMs)
    client.read()
  }
  expect(hub.eventsSent).toBe(count)
  expect(store.reads).toBeLessThan(3 * mebibytes)
})
