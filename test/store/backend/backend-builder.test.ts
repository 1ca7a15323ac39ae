// Goal: building a backend takes no memory per row, because a member that is full of history builds
// one from a snapshot in etcd's format. Method: engines in memory, with small segments.
import { expect, onTestFinished, test, vi } from 'vitest'
import { BackendBuilder } from '../../../src/store/backend/backend-builder.js'
import { engineKey } from '../../../src/store/backend/buckets.js'
import { LIVE } from '../../../src/store/backend/engine-names.js'
import { SegmentSet } from '../../../src/store/segments/segment-set.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import { digests, putRow, readAndClose } from '../../server/datadir/database-fixture.js'
import { openNamed } from '../../suites/contract/key-value-engine.contract.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import { defer } from './store-fixture.js'

test('the segments that were written do not stay in memory', async () => {
  const engine = await openNamed(
    new SimulatedEngines(defer, undefined, { segmentBytes: 200 }),
    LIVE,
  )
  const commit = vi.spyOn(SegmentSet.prototype, 'commit')
  onTestFinished(() => commit.mockRestore())
  const builder = new BackendBuilder(engine)
  const rows = Array.from({ length: 50 }, (_, at) => putRow(at + 2))
  for (const { key, value } of rows) {
    builder.add({ key: engineKey('key', key), value })
    await builder.flush()
  }
  await builder.finish()
  expect(engine.segmentFiles.list().size).toBeGreaterThan(5)
  expect(commit.mock.contexts[0]).toHaveProperty('segments', [])
  expect(await readAndClose(engine)).toEqual(digests(rows))
})

test('rows may be overwritten once the next one is requested, whatever their size', async () => {
  const engine = await openNamed(new SimulatedEngines(defer), LIVE)
  const rows = [10, 20_000, 30_000, 10, 9000].map((size, at) => ({
    ...putRow(at + 2),
    value: KeyValue.encode({ key: Uint8Array.of(at), value: new Uint8Array(size).fill(at + 1) }),
  }))
  function* transient() {
    const buffer = new Uint8Array(40_000)
    for (const { key, value } of rows) {
      buffer.set(value)
      yield { key, value: buffer.subarray(0, value.length) }
    }
  }
  const builder = new BackendBuilder(engine)
  expect(await builder.writeRows(transient(), 50_000)).toBe(rows.length)
  await builder.finish()
  expect(await readAndClose(engine)).toEqual(digests(rows))
})

test.each([1, 2, 5])('a bulk load fails if the sync of its segment %i fails', async (failedId) => {
  const engines = new SimulatedEngines(defer, undefined, { segmentBytes: 200 })
  const engine = await openNamed(engines, LIVE)
  const { segmentFiles } = engine
  const sync = segmentFiles.sync.bind(segmentFiles)
  vi.spyOn(segmentFiles, 'sync').mockImplementation((id, done) =>
    sync(id, (failure) => done(id === failedId ? new Error('disk error') : failure)),
  )
  const rows = Array.from({ length: 50 }, (_, at) => putRow(at + 2))
  const loading = new BackendBuilder(engine).writeRows(rows.values(), Number.POSITIVE_INFINITY)
  await expect(loading).rejects.toThrow('disk error')
})
