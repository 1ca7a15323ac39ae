// Goal: the snapshots that startup can resume from are found without reading more of the WAL than
// necessary.
import { expect, test, vi } from 'vitest'
import { logIndex } from '../../../src/base/ids.js'
import { hasSnapshotRecord, validSnapshots } from '../../../src/store/wal/valid-snapshots.js'
import {
  closed,
  createWal,
  DIRECTORY,
  entryAt,
  saved,
  savedSnapshot,
  snapshotAt,
  stateOf,
} from './wal-under-test.js'

test('segments that only older snapshots need are not read', async () => {
  const { wal, disk } = createWal({ segmentBytes: 300 })
  for (let index = 1; index <= 40; index++) {
    await saved(wal, { entries: [entryAt(index)], hardState: stateOf(index) })
    if (index % 10 === 0) await savedSnapshot(wal, snapshotAt(index - 5))
  }
  await closed(wal)
  const all = validSnapshots({ disk, directory: DIRECTORY })
  expect(all.map(({ index }) => index)).toEqual([0, 5, 15, 25, 35])
  const reads: number[] = []
  for (const from of [5, 15, 25, 35]) {
    const read = vi.spyOn(disk, 'read')
    const found = validSnapshots({ disk, directory: DIRECTORY, from: logIndex(from) })
    expect(found.slice(-1)).toEqual(all.slice(-1))
    expect(found).toContainEqual(snapshotAt(from))
    reads.push(read.mock.calls.length)
    read.mockRestore()
  }
  expect(reads).toEqual(reads.toSorted((a, b) => b - a))
  const log = { disk, directory: DIRECTORY }
  expect(
    [snapshotAt(25), snapshotAt(24), snapshotAt(25, 2)].map((at) => hasSnapshotRecord(log, at)),
  ).toEqual([true, false, false])
  expect(reads[3]).toBeLessThan(disk.list(DIRECTORY).length / 2)
})
