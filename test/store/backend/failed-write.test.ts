// Goal: shutdown completes if the disk fails during it: after a failed write, every flush and the
// close reject with that error. Method: the simulated engine fails one write while another flush
// waits for it.
import { expect, test } from 'vitest'
import { Backend } from '../../../src/store/backend/backend.js'
import { openNamed } from '../../suites/contract/key-value-engine.contract.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import { applied, closed, defer, flushed } from './store-fixture.js'

test('flushes and close reject after a failed write', async () => {
  const engines = new SimulatedEngines(defer)
  const failures: Error[] = []
  const backend = new Backend({
    engine: await openNamed(engines, 'leveldb'),
    defer,
    onFailure: (failure) => failures.push(failure),
  })
  applied(backend, 1)
  engines.failsNextWrite = true
  const outcomes = await Promise.allSettled([flushed(backend, true), flushed(backend)])
  expect(outcomes).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }])
  await expect(flushed(backend)).rejects.toBe(failures[0])
  await expect(closed(backend)).rejects.toBe(failures[0])
  expect(failures).toHaveLength(1)
  expect(backend.durableIndex).toBe(0)
})
