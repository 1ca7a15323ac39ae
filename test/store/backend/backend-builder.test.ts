// Goal: building a backend takes no memory per row, because a member that is full of history builds
// one from a snapshot in etcd's format. Method: engines in memory, with small segments.
import { expect, onTestFinished, test, vi } from 'vitest'
import { BackendBuilder } from '../../../src/store/backend/backend-builder.js'
import { engineKey } from '../../../src/store/backend/buckets.js'
import { LIVE } from '../../../src/store/backend/engine-names.js'
import { SegmentSet } from '../../../src/store/segments/segment-set.js'
import { openNamed } from '../../contract/key-value-engine.contract.js'
import { digests, putRow, readAndClose } from '../../server/datadir/database-fixture.js'
import { SimulatedEngines } from '../../simulation/world/engine.js'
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
