// Goal: several writes can be in flight at once, and complete in the order in which they started.
// Method: batches of given sizes.
import { expect, test } from 'vitest'
import { logIndex } from '../../../src/base/ids.js'
import type { DiskFile } from '../../../src/ports/disk.js'
import { type Batch, BatchPool } from '../../../src/store/wal/batch.js'
import { InflightWrites, type Write } from '../../../src/store/wal/inflight-writes.js'
import { segmentName } from '../../../src/store/wal/segment-name.js'

function batchOf(bytes: number, startsSegment = false): Batch {
  const batch = new BatchPool(1024 * 1024).take()
  batch.out.raw(new Uint8Array(bytes))
  if (startsSegment) batch.startsSegment = segmentName(1, logIndex(1))
  return batch
}

function inFlight(...batches: readonly Batch[]) {
  const all = new InflightWrites()
  const writes = batches.map(
    (batch): Write => ({ batch, file: {} as DiskFile, startedMs: 0, tookMs: undefined }),
  )
  for (const write of writes) all.add(write)
  const end = (at: number): void => {
    Object.assign(writes[at] ?? {}, { tookMs: 0 })
  }
  return { all, end }
}

const sizes = (batches: readonly Batch[]) => batches.map(({ out }) => out.position)

test.each([
  [[], 1, true],
  [[400], 100, true],
  [[400], 99, false],
  [[4000, 400], 100, true],
  [[400, 400, 400], 400, false],
  [[65_536], 1, false],
  [[65_537], 1, true],
])('with writes of %j bytes in flight, one of %i bytes can start: %s', (before, bytes, mayJoin) => {
  const { all } = inFlight(...before.map((size) => batchOf(size)))
  expect(all.canStart(batchOf(bytes))).toBe(mayJoin)
})

test('the first write of a segment never runs concurrently with another', () => {
  expect(inFlight().all.canStart(batchOf(8, true))).toBe(true)
  expect(inFlight(batchOf(8)).all.canStart(batchOf(8, true))).toBe(false)
  expect(inFlight(batchOf(8, true)).all.canStart(batchOf(8))).toBe(false)
})

test('a write completes only after all earlier writes', () => {
  const { all, end } = inFlight(batchOf(1), batchOf(2), batchOf(3))
  const ended = () => sizes(all.takeFinished().map(({ batch }) => batch))
  end(1)
  expect(ended()).toEqual([])
  end(0)
  expect([ended(), all.isEmpty]).toEqual([[1, 2], false])
  end(2)
  expect([ended(), all.isEmpty]).toEqual([[3], true])
})

test('a failure fails all writes, and those still in flight are awaited', () => {
  const { all, end } = inFlight(batchOf(1), batchOf(2), batchOf(3))
  end(1)
  expect(sizes(all.fail())).toEqual([1, 2, 3])
  end(0)
  end(2)
  expect([sizes(all.fail()), all.isEmpty]).toEqual([[1, 3], true])
})
