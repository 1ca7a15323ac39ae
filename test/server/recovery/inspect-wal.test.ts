// Goal: the WAL is read from the newest usable snapshot, and nothing is written. Method: a WAL file built record by
// record in memory, with snapshot files that it records, lacks, or does not commit.
import { expect, test, vi } from 'vitest'
import { inspectWal } from '../../../src/server/recovery/inspect-wal.js'
import { encodeSnapshotFile } from '../../../src/store/snapshot/snapshot-file.js'
import { snapshotName } from '../../../src/store/snapshot/snapshot-name.js'
import type { WalPosition } from '../../../src/store/wal/replay.js'
import { ConfState } from '../../../src/wire/raftpb.js'
import {
  diskWith,
  frameOf,
  OPENING,
  type PlainRecord,
  records,
} from '../../store/wal/segment-bytes.js'
import { stepsOn } from '../../store/wal/steps-on.js'
import { DIRECTORY, snapshotAt } from '../../store/wal/wal-under-test.js'

const ENTRIES = [1, 2, 3, 4].map((index) => records.entry(index, 2))
const LOG = [
  ...OPENING,
  ...ENTRIES,
  records.snapshot(1, 2),
  records.snapshot(3, 2),
  records.state(2),
]
const [FIRST, THIRD] = [snapshotAt(1, 2), snapshotAt(3, 2)]

function inspect(
  log: readonly (PlainRecord | Uint8Array)[],
  files: readonly WalPosition[],
  corrupt?: WalPosition,
) {
  const disk = diskWith(log)
  disk.makeDirectory('member/snap')
  for (const position of files) {
    const metadata = { ...position, confState: ConfState.create({}) }
    const bytes = encodeSnapshotFile({ data: Uint8Array.of(1), metadata }).subarray(
      Number(position === corrupt),
    )
    disk.files.set(`member/snap/${snapshotName(position)}`, { bytes, isLocked: false })
  }
  const [steps, reads] = [stepsOn(disk), vi.spyOn(disk, 'readInto')]
  const found = inspectWal({ disk, dataDir: '.', walDir: DIRECTORY })
  expect(steps).toEqual([])
  return { ...found, readCount: reads.mock.calls.length }
}

test('a WAL that records the newest snapshot is read once', () => {
  expect(inspect([...LOG, records.state(3)], [FIRST, THIRD])).toMatchObject({
    entries: [{ index: 4 }],
    readCount: 1,
  })
})

test.each([
  ['that is not committed', THIRD],
  ['without a record', snapshotAt(2, 2)],
  ['of another term', snapshotAt(1, 3)],
])('a snapshot %s is skipped', (_, newest) => {
  expect(inspect(LOG, [FIRST, newest])).toMatchObject({ record: { index: 1 }, lastIndex: 4 })
  expect(inspect(LOG, [newest])).toMatchObject({ record: { index: 0 }, lastIndex: 4 })
})

test('a corrupt snapshot file is reported and skipped', () => {
  expect(inspect([...LOG, records.state(3)], [FIRST, THIRD], THIRD)).toMatchObject({
    record: { index: 1 },
    corruptSnapshots: [{ path: `member/snap/${snapshotName(THIRD)}` }],
  })
})

test('a torn last record is not corruption', () => {
  const torn = frameOf({ ...records.entry(5), crc: 1 }).subarray(0, 12)
  expect(inspect([...LOG, torn], [FIRST])).toMatchObject({ lastIndex: 4, hole: undefined })
})

test('a received snapshot without a file is reported as lost', () => {
  expect(inspect([...LOG, records.snapshot(9, 2), records.state(9)], [FIRST])).toMatchObject({
    record: { index: 9 },
    isSnapshotLost: true,
  })
})

test.each([
  ['crc mismatch', { ...records.entry(5), crc: 1 }],
  ['state.commit 7 is out of range [3, 4]', records.state(7)],
])('a WAL is corrupt: %s', (text, last) => {
  expect(inspect([...LOG, last], [FIRST, THIRD])).toMatchObject({
    kind: 'corrupt',
    problem: expect.stringContaining(text),
  })
})
