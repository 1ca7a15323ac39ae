// Goal: the MVCC store knows what a compaction frees: never too much, and within 1% of the history.
// Method: random puts, deletions, compactions and restarts; compare each forecast with the backend.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { HistorySizes } from '../../../../src/core/mvcc/key-index/history-sizes.js'
import { backendBytesOf } from '../../../../src/member/admission/quota.js'
import {
  closed,
  compacted,
  flushed,
  openFixture,
  put,
  remove,
} from '../../../store/backend/store-fixture.js'

test('the backlog of a compaction is what it then frees, also after a restart', async () => {
  let fixture = await openFixture()
  let historyBytesMax = 0
  for (let round = 0; round < 20; round++) {
    const change = fc.tuple(fc.nat(50), fc.nat(40), fc.nat(100))
    for (const [id, kind, bytes] of fc.sample(change, { numRuns: 400, unbiased: true })) {
      const key = `k${id}`
      if (kind < 5) remove(fixture.store, key, kind === 0 ? 'l' : '')
      else put(fixture.store, key, 'v'.repeat(kind === 5 ? 5000 : bytes))
    }
    const at = fixture.store.currentRevision - (round % 4) * 50
    historyBytesMax = Math.max(historyBytesMax, fixture.backend.inUseBytes)
    fixture.store.compact(at)
    if (round % 3 === 0) {
      while (fixture.store.compactSome(20) === 'waiting') await new Promise(setImmediate)
      await flushed(fixture.backend)
      await closed(fixture.backend)
      fixture = await openFixture({ engines: fixture.engines })
    }
    const { backend, store } = fixture
    const { backlog } = store.history
    const forecastBytes = backend.inUseBytes - backendBytesOf(backlog)
    await compacted(store)
    expect(backend.inUseBytes).toBeLessThanOrEqual(forecastBytes)
    // Each tombstone has one more byte.
    expect(forecastBytes - backend.inUseBytes).toBeLessThan(
      historyBytesMax / 100 + backlog.rowCount,
    )
    expect(store.history.backlog).toEqual({ rowCount: 0, valueBytes: 0, tombstoneBytes: 0 })
  }
})

test('tombstones can be freed from the next revision on', async () => {
  const { store } = await openFixture()
  for (const key of 'abc') put(store, key, 'v')
  const deleted = remove(store, 'a', 'z')
  expect(store.history.newestTombstones.rowCount).toBe(3)
  const next = put(store, 'd', 'v')
  expect(store.history.newestTombstones.rowCount).toBe(0)
  const counts = [deleted - 1, deleted, next].map((at) => store.history.freeableAt(at).rowCount)
  expect(counts).toEqual([0, 3, 6])
})

test('a million revisions need fewer than 2,000 samples', () => {
  const history = new HistorySizes()
  for (let main = 1; main <= 1e6; main++) {
    history.onChange(main)
    history.onReplaced(100)
  }
  let sampleCount = 0
  history.firstRevision(() => ++sampleCount < 0)
  expect(sampleCount).toBeLessThan(2000)
})
