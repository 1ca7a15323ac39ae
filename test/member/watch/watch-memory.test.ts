// Goal: watches reserve memory until they end, and catching up waits for unread output. Method: a hub with a small budget.
import { expect, test, vi } from 'vitest'
import { bytesOf } from '../../../src/base/bytes/buffer-pool.js'
import { MemoryBudget, memoryRejection } from '../../../src/base/scheduling/memory-budget.js'
import type { EventsWanted } from '../../../src/core/mvcc/events-since.js'
import { WatchResponse } from '../../../src/wire/rpc.js'
import { setUp } from './setup.js'
import { TestClient } from './test-client.js'

test('a watch beyond the budget is rejected, and a cancelled one frees its share', () => {
  const budget = new MemoryBudget(2000)
  const client = new TestClient(setUp({ budget }).hub)
  for (const key of ['a', 'b', 'c']) client.create({ key })
  const reasons = () => client.take().map(({ cancelReason }) => cancelReason)
  expect(reasons()).toEqual(['', '', memoryRejection('watches')])
  client.cancel(0)
  client.create({ key: 'c' })
  expect(reasons()).toEqual(['', ''])
  client.stream.close()
  expect(budget.bytesOf('watches')).toBe(0)
})

test('catching up pauses while unread output has exhausted the budget, and loses nothing', () => {
  const budget = new MemoryBudget(100_000)
  const { hub, put, settle } = setUp({ budget })
  const from = put('a', '1')
  const client = new TestClient(hub)
  client.create({ key: 'a', from })
  budget.reserve('output', 90_000)
  put('a', '2')
  expect(hub.syncSome(0)).toBe(false)
  expect(client.take().flatMap(({ events }) => events)).toEqual([])
  expect(hub.nextPassInMs(0)).toBeLessThan(100)
  budget.release('output', 90_000)
  settle()
  expect(client.take().flatMap(({ events }) => events)).toHaveLength(2)
})

const keyOf = (at: number): string => `k${String(at).padStart(4, '0')}`
const changes = (count: number, value: string | undefined) =>
  Array.from({ length: count }, (_, at) => ({ key: keyOf(at), value }))

test.each([
  ['a watch from history', false],
  ['a stalled watch', true],
])('the catch-up of %s counts the objects of small events', (_what, isStalled) => {
  const budget = new MemoryBudget(16e6)
  const { hub, commit, settle, store } = setUp({ budget })
  const client = new TestClient(hub, { limit: 1 })
  const watch = () => client.create({ key: 'k', end: 'l', from: 2 })
  if (isStalled) watch()
  client.isSlow = isStalled
  for (let at = 0; at < 12; at++) commit(...changes(1000, 'v'))
  if (!isStalled) watch()
  const reads = vi.spyOn(store, 'eventsSince')
  budget.onGarbage = vi.fn()
  client.isSlow = false
  client.read()
  settle()
  // All events together have 250 kB, which is a quarter of a response and of the recent events.
  const counts = client.take().map(({ events }) => events.length)
  expect([Math.max(...counts), counts.reduce((sum, count) => sum + count)]).toEqual([5000, 12_000])
  expect(reads).toHaveBeenCalled()
  expect(budget.onGarbage).toHaveBeenCalled()
})

test('near the memory limit, reads, responses and live revisions have fewer events', () => {
  const sizes = [false, true].map((isShortOfMemory) => {
    const budget = new MemoryBudget(20 * 2 ** 20)
    budget.setShortOfMemory(isShortOfMemory)
    const { hub, commit, settle, store } = setUp({ budget })
    const reads = vi.spyOn(store, 'eventsSince')
    const client = new TestClient(hub)
    client.create({ key: 'k', end: 'l' })
    commit(...changes(3000, 'v'))
    const liveCount = client.take().flatMap(({ events }) => events).length
    for (let at = 0; at < 8; at++) commit(...changes(500, 'v'))
    const late = new TestClient(hub)
    late.create({ key: 'k', end: 'l', from: 2 })
    settle()
    const wanted: EventsWanted | undefined = reads.mock.calls[0]?.[0]
    return [liveCount, wanted?.eventsMax, late.take()[1]?.events.length]
  })
  expect(sizes).toEqual([
    [3000, 2560, 6000],
    [0, 640, 5000],
  ])
})

test('watchers of different ranges share a few parts of a large revision', () => {
  const { hub, commit, settle } = setUp()
  const sent: (readonly Uint8Array[])[] = []
  for (let at = 0; at < 150; at++) {
    const client = new TestClient(hub)
    client.create({ key: keyOf(at), end: keyOf(4000 - at) })
    client.sendEncoded = (parts) => sent.push(parts.map(bytesOf)) > 0
  }
  commit(...changes(4000, 'v'.repeat(1000)))
  settle()
  expect(sent).toHaveLength(150)
  expect(Math.max(...sent.map(({ length }) => length))).toBeLessThan(25)
  // Each has its own first and last part.
  expect(new Set(sent.flat()).size).toBeLessThan(2 * 150 + 25)
  expect(WatchResponse.decode(Buffer.concat(sent[100] ?? [])).events).toHaveLength(3800)
})

test('the watchers of a slow stream share one read of a large revision', () => {
  const { hub, commit, settle, store } = setUp()
  const from = commit(...changes(3, 'v'.repeat(100_000)))
  const reads = vi.spyOn(store, 'eventsSince')
  const client = new TestClient(hub, { limit: 1000 })
  for (let at = 0; at < 5; at++) client.create({ key: 'k', end: 'l', from })
  client.take()
  client.isSlow = true
  for (let at = 0; at < 5; at++) {
    settle()
    client.read()
    expect(client.take().map(({ watchId, events }) => [watchId, events.length])).toEqual([[at, 3]])
  }
  expect(reads).toHaveBeenCalledOnce()
})

test.each([
  ['large values', 6, 1e6],
  ['many small events', 20_000, 1],
])('near the memory limit, a revision of %s cancels its watcher', (_what, count, valueBytes) => {
  const budget = new MemoryBudget(1e6)
  const { hub, commit, settle } = setUp({ budget })
  const counts = [true, false].map((isShortOfMemory) => {
    commit(...changes(count, 'v'.repeat(valueBytes)))
    const client = new TestClient(hub)
    client.create({ key: 'k', end: 'l', prevKv: true })
    client.take()
    budget.setShortOfMemory(isShortOfMemory)
    commit(...changes(count, undefined))
    settle()
    return client.take().map(({ events }) => events.length)
  })
  expect(counts).toEqual([[0], [count]])
})

test('a watch of small and large events that fit survives an oversized one', () => {
  const { hub, commit, settle } = setUp({ budget: new MemoryBudget(1e6) })
  const large = (prefix: string, count: number, value?: string) =>
    changes(count, value).map(({ key }) => ({ key: prefix + key, value }))
  commit(
    ...changes(9000, 'v'),
    ...large('l', 6, 'v'.repeat(1e6)),
    ...large('m', 12, 'v'.repeat(1e6)),
  )
  const clients = ['m', 'n'].map((end) => {
    const client = new TestClient(hub, { isZeroCopy: true })
    client.create({ key: 'k', end, prevKv: true })
    client.take()
    return client
  })
  commit(...changes(9000, undefined), ...large('l', 6), ...large('m', 12))
  settle()
  expect(clients.map((client) => client.take()[0]?.events.length)).toEqual([9006, 0])
})

test('a revision that does not fit cancels only the watchers that need too much of it', () => {
  const warn = vi.fn()
  const { hub, commit, settle } = setUp({ budget: new MemoryBudget(1e6), log: { warn } as never })
  commit(...changes(12, 'v'.repeat(1e6)))
  const narrow = [0, 3, 6, 9].map((at) => ({ key: keyOf(at), end: keyOf(at + 3), prevKv: true }))
  const clients = [{ prevKv: true }, { prevKv: true }, {}, ...narrow].map((options, at) => {
    const client = new TestClient(hub, { isZeroCopy: at === 1 })
    client.create({ key: 'k', end: 'l', ...options })
    client.take()
    return client
  })
  const revision = commit(...changes(12, undefined))
  settle()
  const seen = clients.flatMap((client) => client.take())
  expect(seen.map(({ events }) => events.length)).toEqual([0, 12, 12, 3, 3, 3, 3])
  const reason = seen[0]?.cancelReason
  expect(reason).toContain('do not fit into the memory budget')
  expect(seen[0]?.compactRevision).toBe(revision + 1)
  expect(warn.mock.calls).toEqual([[expect.any(String), { revision, reason }]])
})

test('a revision whose objects may not fit is left to the catch-up, which reads it in parts', () => {
  const { hub, commit, settle } = setUp({ budget: new MemoryBudget(1e6) })
  const client = new TestClient(hub)
  client.create({ key: 'k', end: 'l' })
  client.take()
  commit(...changes(500, 'v'))
  expect(client.take()).toEqual([])
  settle()
  expect(client.take().map(({ events }) => events.length)).toEqual([500])
})
