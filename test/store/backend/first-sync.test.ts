import { expect, test } from 'vitest'
import { logIndex, term } from '../../../src/base/ids.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import { bytes, defer, openFixture } from './store-fixture.js'

// Goal: data that an earlier process wrote without a sync is not durable just because a new process
// can read it. A synced flush with nothing to write must still sync the engine, because the WAL is
// purged on that basis. Found by the simulator (seed 4).
test("the first synced flush also makes an earlier process's unsynced writes durable", async () => {
  const engines = new SimulatedEngines(defer)
  const before = await openFixture({ engines })
  before.backend.put('meta', bytes('a'), bytes('b'))
  before.backend.setConsistentIndex(logIndex(5), term(1))
  await new Promise((resolve) => before.backend.flush(false, resolve))
  engines.crash()
  const between = await openFixture({ engines })
  expect(between.backend.consistentIndex).toBe(5)
  await new Promise((resolve) => between.backend.flush(true, resolve))
  engines.powerLoss((count) => count)
  const after = await openFixture({ engines })
  expect(after.backend.consistentIndex).toBe(5)
})
