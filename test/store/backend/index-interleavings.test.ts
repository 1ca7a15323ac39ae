// Goal: no interleaving of writes, compaction and crashes with the writing of the persisted index gives a wrong index.
// Method: random histories over a few keys, with one revision per part; after each restart the store is compared with a model.
import fc from 'fast-check'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { setSimulationSeam } from '../../../src/base/fault-injection/buggify.js'
import { leaseId } from '../../../src/base/ids.js'
import type { EngineEntry } from '../../../src/ports/key-value-engine.js'
import { bucketRange } from '../../../src/store/backend/buckets.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import { given } from '../../contract/key-value-engine.contract.js'
import { SimulatedEngines } from '../../simulation/world/engine.js'
import {
  applied,
  closed,
  compacted,
  defer,
  type Fixture,
  flushed,
  openFixture,
  put,
  remove,
  text,
} from './store-fixture.js'

interface ModelValue {
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly lease: bigint
}
/** The live keys at each revision. */
type Model = ReadonlyMap<string, ModelValue>[]

type Write = readonly [kind: 'put' | 'delete' | 'delete-all', number: number]
type Step = Write | readonly [kind: 'compact' | 'compact-some' | 'iterations', number: number]

interface Run {
  /** Applied before the index is written. */
  readonly before: readonly Write[]
  /** Interleaved with its parts. */
  readonly during: readonly Step[]
  readonly end: 'close' | 'crash' | 'crash-when-idle' | 'power-loss'
}

let indexesRead = 0
beforeEach(() => {
  indexesRead = 0
  setSimulationSeam({
    // Parts of one revision, a new index after any change, and range deletions in chunks.
    buggify: (site) => site === 'backend/one-row-chunk' || site === 'backend/few-are-many',
    mark: (name) => {
      if (name === 'backend/index-read') indexesRead++
    },
  })
})
afterEach(() => setSimulationSeam(undefined))

const nextIteration = (): Promise<void> => new Promise((resolve) => defer(resolve))

function write({ store, backend }: Fixture, model: Model, [kind, number]: Write): void {
  const key = `k${number % 2}`
  const state = new Map(model.at(-1))
  const sizeBefore = state.size
  if (kind === 'put') {
    const modRevision = model.length
    const { createRevision = modRevision, version = 0 } = state.get(key) ?? {}
    const lease = leaseId(BigInt(number % 3))
    state.set(key, { createRevision, modRevision, version: version + 1, lease })
    put(store, key, 'value', lease)
  } else if (kind === 'delete') {
    state.delete(key)
    remove(store, key)
  } else {
    state.clear()
    remove(store, 'k', 'l')
  }
  if (kind === 'put' || state.size < sizeBefore) model.push(state)
  applied(backend, backend.consistentIndex + 1)
}

async function perform(fixture: Fixture, model: Model, [kind, number]: Step): Promise<void> {
  const { store, backend } = fixture
  if (kind === 'compact') {
    store.compact(Math.max(1, store.currentRevision - number))
    store.compactSome(1 + number)
  } else if (kind === 'compact-some') store.compactSome(1 + number)
  else if (kind === 'iterations') {
    backend.flush(false)
    for (let count = 0; count <= number; count++) await nextIteration()
  } else write(fixture, model, [kind, number])
}

function expectModel({ store, attachments }: Fixture, model: Model): void {
  const read = (revision: number, isKeysOnly: boolean): unknown => {
    const range = store.range({ key: 'k', end: 'l', revision, isKeysOnly })
    if (range.kind === 'failed') return range
    return new Map(
      range.kvs.map((encoded) => {
        const { key, createRevision, modRevision, version, lease } = KeyValue.decode(encoded)
        return [text(key), { createRevision, modRevision, version, lease }]
      }),
    )
  }
  for (let at = Math.max(1, store.compactedRevision); at < model.length; at++) {
    expect(read(at, false), `revision ${at}`).toEqual(model[at])
  }
  // These come from the index alone.
  expect(read(0, true)).toEqual(model.at(-1))
  const leased = [...(model.at(-1) ?? [])].filter(([, { lease }]) => lease !== 0n)
  expect(attachments.leases).toEqual(new Map(leased.map(([key, { lease }]) => [key, lease])))
}

async function storedRowCount({ engine, backend }: Fixture): Promise<number> {
  await flushed(backend)
  const iterator = engine.iterator(bucketRange('key'))
  const rows = await given<readonly EngineEntry[]>((done) => iterator.next(10_000, done))
  iterator.close()
  return rows.length
}

async function check(runs: readonly Run[], keepsTombstoneAtRevision: boolean): Promise<void> {
  const engines = new SimulatedEngines(defer)
  const options = {
    engines,
    unindexedRowsMax: 1,
    hashesCompactions: false,
    keepsTombstoneAtRevision,
  }
  const model: Model = [new Map(), new Map()]
  let fixture = await openFixture(options)
  for (const { before, during, end } of runs) {
    const { backend } = fixture
    for (const step of before) write(fixture, model, step)
    await flushed(backend)
    for (const step of during) await perform(fixture, model, step)
    if (end === 'crash-when-idle') {
      await flushed(backend)
      for (let left = 1000; left > 0 && backend.isWriting; left--) await nextIteration()
      expect(backend.isWriting, 'an idle backend stops writing').toBe(false)
    }
    if (end === 'close') await closed(backend)
    else if (end === 'power-loss') engines.powerLoss((count) => count >> 1)
    else engines.crash()
    fixture = await openFixture(options)
    // The newest writes may be lost: the WAL would replay them.
    if (end === 'crash' || end === 'power-loss') model.length = fixture.store.currentRevision + 1
    expect(fixture.store.currentRevision).toBe(model.length - 1)
    expectModel(fixture, model)
  }
  await compacted(fixture.store)
  expectModel(fixture, model)
  expect(fixture.store.revisionCount).toBe(await storedRowCount(fixture))
  engines.crash()
}

test('a compaction removes the tombstone of a key between two of its parts', async () => {
  const before: Write[] = ['put', 'put', 'put', 'delete'].map((kind) => [kind, 0] as Write)
  before.push(['put', 1], ['put', 0])
  await check([{ before, during: [['compact', 1]], end: 'crash-when-idle' }], true)
  expect(indexesRead).toBe(1)
})

test('the index is finished although a compaction removed the newest row', async () => {
  const before: Write[] = [0, 1, 0].map((key) => ['put', key])
  before.push(['delete', 1])
  const engines = new SimulatedEngines(defer)
  const options = { engines, hashesCompactions: false, keepsTombstoneAtRevision: false }
  const first = await openFixture(options)
  for (const step of before) write(first, [new Map()], step)
  first.store.compact(first.store.currentRevision)
  await compacted(first.store)
  await closed(first.backend)
  const { backend } = await openFixture({ ...options, unindexedRowsMax: 1 })
  await flushed(backend)
  for (let left = 100; left > 0 && backend.isWriting; left--) await nextIteration()
  const { isWriting } = backend
  engines.crash()
  expect(isWriting).toBe(false)
})

test('any interleaving restores what the model has', async () => {
  const writes = fc.tuple(
    fc.constantFrom('put', 'put', 'put', 'delete', 'delete-all'),
    fc.nat({ max: 5 }),
  )
  const others = fc.tuple(
    fc.constantFrom('compact', 'compact', 'compact-some', 'iterations', 'iterations'),
    fc.nat({ max: 5 }),
  )
  const run = fc.record({
    before: fc.array(writes, { maxLength: 20, size: 'max' }),
    during: fc.array(fc.oneof(writes, others, others), { maxLength: 10 }),
    end: fc.constantFrom('close', 'crash', 'crash-when-idle', 'power-loss'),
  })
  await fc.assert(fc.asyncProperty(fc.array(run, { maxLength: 4 }), fc.boolean(), check), {
    numRuns: 300,
  })
  expect(indexesRead).toBeGreaterThan(0)
})
