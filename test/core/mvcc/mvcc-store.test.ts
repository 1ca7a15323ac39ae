// Goal: the MVCC store matches a list of all revisions, across compactions, flushes and restarts.
// Method: run random histories on a few keys against both, and compare every readable revision.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { leaseId } from '../../../src/base/ids.js'
import type { EventsOutcome } from '../../../src/core/mvcc/events-since.js'
import type { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import type { RangeChunk, RangeCursor } from '../../../src/core/mvcc/range/range-cursor.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import {
  applied,
  bytes,
  closed,
  compacted,
  type Fixture,
  flushed,
  hashKvOf,
  NO_LEASE,
  openFixture,
  put,
  remove,
  text,
} from '../../store/backend/store-fixture.js'

interface TwinKey {
  readonly key: string
  readonly value: string
  readonly create: number
  readonly mod: number
  readonly version: number
}

/** The reference model: every state that the store has had. */
class Twin {
  readonly states: TwinKey[][] = [[], []]
  readonly events: string[][] = [[], []]
  compacted = -1

  get revision(): number {
    return this.states.length - 1
  }

  change(changes: readonly (readonly [key: string, value: string | undefined])[]): void {
    const main = this.revision + 1
    const state = new Map((this.states[this.revision] ?? []).map((one) => [one.key, one]))
    const events: string[] = []
    for (const [key, value] of changes) {
      const old = state.get(key)
      if (value === undefined) {
        if (old === undefined) continue
        state.delete(key)
        events.push(`DELETE ${key} was ${old.value}`)
        continue
      }
      const create = old?.create ?? main
      state.set(key, { key, value, create, mod: main, version: (old?.version ?? 0) + 1 })
      events.push(`PUT ${key}=${value} was ${old?.value}`)
    }
    if (events.length === 0) return
    this.states.push([...state.values()].sort((a, b) => (a.key < b.key ? -1 : 1)))
    this.events.push(events)
  }

  range(key: string, end: string, at: number): TwinKey[] {
    return (this.states[at] ?? []).filter((one) => {
      if (end === '') return one.key === key
      return one.key >= key && (end === '\0' || one.key < end)
    })
  }
}

const decoded = (encoded: Uint8Array): TwinKey => {
  const { key, value, createRevision, modRevision, version } = KeyValue.decode(encoded)
  return {
    key: text(key),
    value: text(value),
    create: createRevision,
    mod: modRevision,
    version,
  }
}

const eventsFrom = (store: MvccStore, from: number, revisionsMax: number): Promise<EventsOutcome> =>
  new Promise((resolve) => {
    store.eventsSince({ from, to: store.currentRevision, revisionsMax }, resolve)
  })

const nextSlice = (cursor: RangeCursor, kvsMax: number): Promise<RangeChunk> =>
  new Promise((resolve, reject) => {
    cursor.next(kvsMax, (slice) => ('code' in slice ? reject(slice) : resolve(slice)))
  })

async function sliced(store: MvccStore, key: string, end: string, at: number): Promise<TwinKey[]> {
  const cursor = store.openRange({ key, end, revision: at })
  if (cursor instanceof Object && 'kind' in cursor) throw new Error(cursor.code)
  const found: TwinKey[] = []
  for (;;) {
    const slice = await nextSlice(cursor, 2)
    found.push(...slice.kvs.map(decoded))
    if (slice.isEnd) break
  }
  expect(cursor.count).toBe(found.length)
  cursor.close()
  return found
}

async function compare(fixture: Fixture, twin: Twin): Promise<void> {
  const { store } = fixture
  expect(store.currentRevision).toBe(twin.revision)
  expect(store.liveKeyCount).toBe(twin.states[twin.revision]?.length)
  for (let at = 1; at <= twin.revision + 1; at++) {
    const outcome = store.range({ key: '\0', end: '\0', revision: at })
    if (at > twin.revision || at < twin.compacted) {
      expect(outcome).toMatchObject({
        kind: 'failed',
        code: at < twin.compacted ? 'COMPACTED' : 'FUTURE_REVISION',
      })
      continue
    }
    const all = twin.range('\0', '\0', at)
    expect(outcome.kind === 'range' && outcome.kvs.map(decoded)).toEqual(all)
    for (const [key, end] of [
      ['b', ''],
      ['b', 'd'],
      ['c', '\0'],
      ['d', 'a'],
    ] as const) {
      const expected = twin.range(key, end, at)
      const part = store.range({ key, end, revision: at, limit: 2 })
      expect(part.kind === 'range' && part.kvs.map(decoded)).toEqual(expected.slice(0, 2))
      expect(part.kind === 'range' && part.count).toBe(expected.length)
    }
  }
  const middle = Math.max(1, twin.compacted, twin.revision - 3)
  expect(await sliced(store, '\0', '\0', middle)).toEqual(twin.range('\0', '\0', middle))
  await compareEvents(store, twin)
}

async function compareEvents(store: MvccStore, twin: Twin): Promise<void> {
  const from = Math.max(2, twin.compacted + 1)
  const seen: string[][] = []
  let next = from
  while (next <= twin.revision) {
    const outcome = await eventsFrom(store, next, 3)
    if (outcome.kind !== 'events') throw new Error(outcome.kind)
    for (const event of outcome.events) {
      const prev = store.prevKv(event)
      const was = prev === undefined ? undefined : decoded(prev).value
      const kv = decoded(event.kv)
      const shown = event.type === 'PUT' ? `PUT ${kv.key}=${kv.value}` : `DELETE ${kv.key}`
      const place = event.modRevision - from
      seen[place] ??= []
      seen[place]?.push(`${shown} was ${was}`)
      expect(event.sub).toBe((seen[place]?.length ?? 0) - 1)
    }
    next = outcome.nextRevision
  }
  expect(seen).toEqual(twin.events.slice(from))
  if (twin.compacted > 2) {
    const refused = await eventsFrom(store, twin.compacted - 1, 3)
    expect(refused).toEqual({ kind: 'compacted', compactRevision: twin.compacted })
  }
}

const keys = fc.constantFrom('a', 'b', 'bb', 'c', 'd')
const steps = fc.oneof(
  { weight: 6, arbitrary: fc.record({ kind: fc.constant('put' as const), key: keys }) },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('delete' as const),
      key: keys,
      end: fc.oneof(fc.constant(''), fc.constant('\0'), keys),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('transaction' as const),
      puts: fc.uniqueArray(keys, { maxLength: 3 }),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('compact' as const), back: fc.nat(4) }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'flush' as const }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'restart' as const }) },
)

test('matches a reference model for any history', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(steps, { maxLength: 40 }), async (history) => {
      const twin = new Twin()
      let fixture = await openFixture({ cacheBytesMax: 4000 })
      const { engines } = fixture
      let at = 0
      for (const step of history) {
        const value = `v${at++}`
        applied(fixture.backend, at)
        if (step.kind === 'put') {
          put(fixture.store, step.key, value)
          twin.change([[step.key, value]])
        } else if (step.kind === 'delete') {
          const gone = twin.range(step.key, step.end, twin.revision)
          remove(fixture.store, step.key, step.end)
          twin.change(gone.map(({ key }) => [key, undefined]))
        } else if (step.kind === 'transaction') {
          const transaction = fixture.store.begin()
          for (const key of step.puts) transaction.put(bytes(key), bytes(value), NO_LEASE)
          const result = transaction.end()
          twin.change(step.puts.map((key) => [key, value]))
          expect(result.revision).toBe(twin.revision)
        } else if (step.kind === 'compact') {
          const wanted = twin.revision - step.back
          const isOld = wanted <= twin.compacted
          const outcome = fixture.store.compact(wanted)
          expect(outcome).toBe(isOld ? 'COMPACTED' : undefined)
          if (!isOld) twin.compacted = wanted
          if (step.back % 2 === 0) await compacted(fixture.store)
        } else if (step.kind === 'flush') await flushed(fixture.backend)
        else {
          await closed(fixture.backend)
          fixture = await openFixture({ engines, cacheBytesMax: 4000 })
          expect(fixture.backend.consistentIndex).toBe(at)
        }
      }
      await compare(fixture, twin)
      const before = await hashKvOf(fixture.store, 0)
      await compacted(fixture.store)
      await compare(fixture, twin)
      await closed(fixture.backend)
      fixture = await openFixture({ engines })
      await compare(fixture, twin)
      // Without a live key, the hash depends on the compaction's progress, as in etcd.
      if (fixture.store.liveKeyCount > 0) expect(await hashKvOf(fixture.store, 0)).toEqual(before)
      await closed(fixture.backend)
    }),
    { numRuns: 60 },
  )
})

describe('leases', () => {
  test('a put attaches the key to its lease, and a put without a lease or a deletion detaches it', async () => {
    const { store, attachments } = await openFixture()
    const lease = leaseId(7n)
    put(store, 'a', '1', lease)
    put(store, 'b', '1', lease)
    expect([...attachments.leases]).toEqual([
      ['a', 7n],
      ['b', 7n],
    ])
    put(store, 'a', '2')
    remove(store, 'b')
    expect([...attachments.leases]).toEqual([])
  })

  test('a restart attaches live keys to the lease of their newest revision', async () => {
    const { engines, backend, store } = await openFixture()
    put(store, 'a', '1', leaseId(7n))
    put(store, 'b', '1', leaseId(7n))
    put(store, 'c', '1', leaseId(7n))
    put(store, 'b', '2', leaseId(8n))
    put(store, 'c', '2')
    remove(store, 'a')
    await closed(backend)
    const { attachments } = await openFixture({ engines })
    expect([...attachments.leases]).toEqual([['b', 8n]])
  })
})

describe('compaction', () => {
  test('waits for an open range read at an older revision', async () => {
    const { store } = await openFixture({ hashesCompactions: false })
    for (const value of ['1', '2']) for (const key of ['a', 'b', 'c']) put(store, key, value)
    const cursor = store.openRange({ key: 'a', end: '\0', revision: 4 })
    if ('kind' in cursor) throw new Error(cursor.code)
    expect(store.compact(7)).toBeUndefined()
    expect(store.compactSome(100)).toBe('waiting')
    const slice = await nextSlice(cursor, 10)
    expect(slice.kvs.map((kv) => decoded(kv).value)).toEqual(['1', '1', '1'])
    cursor.close()
    // A read at the compacted revision is unaffected.
    const atIt = store.openRange({ key: 'a', end: '\0' })
    expect([store.openReadCount, store.compactSome(100)]).toEqual([1, 'done'])
    if (!('kind' in atIt)) expect([atIt.count, atIt.close()]).toEqual([3, undefined])
    expect(store.revisionCount).toBe(3)
    expect(store.finishedCompactRevision).toBe(7)
  })

  test('visits a limited number of rows per batch, including those that it keeps', async () => {
    const { store } = await openFixture({ hashesCompactions: false })
    for (const key of ['a', 'b', 'c', 'd']) put(store, key, '1')
    put(store, 'a', '2')
    expect(store.compact(5)).toBeUndefined()
    // The row at revision 6 is newer. As in etcd, a full batch is never the last.
    const goes = [store.compactSome(2), store.compactSome(2), store.compactSome(2)]
    expect(goes).toEqual(['more', 'more', 'done'])
  })

  test('is not repeated after a restart once it has finished', async () => {
    const { engines, backend, store } = await openFixture()
    for (const key of ['a', 'b']) put(store, key, '1')
    expect(store.compact(3)).toBeUndefined()
    await compacted(store)
    await closed(backend)
    const again = await openFixture({ engines })
    expect([again.store.compactedRevision, again.store.isCompacting]).toEqual([3, false])
  })

  test('resumes after a restart that interrupted it', async () => {
    const { engines, backend, store } = await openFixture()
    for (const value of ['1', '2', '3']) put(store, 'a', value)
    expect(store.compact(4)).toBeUndefined()
    await closed(backend)
    const again = await openFixture({ engines })
    expect(again.store.compactedRevision).toBe(4)
    expect(again.store.isCompacting).toBe(true)
    await compacted(again.store)
    expect(again.store.finishedCompactRevision).toBe(4)
    expect(again.store.revisionCount).toBe(1)
  })

  test('records no hash if a restart interrupted it', async () => {
    const { engines, backend, store } = await openFixture()
    for (const key of ['a', 'b']) for (const value of ['1', '2']) put(store, key, value)
    expect(store.compact(5)).toBeUndefined()
    while (store.compactSome(1) === 'waiting') await new Promise((resolve) => setImmediate(resolve))
    expect(store.revisionCount).toBe(3)
    await closed(backend)
    const again = await openFixture({ engines })
    await compacted(again.store)
    const { compactRevision } = await hashKvOf(again.store, 5)
    expect(compactRevision).toBe(5)
  })

  test.each([
    [true, 1],
    [false, 0],
  ])('keeps a tombstone exactly at its revision only if asked to (%s)', async (keeps, left) => {
    const { store } = await openFixture({ keepsTombstoneAtRevision: keeps })
    put(store, 'a', '1')
    remove(store, 'a')
    expect(store.compact(3)).toBeUndefined()
    await compacted(store)
    expect(store.revisionCount).toBe(left)
  })

  test('removes rows from HashKV at once, even without live keys and before a flush', async () => {
    const first = await openFixture()
    const { engines } = first
    put(first.store, 'a', '1')
    await closed(first.backend)
    const { backend, store } = await openFixture({ engines })
    put(store, 'a', '2')
    expect(store.compact(3)).toBeUndefined()
    await compacted(store)
    remove(store, 'a')
    const before = await hashKvOf(store, 0)
    await closed(backend)
    const again = await openFixture({ engines })
    expect(await hashKvOf(again.store, 0)).toEqual(before)
  })

  test('keeps the pre-compaction hash for HashKV at its revision', async () => {
    const { store } = await openFixture()
    for (const value of ['1', '2', '3']) put(store, 'a', value)
    const before = await hashKvOf(store, 4)
    expect(store.compact(4)).toBeUndefined()
    await compacted(store)
    expect(await hashKvOf(store, 4)).toEqual(before)
    expect((await hashKvOf(store, 0)).compactRevision).toBe(4)
    await expect(hashKvOf(store, 3)).rejects.toThrow('COMPACTED')
    await expect(hashKvOf(store, 5)).rejects.toThrow('FUTURE_REVISION')
  })

  test('hashes a burst of requests one at a time', async () => {
    const { store, backend } = await openFixture()
    const count = 30
    for (let value = 0; value < count; value++) put(store, 'a', String(value))
    await flushed(backend)
    for (let at = 2; at <= count; at++) expect(store.compact(at)).toBeUndefined()
    expect(store.openReadCount).toBe(1)
    const newest = await hashKvOf(store, 0)
    await compacted(store)
    expect(store.openReadCount).toBe(0)
    expect(store.finishedCompactRevision).toBe(count)
    expect(await hashKvOf(store, 0)).toEqual(newest)
  })
})

test('finds any of many revisions of one key, and drops the compacted ones', async () => {
  const { store } = await openFixture({ hashesCompactions: false })
  const count = 3000
  for (let at = 0; at < count; at++) put(store, 'hot', `v${at}`)
  for (let at = 2; at < count + 2; at += 7) {
    const outcome = store.range({ key: 'hot', end: '', revision: at })
    expect(outcome.kind === 'range' && outcome.kvs.map((kv) => decoded(kv).mod)).toEqual([at])
  }
  expect(store.compact(1500)).toBeUndefined()
  await compacted(store)
  expect(store.revisionCount).toBe(count + 1 - 1500 + 1)
  for (let at = 1500; at < count + 2; at += 7) {
    const outcome = store.range({ key: 'hot', end: '', revision: at })
    expect(outcome.kind === 'range' && outcome.kvs.map((kv) => decoded(kv).mod)).toEqual([at])
  }
})

test('keys-only ranges are read in chunks, at current and past revisions', async () => {
  const { store } = await openFixture({ hashesCompactions: false })
  for (const value of ['1', '2']) for (const key of ['a', 'b', 'c']) put(store, key, value)
  remove(store, 'b')
  const read = async (revision: number, limit: number): Promise<unknown> => {
    const query = { key: 'a', end: '\0', isKeysOnly: true, revision, limit }
    const cursor = store.openRange(query)
    if ('kind' in cursor) return cursor.code
    const found: unknown[] = []
    for (let round = 0; round < 2; round++) {
      for (let isEnd = false; !isEnd; ) {
        const slice = await nextSlice(cursor, 1)
        found.push(...slice.kvs.map(decoded).map(({ key, value, mod }) => `${key}${value}${mod}`))
        isEnd = slice.isEnd
      }
      found.push(cursor.count)
      cursor.rewind()
    }
    cursor.close()
    return found
  }
  expect(await read(0, 0)).toEqual(['a5', 'c7', 2, 'a5', 'c7', 2])
  expect(await read(6, 0)).toEqual(['a5', 'b6', 'c4', 3, 'a5', 'b6', 'c4', 3])
  expect(await read(6, 1)).toEqual(['a5', 3, 'a5', 3])
  expect(await read(0, 1)).toEqual(['a5', 2, 'a5', 2])
})

test('a range that exceeds its byte or key allowance returns no result', async () => {
  const { store } = await openFixture()
  for (const key of ['a', 'b', 'c']) put(store, key, 'x'.repeat(100))
  const read = (bytes: number, keys: number, more = {}): number | undefined => {
    const range = store.rangeWithin({ key: 'a', end: '\0', ...more }, { bytes, keys })
    return range?.kind === 'range' ? range.kvs.length : undefined
  }
  const all = store.range({ key: 'a', end: '\0' })
  const total = all.kind === 'range' ? all.kvs.reduce((sum, { length }) => sum + length, 0) : 0
  expect([read(total, 3), read(total - 1, 3), read(total, 2)]).toEqual([3, undefined, undefined])
  expect(read(total - 1, 3, { isKeysOnly: true })).toBe(3)
  // At a past revision, the count visits the keys that were created since, or else every key.
  const limited = [4, 3, 2].map((revision) => read(total, 2, { limit: 1, revision }))
  expect(limited).toEqual([1, 1, undefined])
  expect(store.range({ key: 'a', end: '\0' })).toEqual(all)
})

test('an event batch ends at its revision or byte limit, never within a revision', async () => {
  const { store } = await openFixture()
  for (const value of ['1', '2', '3', '4']) {
    const transaction = store.begin()
    for (const key of ['a', 'b']) transaction.put(bytes(key), bytes(value), NO_LEASE)
    transaction.end()
  }
  const read = (wanted: { revisionsMax: number; bytesMax?: number }): Promise<unknown> =>
    new Promise((resolve) => {
      store.eventsSince({ from: 2, to: 5, ...wanted }, (outcome) =>
        resolve(outcome.kind === 'events' && [outcome.events.length, outcome.nextRevision]),
      )
    })
  expect(await read({ revisionsMax: 3 })).toEqual([6, 5])
  expect(await read({ revisionsMax: 4 })).toEqual([8, 6])
  expect(await read({ revisionsMax: 4, bytesMax: 1 })).toEqual([2, 3])
})

test('events are available from the compacted revision on', async () => {
  const { store } = await openFixture({ hashesCompactions: false })
  for (const value of ['1', '2', '3']) put(store, 'a', value)
  store.compact(3)
  expect(await eventsFrom(store, 3, 10)).toMatchObject({ kind: 'events' })
  expect(await eventsFrom(store, 2, 10)).toEqual({ kind: 'compacted', compactRevision: 3 })
})
