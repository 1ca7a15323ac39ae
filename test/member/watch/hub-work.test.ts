// Goal: the hub requests a sync pass exactly when it has work, and enforces its limits on watches
// and queued output. Method: clients of a hub on a model store; its work requests are counted.
import { expect, test, vi } from 'vitest'
import { setUp } from './setup.js'
import { TestClient } from './test-client.js'

const NEVER = Number.POSITIVE_INFINITY

test('a pass is requested by the first unsynced watcher, and by a read that leaves some unsynced', () => {
  const onWork = vi.fn()
  const { hub, store, put, settle } = setUp({ onWork, revisionsPerResponseMax: 1 })
  for (const value of '12') put('a', value)
  const client = new TestClient(hub)
  client.create({ key: 'a' })
  expect([onWork.mock.calls.length, hub.nextPassInMs(0), hub.revision]).toEqual([0, NEVER, 3])
  for (const from of [2, 2]) client.create({ key: 'a', from })
  expect([onWork.mock.calls.length, hub.nextPassInMs(0)]).toEqual([1, 0])
  expect([hub.syncSome(0), hub.nextPassInMs(0)]).toEqual([false, NEVER])
  store.completeReads()
  expect(onWork).toHaveBeenCalledTimes(2)
  settle()
  expect([onWork.mock.calls.length, hub.slowWatcherCount]).toEqual([2, 0])
})

test('a blocked client is polled every 10 ms, until it reads or closes', () => {
  const { hub, put } = setUp({ streamResponsesMax: 2 })
  const client = new TestClient(hub)
  client.create({ key: 'a' })
  client.isSlow = true
  const putOne = () => {
    put('a', 'v')
    hub.syncSome(0)
    return hub.nextPassInMs(0)
  }
  expect([putOne(), putOne()]).toEqual([NEVER, 10])
  client.read()
  hub.syncSome(0)
  expect([hub.nextPassInMs(0), putOne(), putOne()]).toEqual([NEVER, NEVER, 10])
  client.stream.close()
  expect([hub.nextPassInMs(0), hub.streamCount]).toEqual([NEVER, 0])
})

test('control responses also block a client, which gets no progress until it reads', () => {
  const { hub, put, settle } = setUp()
  const client = new TestClient(hub, { limit: 1 })
  client.isSlow = true
  client.create({ key: 'a' })
  client.askProgress()
  put('a', 'v')
  expect([client.stream.isBlocked, hub.slowWatcherCount, hub.nextPassInMs(0)]).toEqual([
    true,
    1,
    10,
  ])
  client.isSlow = false
  client.read()
  settle()
  expect(client.take().map(({ created, events }) => [created, events.length])).toEqual([
    [true, 0],
    [false, 1],
  ])
})

test('watch limits count existing, new and cancelled watches, and may reject one', () => {
  const { hub } = setUp()
  const client = new TestClient(hub)
  client.create({ key: 'a', end: 'b' })
  const counted: string[] = []
  hub.limitWatches({
    refusalOfWatch: (key) => (key === 'x' ? 'too many' : undefined),
    countWatch: (key, end, by) => counted.push(`${key}-${end} ${by}`),
  })
  for (const key of 'cx') client.create({ key })
  expect(client.take().at(-1)).toMatchObject({
    created: true,
    canceled: true,
    cancelReason: 'too many',
  })
  client.cancel(0)
  hub.limitWatches(undefined)
  client.create({ key: 'x' })
  expect([counted, client.stream.watcherCount]).toEqual([['a-b 1', 'c- 1', 'a-b -1'], 2])
})

test('permissions are rechecked for 512 watches per pass, once each, except for newer watches', () => {
  const [onWork, mayGoOn] = [vi.fn(), vi.fn(() => undefined)]
  const { hub, put } = setUp({ onWork })
  const client = new TestClient(hub, { mayGoOn })
  const counts = () => [mayGoOn.mock.calls.length, onWork.mock.calls.length]
  hub.recheck()
  for (let at = 0; at < 520; at++) client.create({ key: `${at}` })
  put('0', 'v')
  expect(counts()).toEqual([0, 0])
  hub.recheck()
  put('0', 'v')
  expect([counts(), hub.nextPassInMs(0)]).toEqual([[512, 1], 0])
  expect([hub.syncSome(0), counts()]).toEqual([false, [520, 1]])
})

test('a replaced store unsyncs only watchers that missed events, and drops a stale read', () => {
  const onWork = vi.fn()
  const { hub, store, put, settle } = setUp({ onWork })
  put('a', '1')
  const client = new TestClient(hub)
  for (const from of [0, 4]) client.create({ key: 'a', from })
  hub.resync()
  expect([hub.slowWatcherCount, onWork.mock.calls.length]).toEqual([0, 0])
  client.create({ key: 'a', from: 2 })
  client.take()
  hub.syncSome(0)
  store.commit([{ key: 'a', value: '2' }])
  hub.resync()
  store.completeReads()
  expect([hub.slowWatcherCount, onWork.mock.calls.length, client.take()]).toEqual([2, 2, []])
  settle()
  const seen = client
    .take()
    .map(({ watchId, events }) => `${watchId}: ${events.map(({ kv }) => kv?.modRevision)}`)
  expect(seen.sort()).toEqual(['0: 3', '2: 2,3'])
})
