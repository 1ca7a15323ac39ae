// Goal: writes that the backend reports as done survive, in whole batches only; reads see buffered
// changes. Method: the simulated engine, with crashes and power losses at every point.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { encodeRowKey } from '../../../src/core/mvcc/row-key.js'
import { engineKey } from '../../../src/store/backend/buckets.js'
import { completed } from '../../suites/contract/key-value-engine.contract.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import {
  applied,
  bucketOf,
  bytes,
  closed,
  compacted,
  defer,
  flushed,
  openFixture,
  put,
} from './store-fixture.js'

describe('buckets', () => {
  test('reflect changes before, during and after a flush', async () => {
    const { backend, engines } = await openFixture()
    backend.put('lease', bytes('b'), bytes('1'))
    backend.put('lease', bytes('a'), bytes('1'))
    expect(await bucketOf(backend, 'lease')).toBe('a=1 b=1')
    const writing = flushed(backend)
    backend.delete('lease', bytes('b'))
    backend.put('lease', bytes('c'), bytes('2'))
    expect(backend.get('lease', bytes('b'))).toBeUndefined()
    expect(await bucketOf(backend, 'lease')).toBe('a=1 c=2')
    await writing
    expect(await bucketOf(backend, 'lease')).toBe('a=1 c=2')
    await closed(backend)
    const again = await openFixture({ engines })
    expect(await bucketOf(again.backend, 'lease')).toBe('a=1 c=2')
    expect(await bucketOf(again.backend, 'alarm')).toBe('')
  })
})

describe('flush', () => {
  test('collects changes made during a write into the next batch', async () => {
    const { backend, store } = await openFixture()
    const order: string[] = []
    put(store, 'a', '1')
    applied(backend, 1)
    backend.flush(false, () => order.push(`first ${backend.writtenIndex}`))
    put(store, 'a', '2')
    applied(backend, 2)
    backend.flush(false, () => order.push(`second ${backend.writtenIndex}`))
    put(store, 'a', '3')
    applied(backend, 3)
    backend.flush(true, () => order.push(`third ${backend.writtenIndex} ${backend.durableIndex}`))
    expect(backend.writtenIndex).toBe(0)
    await flushed(backend)
    expect(order).toEqual(['first 1', 'second 3', 'third 3 3'])
    expect(backend.isDirty).toBe(false)
    await flushed(backend, true)
  })

  test('is due after 10,000 changes, and too many unwritten bytes signal overload', async () => {
    const { backend, store } = await openFixture()
    for (let at = 0; at < 9_999; at++) put(store, 'a', '')
    expect(backend.isFlushDue).toBe(false)
    put(store, 'a', '')
    expect(backend.isFlushDue).toBe(true)
    expect(backend.isOverloaded).toBe(false)
    for (let at = 0; at < 65; at++) put(store, 'a', 'x'.repeat(1 << 20))
    expect(backend.isOverloaded).toBe(true)
    await flushed(backend)
    expect(backend.isOverloaded).toBe(false)
    expect(backend.pendingBytes).toBe(0)
  })

  test('is due after 10,000 changes of leases, without any row', async () => {
    const { backend } = await openFixture()
    for (let at = 0; at < 9_999; at++) backend.put('lease', bytes(String(at)), bytes('1'))
    expect(backend.isFlushDue).toBe(false)
    backend.put('lease', bytes('last'), bytes('1'))
    expect(backend.isFlushDue).toBe(true)
  })

  test('a power loss drops only whole trailing batches, and the log is replayed from the consistent index', async () => {
    await fc.assert(
      fc.asyncProperty(
        fc.array(fc.record({ changes: fc.integer({ min: 1, max: 4 }), sync: fc.boolean() }), {
          maxLength: 6,
        }),
        fc.nat(6),
        async (batches, lost) => {
          const engines = new SimulatedEngines(defer)
          const { backend, store } = await openFixture({ engines })
          let at = 0
          for (const { changes, sync } of batches) {
            for (let change = 0; change < changes; change++) {
              at++
              put(store, `k${at}`, `v${at}`)
              applied(backend, at)
            }
            await flushed(backend, sync)
          }
          const { durableIndex } = backend
          put(store, 'never', 'written')
          applied(backend, at + 1)
          engines.powerLoss((count) => Math.min(count, lost))
          const after = await openFixture({ engines })
          const survived = after.backend.consistentIndex
          expect(survived).toBeGreaterThanOrEqual(durableIndex)
          expect(survived).toBeLessThanOrEqual(at)
          expect(after.store.currentRevision).toBe(survived + 1)
          expect(after.store.liveKeyCount).toBe(survived)
        },
      ),
      { numRuns: 50 },
    )
  })
})

test('a backend in data format 1 is rejected instead of seeming empty', async () => {
  const { backend, engine, engines } = await openFixture()
  const batch = engine.batch()
  batch.put(engineKey('key', encodeRowKey(2, 0, false)), bytes(''))
  await completed((done) => batch.write({ sync: true }, done))
  await closed(backend)
  await expect(openFixture({ engines })).rejects.toThrow('data format 1')
})

describe('size', () => {
  test("in use of an empty backend includes the engine's files, because tools divide by it", async () => {
    const { backend, engine } = await openFixture()
    Object.assign(engine, { overheadBytes: 20_480 })
    expect([backend.inUseBytes, backend.sizeBytes]).toEqual([20_480, 20_480])
  })

  test('grows with puts; compaction reduces the size in use, and defragmentation the total', async () => {
    const { backend, store, engines } = await openFixture({ hashesCompactions: false })
    for (let at = 0; at < 100; at++) put(store, 'a', 'x'.repeat(1000))
    const full = backend.sizeBytes
    expect(full).toBeGreaterThan(100_000)
    expect(backend.inUseBytes).toBe(full)
    store.compact(101)
    await compacted(store)
    expect(backend.inUseBytes).toBeLessThan(full / 50)
    expect(backend.sizeBytes).toBe(full)
    await completed((done) => backend.defragment(done))
    expect(backend.sizeBytes).toBe(backend.inUseBytes)
    await closed(backend)
    const again = await openFixture({ engines })
    expect(again.backend.inUseBytes).toBeGreaterThan(1000)
    expect(again.backend.inUseBytes).toBeLessThan(2000)
  })
})

test('closing twice closes the backend once and completes both calls', async () => {
  const { backend, store } = await openFixture()
  put(store, 'a', '1')
  applied(backend, 1)
  await Promise.all([closed(backend), closed(backend)])
  await flushed(backend, true)
  await closed(backend)
  expect(backend.durableIndex).toBe(1)
})
