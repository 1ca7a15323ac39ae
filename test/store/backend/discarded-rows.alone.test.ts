// Goal: a replaced backend releases its row tables, even in the middle of a scrub. Method: engines
// in memory with small segments, a weak reference to one table, and a forced garbage collection.
import { setImmediate } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { collectGarbage } from '../../../src/runtime/garbage-collection.js'
import { SegmentSet } from '../../../src/store/segments/segment-set.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import { closed, defer, openFixture, put } from './store-fixture.js'

test('a scrub that is in progress does not retain the discarded tables', async () => {
  const engines = new SimulatedEngines(defer, undefined, { segmentBytes: 200 })
  const first = await openFixture({ engines })
  for (let count = 0; count < 20; count++) put(first.store, `key${count}`, 'v'.repeat(100))
  await closed(first.backend)
  const restore = vi.spyOn(SegmentSet.prototype, 'restore')
  const { backend } = await openFixture({ engines })
  const table = new WeakRef(restore.mock.calls[0]?.[0].segments[2]?.table as object)
  restore.mockRestore()
  backend.scrubSome()
  await closed(backend)
  backend.discardRows()
  await setImmediate()
  collectGarbage('major')
  expect([table.deref(), backend.rows.isClosed]).toEqual([undefined, true])
})
