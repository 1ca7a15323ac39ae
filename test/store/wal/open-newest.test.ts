// Goal: a log is opened behind the newest snapshot that it backs, with one reading where that is the newest of all.
// Method: segments put together record by record, and snapshots that they have, lack, or do not commit.
import { expect, test, vi } from 'vitest'
import { openAtNewest } from '../../../src/store/wal/open-newest.js'
import type { WalPosition } from '../../../src/store/wal/replay.js'
import type { MemoryDisk } from './memory-disk.js'
import { diskWith, frameOf, OPENING, records } from './segment-bytes.js'
import { stepsOn } from './steps-on.js'
import { DIRECTORY, snapshotAt } from './wal-under-test.js'

const ENTRIES = [1, 2, 3, 4].map((index) => records.entry(index))
const LOG = [...OPENING, ...ENTRIES, records.snapshot(1), records.snapshot(3), records.state(2)]

function open(disk: MemoryDisk, offered: readonly WalPosition[]) {
  const { opened, snapshot } = openAtNewest({ disk, directory: DIRECTORY }, (accepts) =>
    offered.find(accepts),
  )
  expect(opened.snapshot.index).toBe(snapshot?.index ?? 0)
  return opened.entries.map(({ index }) => index)
}

test('a log that backs the newest snapshot is read once', () => {
  const disk = diskWith([...LOG, records.state(3)])
  const reads = [vi.spyOn(disk, 'read'), vi.spyOn(disk, 'readInto')]
  expect(open(disk, [snapshotAt(3), snapshotAt(1)])).toEqual([4])
  expect(reads.map(({ mock }) => mock.calls.length)).toEqual([0, 1])
})

test.each([
  ['that is not committed', snapshotAt(3)],
  ['without a record', snapshotAt(2)],
  ['of another term', snapshotAt(1, 2)],
])('a snapshot %s makes way for the one before, or for the beginning', (_what, newest) => {
  expect(open(diskWith(LOG), [newest, snapshotAt(1)])).toEqual([2, 3, 4])
  expect(open(diskWith(LOG), [newest])).toEqual([1, 2, 3, 4])
})

test('a torn end is repaired once, whatever was tried before', () => {
  const disk = diskWith([...LOG, frameOf({ ...records.entry(5), crc: 1 }).subarray(0, 12)])
  const steps = stepsOn(disk)
  expect(open(disk, [snapshotAt(3), snapshotAt(1)])).toEqual([2, 3, 4])
  expect(steps.filter((step) => step.startsWith('truncate'))).toHaveLength(1)
})

test('damage behind a snapshot that is backed is refused, and no older one is tried', () => {
  const disk = diskWith([...LOG, { ...records.entry(5), crc: 1 }])
  const offered = [snapshotAt(1), snapshotAt(0, 0)]
  const steps = stepsOn(disk)
  expect(() => open(disk, offered)).toThrow('crc mismatch')
  expect(steps.filter((step) => step.startsWith('open'))).toHaveLength(1)
})

test('a log that another process has is refused', () => {
  const disk = diskWith(LOG)
  open(disk, [snapshotAt(1)])
  expect(() => open(disk, [snapshotAt(1)])).toThrow('locked')
})
