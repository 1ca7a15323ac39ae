// Goal: events are encoded once for all equivalent watchers, fragmented as in etcd, and counted.
// Method: inspect the response parts that clients of a hub get from a model store.
import { expect, test, vi } from 'vitest'
import { bytesOf } from '../../../src/base/bytes/buffer-pool.js'
import { revision, term } from '../../../src/base/ids.js'
import { EventList } from '../../../src/member/watch/event-list.js'
import { type EventField, SharedEvent } from '../../../src/member/watch/shared-event.js'
import { WatchResponse } from '../../../src/wire/rpc.js'
import { setUp } from './setup.js'
import { type CreateOptions, TestClient } from './test-client.js'

type Hub = ReturnType<typeof setUp>['hub']

function watching(hub: Hub, options: Partial<CreateOptions> = {}): TestClient {
  const client = new TestClient(hub)
  client.create({ key: 'a', end: 'z', ...options })
  client.take()
  return client
}

function listOf(fields: readonly EventField[]): EventList {
  const list = new EventList()
  for (const field of fields) list.add(field)
  return list
}

const changes = (keys: string) => [...keys].map((key) => ({ key, value: 'v'.repeat(20) }))

test('fields are joined into one part unless there is only one, or they are large', () => {
  const [one, two] = [Uint8Array.of(1), Uint8Array.of(2, 3)]
  expect(listOf([one, two])).toMatchObject({
    count: 2,
    parts: [Uint8Array.of(1, 2, 3)],
    bytes: 3,
  })
  expect(listOf([two]).parts[0]).toBe(two)
  const partCount = (count: number, bytes: number) =>
    listOf(new Array<Uint8Array>(count).fill(new Uint8Array(bytes))).parts.length
  expect([partCount(256, 4096), partCount(257, 4096), partCount(2, 4097)]).toEqual([1, 257, 2])
})

test('a large event is sent without a copy, and its prev_kv is read once', () => {
  const { hub, put, store } = setUp()
  const values = ['1', '2'].map((digit) => digit.repeat(20_000)) as [string, string]
  put('a', values[0])
  const settings = [{ id: 0 }, { id: 1, prevKv: true }, { id: 64, prevKv: true }]
  const clients = settings.map((options) => watching(hub, options))
  const reads = vi.spyOn(store, 'prevKv')
  put('a', values[1])
  const seen = clients.map((client) => {
    const event = client.take()[0]?.events[0]
    return [event?.kv, event?.prevKv].map((kv) => kv && Buffer.from(kv.value).toString())
  })
  expect(seen).toEqual([[values[1], undefined], values.toReversed(), values.toReversed()])
  expect(reads).toHaveBeenCalledOnce()
  const keyValues = new Set(clients.map(({ parts }) => parts.at(-1)?.[2]))
  expect([...keyValues]).toEqual([reads.mock.calls[0]?.[0].kv])
})

test.each([
  [0, true],
  [63, true],
  [64, false],
  [-5, false],
])('watches with the id %i get their own form of an event; whole responses are shared: %s', (id, isShared) => {
  const { hub, put, store } = setUp()
  put('a', '1')
  const clients = [false, false, true, true].map((prevKv) => watching(hub, { id, prevKv }))
  const reads = vi.spyOn(store, 'prevKv')
  put('a', '2')
  const seen = clients.map((client) =>
    client.take().map(({ watchId, events }) => [watchId, events[0]?.prevKv?.modRevision]),
  )
  expect(seen).toEqual([[[id, undefined]], [[id, undefined]], [[id, 2]], [[id, 2]]])
  const [first, second, third, fourth] = clients.map(({ parts }) => parts.at(-1))
  expect([first === second, third === fourth]).toEqual([isShared, isShared])
  expect([first?.[1] === second?.[1], third?.[1] === fourth?.[1]]).toEqual([true, true])
  // One read serves all watchers, and a new key has no previous value.
  put('b', '1')
  expect(reads).toHaveBeenCalledOnce()
})

test('watchers of a whole transaction share its bytes, and others get their part', () => {
  const { hub, commit } = setUp()
  commit(...changes('ab'))
  const clients = [{ end: '' }, {}, {}, { prevKv: true }, { key: 'b' }].map((options) =>
    watching(hub, options),
  )
  commit(...changes('ab'))
  const seen = clients.map((client) =>
    client.take()[0]?.events.map(({ prevKv }) => prevKv !== undefined),
  )
  expect(seen).toEqual([[false], [false, false], [false, false], [true, true], [false]])
  expect(clients[1]?.parts.at(-1)?.[1]).toBe(clients[2]?.parts.at(-1)?.[1])
})

test('a response is fragmented from exactly the size limit on, into smaller fragments', () => {
  const responses = (fragmentBytes: number, keys: string) => {
    const { hub, commit } = setUp({ fragmentBytes })
    const client = watching(hub, { fragment: true, id: 5 })
    commit(...changes(keys))
    return client.take()
  }
  const cut = (bytes: number, keys: string) =>
    responses(bytes, keys).map(({ events }) => events.length)
  const two = WatchResponse.encode(responses(9999, 'ab')[0] ?? {}).length
  expect([cut(two + 1, 'ab'), cut(two, 'ab')]).toEqual([[2], [1, 1]])
  // The fragment flag takes two bytes.
  expect([cut(two + 3, 'abcde'), cut(two + 2, 'abc')]).toEqual([
    [2, 2, 1],
    [1, 1, 1],
  ])
})

test('a header follows the term, also at the same revision', () => {
  let now = term(3)
  const client = watching(setUp({ term: () => now }).hub)
  client.askProgress()
  now = term(4)
  client.askProgress()
  expect(client.take().map(({ header }) => [header?.revision, header?.raftTerm])).toEqual([
    [1, 3],
    [1, 4],
  ])
})

test('the observer gets the number of responses and events, and the time taken', () => {
  const observed: string[] = []
  const note =
    (what: string) =>
    (...given: number[]) =>
      void observed.push(`${what} ${given}`)
  let nowMs = 100
  const observer = {
    watchersServed: note('served'),
    watchAnswered: note('answered'),
    progressNotified: note('progress'),
  }
  const { hub, put, commit, settle } = setUp({
    times: { clock: { monotonicMs: () => ++nowMs }, observer },
  })
  watching(hub)
  watching(hub, { end: '', progress: true })
  expect(observed.splice(0)).toEqual(['answered 1', 'answered 1'])
  put('a', '1')
  commit(...changes('abc'))
  put('z', 'watched by no one')
  settle()
  settle()
  expect(observed).toEqual(['served 2,2,1', 'served 2,4,1', 'progress 1'])
})

test('events that wait for a client are counted until it has read them', () => {
  const { hub, put, commit } = setUp({ fragmentBytes: 1 })
  const client = watching(hub, { fragment: true })
  client.isSlow = true
  for (let round = 0; round < 2; round++) {
    put('a', '1')
    commit(...changes('abc'))
    expect(hub.pendingEventCount).toBe(4)
    client.read()
    expect(hub.pendingEventCount).toBe(0)
  }
})

test('a large event refers to its key-values, unless they are small parts of a buffer', () => {
  const [kv, previous] = [new Uint8Array(20_000), new Uint8Array(100_000).subarray(0, 20_000)]
  const event = {
    type: 'PUT',
    key: 'k',
    modRevision: revision(3),
    sub: 0,
    isCreate: false,
  } as const
  const field = new SharedEvent({ ...event, kv }).withPrevious(() => previous)
  const { parts, bytes } = listOf([field, field])
  expect(parts.filter((part) => part === kv)).toHaveLength(2)
  expect(parts.some((part) => bytesOf(part).buffer === previous.buffer)).toBe(false)
  expect(Buffer.concat(parts.map(bytesOf))).toHaveLength(bytes)
})
