// Goal: on a slow disk, watchers get complete revisions with prev_kv without blocking reads.
// Method: a model store whose read budget is spent after two reads.
import { expect, test } from 'vitest'
import { setUp } from './setup.js'
import { TestClient } from './test-client.js'

const KEYS = [...'abcdefg']

test.each([false, true])('a large deletion is read asynchronously (a read fails: %s)', (fails) => {
  const { hub, store, commit } = setUp()
  commit(...KEYS.map((key) => ({ key, value: key })))
  const [withPrevious, plain] = [true, false].map((prevKv) => {
    const client = new TestClient(hub)
    client.create({ key: 'a', end: 'z', prevKv })
    client.take()
    return client
  })
  store.blockingReadsLeft = 2
  commit(...KEYS.map((key) => ({ key, value: undefined })))
  expect([withPrevious?.take().length, plain?.take().length]).toEqual([0, 1])
  for (let round = 0; round < 20; round++) {
    hub.syncSome(0)
    store.isClosed = fails && round === 2
    if (round === 1) for (const value of ['1', '2']) commit({ key: 'a', value })
    store.completeReads()
  }
  const values = withPrevious
    ?.take()
    .flatMap(({ events }) =>
      events.map(({ prevKv }) => Buffer.from(prevKv?.value ?? []).toString()),
    )
  expect(values).toEqual([...KEYS, '', '1'])
  expect([store.blockingReadsLeft, hub.slowWatcherCount]).toEqual([0, 0])
})
