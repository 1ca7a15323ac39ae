// Goal: a start from the kept index equals a start from all rows, and whatever does not fit is left aside.
// Method: the same history restored both ways; damage to each entry, other versions, changes and crashes on top.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { crc32c } from '../../../src/base/bytes/crc32c.js'
import { leaseId } from '../../../src/base/ids.js'
import type { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import type { RestoreTarget } from '../../../src/core/mvcc/restore/restore-target.js'
import type { Row } from '../../../src/core/mvcc/rows.js'
import { promisedVoid } from '../../../src/member/compose/promised.js'
import type { EngineEntry, KeyValueEngine } from '../../../src/ports/key-value-engine.js'
import { Backend } from '../../../src/store/backend/backend.js'
import { LEGACY_INDEX_BYTE, PERSISTED_INDEX_BYTE } from '../../../src/store/backend/buckets.js'
import { LIVE } from '../../../src/store/backend/engine-names.js'
import type { StoreSnapshot } from '../../../src/store/backend/snapshot-stream.js'
import { completed, given, openNamed } from '../../contract/key-value-engine.contract.js'
import { SimulatedEngines } from '../../simulation/world/engine.js'
import {
  applied,
  closed,
  compacted,
  defer,
  type Fixture,
  flushed,
  hashKvOf,
  openFixture,
  put,
  remove,
  text,
} from './store-fixture.js'

const KEPT = {
  start: new Uint8Array([PERSISTED_INDEX_BYTE]),
  end: new Uint8Array([PERSISTED_INDEX_BYTE + 1]),
}

async function keptEntries(engine: KeyValueEngine): Promise<readonly EngineEntry[]> {
  const iterator = engine.iterator(KEPT)
  const entries = await given<readonly EngineEntry[]>((done) => iterator.next(1000, done))
  iterator.close()
  return entries
}

async function change(
  engines: SimulatedEngines,
  edit: (engine: KeyValueEngine) => Promise<void>,
): Promise<void> {
  const engine = await openNamed(engines, LIVE)
  await edit(engine)
  await completed((done) => engine.close(done))
}

async function write(engine: KeyValueEngine, key: Uint8Array, value?: Uint8Array): Promise<void> {
  const batch = engine.batch()
  if (value === undefined) batch.delete(key)
  else batch.put(key, value)
  await completed((done) => batch.write({ sync: true }, done))
}

/** How a start went: rows read, and whether an index was taken over. */
async function startOf(engines: SimulatedEngines): Promise<{ rows: number; isKept: boolean }> {
  const engine = await openNamed(engines, LIVE)
  const backend = new Backend({
    engine,
    defer,
    onFailure: (failure) => {
      throw failure
    },
  })
  const start = { rows: 0, isKept: false }
  const target: RestoreTarget = {
    compactedRevision: -1,
    restoreRow: (_: Row) => {
      start.rows++
      return true
    },
    restoreIndex: () => undefined,
    restoreIndexPart: () => {
      start.isKept = true
      return true
    },
    discardIndexParts: () => {
      start.isKept = false
    },
    indexParts: () => undefined,
  }
  await promisedVoid((done) => backend.restoreRows(target, done))
  await completed((done) => engine.close(done))
  return start
}

/** Everything that a reader can see of a store. */
async function seen({ store, backend, attachments }: Fixture): Promise<unknown> {
  const { currentRevision, compactedRevision, liveKeyCount, revisionCount } = store
  const states: unknown[] = []
  for (let at = Math.max(1, compactedRevision); at <= currentRevision; at++) {
    const range = store.range({ key: '', end: '\0', revision: at })
    states.push(range.kind === 'range' ? [range.count, range.kvs.map(text)] : range)
    const some = store.range({ key: 'key3', end: 'key7', revision: at, isCountOnly: true })
    states.push(some.kind === 'range' ? some.count : some)
  }
  return {
    currentRevision,
    compactedRevision,
    liveKeyCount,
    revisionCount,
    states,
    inUse: backend.inUseBytes,
    leases: [...attachments.leases].sort(),
    hash: await hashKvOf(store, 0),
    one: store.range({ key: 'key5', end: '' }),
  }
}

async function keptOf(engines: SimulatedEngines): Promise<readonly string[]> {
  const engine = await openNamed(engines, LIVE)
  const entries = await keptEntries(engine)
  await completed((done) => engine.close(done))
  return entries.map(({ key, value }) => `${text(key)}=${text(value)}`)
}

/** The hash over all buckets, and the bytes of a snapshot. */
async function summaryOf(engines: SimulatedEngines): Promise<string> {
  const { backend } = await openFixture({ engines })
  const hash = await new Promise<number>((resolve) => backend.whole.hash(resolve))
  const snapshot = await given<StoreSnapshot | undefined>((done) =>
    backend.whole.openSnapshot(done),
  )
  if (snapshot === undefined) throw new Error('no snapshot')
  const chunks: string[] = []
  for (;;) {
    const chunk = await snapshot.body.next()
    if (chunk === undefined) break
    chunks.push(text(chunk))
  }
  snapshot.body.close()
  await closed(backend)
  return `${hash} ${chunks.join('')}`
}

const openKept = (engines: SimulatedEngines): Promise<Fixture> =>
  openFixture({ engines, unindexedRowsMax: 1 })

function fill(store: MvccStore, count = 40): void {
  for (let at = 0; at < count; at++) {
    const lease = at % 4 === 0 ? leaseId(-7n) : undefined
    put(store, `key${(at * 7) % 13}`, `value ${at}`, lease)
    if (at % 5 === 4) remove(store, `key${(at * 3) % 13}`)
  }
  put(store, '\0\xff\x80', '')
  put(store, '', 'of a row that only raises the revision')
}

/** Waits until the store has nothing more to write. */
async function settled(backend: Backend): Promise<void> {
  do await new Promise<void>((resolve) => defer(resolve))
  while (backend.isDirty || backend.isWriting)
}

/** A store with a history, closed so that its index is kept. */
async function closedFilled(): Promise<SimulatedEngines> {
  const engines = new SimulatedEngines(defer)
  const { store, backend } = await openKept(engines)
  fill(store)
  applied(backend, 1)
  await closed(backend)
  return engines
}

/** What is seen when there is no kept index. */
async function seenFromRows(engines: SimulatedEngines): Promise<unknown> {
  await change(engines, async (engine) => {
    for (const { key } of await keptEntries(engine)) await write(engine, key)
  })
  expect((await startOf(engines)).isKept).toBe(false)
  const fixture = await openFixture({ engines })
  const all = await seen(fixture)
  await closed(fixture.backend)
  return all
}

/** One step of a history: which key, and what happens. */
async function happen(fixture: Fixture, key: number, kind: number): Promise<void> {
  const { store, backend } = fixture
  if (kind === 0) store.compact(store.currentRevision - (key % 4))
  else if (kind === 1) store.compactSome(2)
  else if (kind < 4) remove(store, `k${key}`)
  else if (kind < 10) {
    put(store, `k${key}`.repeat(1 + (key % 3)), 'v', leaseId(BigInt(key % 2)))
  } else {
    applied(backend, backend.consistentIndex + 1)
    if (kind === 10) backend.flush(false)
    else await new Promise<void>((resolve) => defer(resolve))
  }
}

describe('the kept index', () => {
  test('restores what all rows restore, for any history, crash and loss of power', async () => {
    const step = fc.tuple(fc.nat({ max: 12 }), fc.nat({ max: 13 }))
    const run = fc.record({
      steps: fc.array(step, { maxLength: 40 }),
      end: fc.constantFrom('close', 'crash', 'power'),
    })
    let keptCount = 0
    await fc.assert(
      fc.asyncProperty(fc.array(run, { maxLength: 4 }), async (runs) => {
        const engines = new SimulatedEngines(defer)
        for (const { steps, end } of runs) {
          const fixture = await openKept(engines)
          for (const [key, kind] of steps) await happen(fixture, key, kind)
          if (end === 'close') await closed(fixture.backend)
          else if (end === 'crash') engines.crash()
          else engines.powerLoss((count) => count >> 1)
        }
        if ((await startOf(engines)).isKept) keptCount++
        const fixture = await openFixture({ engines })
        await compacted(fixture.store)
        const withKept = await seen(fixture)
        await closed(fixture.backend)
        expect(withKept).toEqual(await seenFromRows(engines))
      }),
      // One history for certain that leaves an index.
      { numRuns: 50, examples: [[[{ steps: [[1, 5]], end: 'close' }]]] },
    )
    expect(keptCount).toBeGreaterThan(0)
  })

  test('spares reading rows, is left as it is while it fits, and is outside of hash and snapshots', async () => {
    const engines = await closedFilled()
    expect(await startOf(engines)).toEqual({ rows: 0, isKept: true })
    const before = await keptOf(engines)
    const { backend } = await openKept(engines)
    await closed(backend)
    expect(await keptOf(engines)).toEqual(before)
    const withKept = await summaryOf(engines)
    await seenFromRows(engines)
    expect(await summaryOf(engines)).toBe(withKept)
  })

  test('is written while the store is in use, so that a crash leaves it', async () => {
    const engines = new SimulatedEngines(defer)
    const { store, backend } = await openKept(engines)
    fill(store)
    applied(backend, 1)
    await flushed(backend)
    await settled(backend)
    engines.crash()
    expect(await startOf(engines)).toEqual({ rows: 0, isKept: true })
    expect(await keptOf(engines)).toHaveLength(2)
  })

  test('takes newer rows on top, also after a crash', async () => {
    const engines = await closedFilled()
    const { store, backend } = await openFixture({ engines })
    put(store, 'key5', 'newer')
    put(store, 'key-new', 'newest')
    remove(store, 'key1')
    remove(store, 'key1')
    put(store, 'key1', 'again')
    applied(backend, 2)
    await flushed(backend, true)
    engines.crash()
    expect(await startOf(engines)).toEqual({ rows: 4, isKept: true })
    const fixture = await openFixture({ engines })
    const all = await seen(fixture)
    await closed(fixture.backend)
    expect(all).toEqual(await seenFromRows(engines))
  })

  test('is passed over when it is older than a compaction, says so, and is made anew', async () => {
    const engines = await closedFilled()
    const { store, backend } = await openFixture({ engines })
    put(store, 'key5', 'newer')
    store.compact(store.currentRevision)
    await compacted(store)
    applied(backend, 2)
    await flushed(backend)
    engines.crash()
    const passedOver: string[] = []
    const onIndexIgnored = (why: string) => passedOver.push(why)
    const again = await openFixture({ engines, unindexedRowsMax: 1, onIndexIgnored })
    expect(passedOver).toEqual(['older than a compaction'])
    const all = await seen(again)
    applied(again.backend, 3)
    await flushed(again.backend)
    await settled(again.backend)
    engines.crash()
    expect(await startOf(engines)).toEqual({ rows: 0, isKept: true })
    expect(all).toEqual(await seenFromRows(engines))
  })

  test('serves behind a compaction of what it has, and the rows that are gone are forgotten', async () => {
    const engines = await closedFilled()
    const { store, backend } = await openFixture({ engines })
    store.compact(30)
    await compacted(store)
    applied(backend, 2)
    await flushed(backend)
    engines.crash()
    expect((await startOf(engines)).isKept).toBe(true)
    const again = await openFixture({ engines })
    await compacted(again.store)
    const all = await seen(again)
    await closed(again.backend)
    expect(all).toEqual(await seenFromRows(engines))
  })

  test('is passed over when any of its bytes differs, a part is missing, or it is of another version', async () => {
    const engines = await closedFilled()
    const fixture = await openFixture({ engines })
    const whole = await seen(fixture)
    const entries = await keptEntries(fixture.engine)
    expect(entries).toHaveLength(2)
    await closed(fixture.backend)
    const [head, part] = entries as [EngineEntry, EngineEntry]
    const flipped = (value: Uint8Array, at: number): Uint8Array =>
      value.map((byte, place) => (place === at ? byte ^ 0x10 : byte))
    const otherVersion = flipped(head.value, 3)
    new DataView(otherVersion.buffer).setUint32(24, crc32c(otherVersion, 0, 24))
    const changes: (readonly [Uint8Array, Uint8Array | undefined])[] = [
      [head.key, otherVersion],
      [head.key, undefined],
      [head.key, head.value.slice(0, -1)],
      [part.key, undefined],
      [part.key, part.value.slice(0, 3)],
      [part.key, part.value.slice(0, -4)],
      [Uint8Array.of(PERSISTED_INDEX_BYTE, part.key[1] as number, 0, 0, 0, 0, 0), part.value],
    ]
    for (let at = 0; at < head.value.length; at += 3)
      changes.push([head.key, flipped(head.value, at)])
    for (let at = 0; at < part.value.length; at += 29) {
      changes.push([part.key, flipped(part.value, at)])
    }
    for (const [key, value] of changes) {
      await change(engines, (engine) => write(engine, key, value))
      expect((await startOf(engines)).isKept).toBe(false)
      const passedOver: string[] = []
      const onIndexIgnored = (why: string) => passedOver.push(why)
      const again = await openFixture({ engines, onIndexIgnored })
      expect(passedOver).toHaveLength(key === head.key && value === undefined ? 0 : 1)
      expect(await seen(again)).toEqual(whole)
      await closed(again.backend)
      await change(engines, async (engine) => {
        await write(engine, key)
        for (const entry of entries) await write(engine, entry.key, entry.value)
      })
    }
    expect((await startOf(engines)).isKept).toBe(true)
  })

  test('of version 2, which may lack tombstones, is ignored and then removed', async () => {
    const engines = await closedFilled()
    await change(engines, async (engine) => {
      const [head] = (await keptEntries(engine)) as [EngineEntry]
      const value = head.value.slice()
      const view = new DataView(value.buffer)
      view.setUint32(0, 2)
      view.setUint32(24, crc32c(value, 0, 24))
      await write(engine, head.key, value)
    })
    expect((await startOf(engines)).isKept).toBe(false)
    const passedOver: string[] = []
    const onIndexIgnored = (why: string) => passedOver.push(why)
    const { backend } = await openFixture({ engines, onIndexIgnored })
    expect(passedOver).toEqual(['written by another release'])
    applied(backend, 2)
    await flushed(backend)
    await settled(backend)
    engines.crash()
    expect(await keptOf(engines)).toEqual([])
  })

  test('is whole or that of before when power fails while it is written', async () => {
    for (let turns = 0; turns < 12; turns++) {
      const engines = await closedFilled()
      const { store, backend } = await openKept(engines)
      fill(store)
      applied(backend, 2)
      backend.close(() => undefined)
      for (let turn = 0; turn < turns; turn++) await new Promise<void>((resolve) => defer(resolve))
      engines.powerLoss((count) => count)
      expect((await startOf(engines)).isKept).toBe(true)
      const fixture = await openFixture({ engines })
      const restored = await seen(fixture)
      await closed(fixture.backend)
      expect(restored).toEqual(await seenFromRows(engines))
    }
  })

  test('is not written for few rows, nor by a backend that restored none', async () => {
    const engines = new SimulatedEngines(defer)
    const { store, backend } = await openFixture({ engines })
    fill(store)
    await closed(backend)
    expect((await startOf(engines)).isKept).toBe(false)
    const bare = await openNamed(engines, LIVE)
    const options = { engine: bare, defer, onFailure: () => undefined, unindexedRowsMax: 0 }
    await closed(new Backend(options))
    expect((await startOf(engines)).isKept).toBe(false)
  })

  test('does not know what changes behind the end', async () => {
    for (let turns = 0; turns < 3; turns++) {
      const engines = new SimulatedEngines(defer)
      const { store, backend } = await openKept(engines)
      fill(store)
      const closing = closed(backend)
      for (let turn = 0; turn < turns; turn++) await new Promise<void>((resolve) => defer(resolve))
      put(store, 'late', 'lost')
      await closing
      const fixture = await openFixture({ engines })
      const restored = await seen(fixture)
      await closed(fixture.backend)
      expect(restored).toEqual(await seenFromRows(engines))
    }
  })

  test('is written in pieces, beside changes and with a key of many revisions', async () => {
    const engines = new SimulatedEngines(defer)
    const { store, backend } = await openFixture({ engines })
    const name = (at: number): string => `${'k'.repeat(at % 300)}${at}${'x'.repeat(200)}`
    for (let at = 0; at < 12_000; at++) {
      put(store, name(at), '')
      if (at % 4 === 0) put(store, 'kkk often', String(at))
    }
    applied(backend, 1)
    await flushed(backend)
    for (let at = 0; at < 90; at++) {
      if (at % 9 === 0) put(store, 'kkk often', 'beside')
      if (at % 9 === 0) remove(store, name(at * 100))
      backend.flush(false)
      await new Promise<void>((resolve) => defer(resolve))
    }
    await settled(backend)
    engines.crash()
    await change(engines, async (engine) => {
      const entries = await keptEntries(engine)
      expect(entries.length).toBeGreaterThan(24)
      for (const { value } of entries) expect(value.length).toBeLessThan(70_000)
    })
    expect((await startOf(engines)).isKept).toBe(true)
    const again = await openFixture({ engines })
    const outline = async ({ store }: Fixture) => [
      ...[store.liveKeyCount, store.revisionCount, store.countNow('k', 'l')],
      ...[store.currentRevision, await hashKvOf(store, 0)],
      store.range({ key: 'kkk often', end: '', revision: 9000 }),
    ]
    const kept = await outline(again)
    await closed(again.backend)
    await change(engines, async (engine) => {
      for (const { key } of await keptEntries(engine)) await write(engine, key)
    })
    const fromRows = await openFixture({ engines })
    expect(await outline(fromRows)).toEqual(kept)
    await closed(fromRows.backend)
  })

  test('takes the place of what earlier versions kept, once it is whole', async () => {
    const engines = new SimulatedEngines(defer)
    const former = [[], [0, 0, 0, 0], [0, 0, 0, 1]].map((rest) =>
      Uint8Array.of(LEGACY_INDEX_BYTE, ...rest),
    )
    await change(engines, async (engine) => {
      for (const key of former) await write(engine, key, Uint8Array.of(1))
    })
    const left = async (): Promise<number> => {
      let count = 0
      await change(engines, async (engine) => {
        count = former.filter((key) => engine.get(key) !== undefined).length
      })
      return count
    }
    const few = await openFixture({ engines })
    fill(few.store)
    await closed(few.backend)
    expect(await left()).toBe(3)
    const { backend } = await openKept(engines)
    applied(backend, 1)
    await flushed(backend)
    await settled(backend)
    engines.crash()
    expect(await left()).toBe(0)
  })
})
