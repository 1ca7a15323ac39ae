// Goal: a few writes go to the disk side by side, and count in the order in which they began. Method: batches of given sizes.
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

function underWay(...batches: readonly Batch[]) {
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
])('beside writes of %j bytes one of %i begins: %s', (before, bytes, mayJoin) => {
  const { all } = underWay(...before.map((size) => batchOf(size)))
  expect(all.canStart(batchOf(bytes))).toBe(mayJoin)
})

test('the first write of a segment is alone on the disk', () => {
  expect(underWay().all.canStart(batchOf(8, true))).toBe(true)
  expect(underWay(batchOf(8)).all.canStart(batchOf(8, true))).toBe(false)
  expect(underWay(batchOf(8, true)).all.canStart(batchOf(8))).toBe(false)
})

test('a write counts once all before it have ended', () => {
  const { all, end } = underWay(batchOf(1), batchOf(2), batchOf(3))
  const ended = () => sizes(all.takeFinished().map(({ batch }) => batch))
  end(1)
  expect(ended()).toEqual([])
  end(0)
  expect([ended(), all.isEmpty]).toEqual([[1, 2], false])
  end(2)
  expect([ended(), all.isEmpty]).toEqual([[3], true])
})

test('a failure fails all, and those that the disk still has are waited for', () => {
  const { all, end } = underWay(batchOf(1), batchOf(2), batchOf(3))
  end(1)
  expect(sizes(all.fail())).toEqual([1, 2, 3])
  end(0)
  end(2)
  expect([sizes(all.fail()), all.isEmpty]).toEqual([[1, 3], true])
})
