// Goal: no structure that outlives a request keeps a small view of a large buffer, and none copies a
// large value that has its own. Method: pass views to each, and measure the buffers that come back.
import { expect, test } from 'vitest'
import { ownedBytes } from '../../../src/base/bytes/owned-bytes.js'
import { SLAB_BYTES } from '../../../src/base/bytes/slab.js'
import { logIndex, revision, term } from '../../../src/base/ids.js'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import { RecentEvents } from '../../../src/member/watch/recent-events.js'
import { SharedEvent } from '../../../src/member/watch/shared-event.js'
import { QueuedOutput } from '../../../src/net/http2/framing/queued-output.js'
import { RangeCache } from '../../../src/proxy/grpc/kv/range-cache.js'
import { LeasedKey } from '../../../src/proxy/grpc/leasing/leased-keys.js'
import { ValueCache } from '../../../src/store/backend/value-cache.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import { Entry } from '../../../src/wire/raftpb.js'
import { ResponseHeader } from '../../../src/wire/rpc.js'

/** Views of 300 bytes, each of another slab. */
const views = (): Uint8Array[] =>
  Array.from({ length: 20 }, (_, at) => new Uint8Array(SLAB_BYTES).subarray(100, 400).fill(at))

const retainedBytes = (arrays: readonly (Uint8Array | undefined)[]): number =>
  [...new Set(arrays.map((bytes) => bytes?.buffer))].reduce(
    (sum, buffer) => sum + (buffer?.byteLength ?? 0),
    0,
  )

function append(storage: MemoryStorage, payloads: readonly Uint8Array[], first: number): void {
  for (const [at, data] of payloads.entries())
    storage.append([Entry.create({ index: logIndex(first + at), term: term(1), data })])
}

function payloadsOf(storage: MemoryStorage): Uint8Array[] {
  const end = logIndex(storage.lastIndex() + 1)
  const entries = storage.entries(storage.firstIndex(), end, Number.POSITIVE_INFINITY)
  return typeof entries === 'string' ? [] : entries.map(({ data }) => data)
}

function throughRaftLog(payloads: readonly Uint8Array[]): Uint8Array[] {
  const storage = new MemoryStorage()
  append(storage, payloads, 1)
  return payloadsOf(storage)
}

const HOLDERS: Record<string, (given: readonly Uint8Array[]) => (Uint8Array | undefined)[]> = {
  'the Raft log': throughRaftLog,
  'the value cache': (given) => {
    const cache = new ValueCache(1024 ** 2)
    for (const [at, value] of given.entries()) cache.set(at, 0, value)
    return given.map((_, at) => cache.get(at, 0))
  },
  'the recent watch events': (given) => {
    const recent = new RecentEvents(100)
    for (const [at, kv] of given.entries()) {
      const event = { type: 'PUT', key: 'k', sub: 0, isCreate: true, kv } as const
      recent.add(at + 1, [new SharedEvent({ ...event, modRevision: revision(at + 1) })])
    }
    return recent.since(1).map(({ event }) => event.kv)
  },
  'queued output': (given) => {
    const output = new QueuedOutput(new MemoryBudget())
    for (const part of given) output.hold(part)
    return given.map((part) => output.own(part))
  },
  "the proxy's range cache": (given) => {
    const cache = new RangeCache(() => 0)
    return given.map((response, at) => {
      cache.add(`${at}`, { key: 'k', end: '', revision: 1, response }, cache.stamp())
      const cached = cache.get(`${at}`, 1)
      return cached.kind === 'hit' ? cached.response : undefined
    })
  },
  "the proxy's leased keys": (given) =>
    given.map((value) => {
      const header = ResponseHeader.create({ revision: revision(1) })
      return new LeasedKey('k', 1, { header, kv: KeyValue.create({ value }) }).known.kv?.value
    }),
}

test.each(Object.entries(HOLDERS))('%s retains no slab of other data', (_, keep) => {
  const given = views()
  const kept = keep(given)
  expect(kept).toEqual(given)
  expect(retainedBytes(kept)).toBeLessThanOrEqual(2 * SLAB_BYTES)
})

test('an encoded message has a buffer of its own', () => {
  const encoded = KeyValue.encode({ value: new Uint8Array(300) })
  expect(encoded.buffer.byteLength).toBe(encoded.length)
})

test('a value that fills its buffer is not copied', () => {
  const padded = new Uint8Array(100_300).subarray(16, 100_016)
  expect(ownedBytes(padded)).toBe(padded)
  expect(throughRaftLog([padded, ...views()])[0]).toBe(padded)
})

test('the Raft log copies no entries that fill a buffer together, unless most are replaced', () => {
  const frame = new Uint8Array(1_000_000)
  const batch = Array.from({ length: 10 }, (_, at) => frame.subarray(at * 1e5, at * 1e5 + 99_000))
  const kept = throughRaftLog([...batch, ...views()])
  expect(batch.every((data, at) => kept[at] === data)).toBe(true)
  const storage = new MemoryStorage()
  append(storage, batch, 1)
  append(storage, [new Uint8Array(100)], 2)
  expect(retainedBytes(payloadsOf(storage))).toBe(99_100)
})

test('streams share the copy of a queued event, which is counted once', () => {
  const budget = new MemoryBudget()
  const output = new QueuedOutput(budget)
  const [event = new Uint8Array(0)] = views()
  output.hold(event)
  output.hold(event)
  const reservedBytes = budget.bytesOf('output')
  const [one, other] = [output.own(event), output.own(event)]
  expect([one === other, budget.bytesOf('output')]).toEqual([true, reservedBytes])
  output.release(one)
  output.release(other)
  expect(budget.bytesOf('output')).toBe(0)
})
