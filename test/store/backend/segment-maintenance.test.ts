// Goal: merges reclaim the space of compacted rows and lose nothing, whatever happens meanwhile. Method: small segments on
// a simulated disk; a power loss, a close, a full disk or a compaction at every step of a merge.
import { expect, test } from 'vitest'
import type { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import type { Backend } from '../../../src/store/backend/backend.js'
import { completed } from '../../suites/contract/key-value-engine.contract.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import {
  closed,
  compacted,
  defer,
  flushed,
  openFixture,
  put,
  remove,
  text,
} from './store-fixture.js'

const everything = (store: MvccStore): unknown => {
  const range = store.range({ key: '\0', end: '\0' })
  return range.kind === 'range' ? range.kvs.map(text) : range
}

const reclaimed = (backend: Backend): Promise<unknown> =>
  new Promise((resolve) => backend.reclaim(resolve))

async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await new Promise<void>(defer)
}

/** An old segment that is mostly live holds `deleted`, whose tombstone lies among garbage. */
async function withGarbage() {
  const engines = new SimulatedEngines(defer, undefined, { segmentBytes: 1000 })
  const fixture = await openFixture({ engines, hashesCompactions: false })
  const { backend, store } = fixture
  put(store, 'deleted', 'old')
  for (let at = 0; at < 10; at++) put(store, `stable${at}`, 'v'.repeat(80))
  for (let at = 0; at < 50; at++) {
    put(store, at % 4 === 0 ? `kept${at}` : 'hot', `${at}`.repeat(40))
    if (at === 20) remove(store, 'deleted')
  }
  store.compact(store.currentRevision)
  await compacted(store)
  await flushed(backend, true)
  return { ...fixture, engines, wanted: everything(store) }
}

test('merges shrink the files, and a deleted key stays deleted after a restart', async () => {
  const { backend, engine, engines, wanted } = await withGarbage()
  const fileBytes = (): number => [...engine.segmentFiles.list().values()].reduce((a, b) => a + b)
  const [sizeBefore, filesBefore] = [backend.sizeBytes, fileBytes()]
  expect(await reclaimed(backend)).toBeUndefined()
  expect(backend.sizeBytes).toBeLessThan(0.6 * sizeBefore)
  expect(fileBytes()).toBeLessThan(0.6 * filesBefore)
  // The old row of the deleted key is still in its file.
  expect(backend.sizeBytes).toBeGreaterThan(backend.inUseBytes)
  await closed(backend)
  const again = await openFixture({ engines })
  expect(everything(again.store)).toEqual(wanted)
  expect([again.store.isCompacting, again.backend.sizeBytes]).toEqual([false, backend.sizeBytes])
  await completed((done) => again.backend.defragment(done))
  expect(again.backend.sizeBytes).toBe(again.backend.inUseBytes)
})

test.each(['power loss', 'crash', 'close'])('a %s during merges loses nothing', async (event) => {
  for (let isFinished = false, count = 0; !isFinished; count++) {
    const { backend, engines, wanted } = await withGarbage()
    backend.defragment(() => {
      isFinished ||= !backend.rows.isClosed
    })
    await turns(count)
    if (event === 'close') await closed(backend)
    else if (event === 'crash') engines.crash()
    else engines.powerLoss((unsynced) => unsynced)
    const again = await openFixture({ engines })
    expect(everything(again.store)).toEqual(wanted)
    await completed((done) => again.backend.defragment(done))
    const stored = [...again.engine.segmentFiles.list().values()].reduce((a, b) => a + b)
    expect(stored).toBeLessThan(1.5 * again.backend.inUseBytes)
  }
})

test('rows that a compaction deletes during a merge stay deleted', async () => {
  for (let isFinished = false, count = 0; !isFinished; count++) {
    const { backend, engines, store } = await withGarbage()
    const merged = reclaimed(backend).then(() => {
      isFinished = true
    })
    await turns(count)
    const wasFinished: boolean = isFinished
    remove(store, 'kept1', 'kept3')
    store.compact(put(store, 'hot', 'last'))
    await compacted(store)
    await flushed(backend)
    await merged
    isFinished = wasFinished
    const wanted = [everything(store), store.revisionCount, backend.inUseBytes]
    await closed(backend)
    const again = await openFixture({ engines })
    expect([everything(again.store), again.store.revisionCount, again.backend.inUseBytes]).toEqual(
      wanted,
    )
  }
})

test('a merge on a full disk leaves no file, and succeeds later', async () => {
  const { backend, engine, engines, store, wanted } = await withGarbage()
  await reclaimed(backend)
  const before = engine.segmentFiles.list()
  const create = engine.segmentFiles.create.bind(engine.segmentFiles)
  engine.segmentFiles.create = (id, done) =>
    create(id, (failure) => {
      engines.disk.isFull = true
      done(failure)
    })
  await expect(completed((done) => backend.defragment(done))).rejects.toThrow('NO_SPACE')
  expect([...engine.segmentFiles.list().keys()]).toEqual([...before.keys()])
  engine.segmentFiles.create = create
  engines.disk.isFull = false
  await completed((done) => backend.defragment(done))
  expect([everything(store), backend.sizeBytes]).toEqual([wanted, backend.inUseBytes])
})
