// Goal: as in etcd 3.5, no progress notification is below a watch's start revision, and a stream
// with a compacted watch gets none until that watch is cancelled. Method: one client of a model
// store.
import { expect, test } from 'vitest'
import { setUp } from './setup.js'
import { TestClient } from './test-client.js'

const revisions = (client: TestClient) =>
  client.take().map(({ watchId, header }) => [watchId, header?.revision])

test('a progress request gets no response until the store has reached every start revision', () => {
  const { hub, put } = setUp()
  const client = new TestClient(hub)
  client.create({ key: 'a' })
  client.create({ key: 'a', from: 3 })
  client.take()
  client.askProgress()
  put('b', '1')
  client.askProgress()
  expect(client.take()).toEqual([])
  put('b', '2')
  client.askProgress()
  expect(revisions(client)).toEqual([[-1, 3]])
})

test('a cancelled future watch no longer blocks progress for the others', () => {
  const { hub } = setUp()
  const client = new TestClient(hub)
  client.create({ key: 'a' })
  client.create({ key: 'a', from: 2 })
  client.cancel(1)
  client.take()
  client.askProgress()
  expect(revisions(client)).toEqual([[-1, 1]])
})

test('periodic notifications also wait for the start revision', () => {
  const { hub, put } = setUp({ progressIntervalMs: 1_000 })
  const client = new TestClient(hub)
  client.create({ key: 'a', progress: true })
  client.create({ key: 'a', progress: true, from: 2 })
  client.take()
  hub.syncSome(0)
  hub.syncSome(1_000)
  expect(revisions(client)).toEqual([[0, 1]])
  put('b', '1')
  hub.syncSome(2_000)
  expect(revisions(client)).toEqual([
    [0, 2],
    [1, 2],
  ])
})

test('a compacted watch keeps its id and blocks progress until the client cancels it', () => {
  const { hub, store, put, settle } = setUp()
  for (const value of ['1', '2', '3']) put('a', value)
  store.compact(3)
  const client = new TestClient(hub)
  client.create({ key: 'a' })
  client.create({ key: 'a', from: 1, id: 7 })
  settle()
  expect(client.take().at(-1)).toMatchObject({ watchId: 7, canceled: true, compactRevision: 3 })
  client.askProgress()
  expect(client.take()).toEqual([])
  client.create({ key: 'a', id: 7 })
  expect(client.take()).toMatchObject([{ watchId: -1, canceled: true }])
  client.cancel(7)
  client.cancel(7)
  client.askProgress()
  expect(client.take()).toMatchObject([
    { watchId: 7, canceled: true, compactRevision: 0 },
    { watchId: -1, canceled: false },
  ])
  client.create({ key: 'a', id: 7 })
  expect(client.take()).toMatchObject([{ watchId: 7, created: true, canceled: false }])
})
