import { expect, test } from 'vitest'
import { readWal } from '../../../src/store/wal/replay.js'
import {
  abandon,
  BEGINNING,
  closed,
  createWal,
  DIRECTORY,
  entryAt,
  saved,
  stateOf,
} from './wal-under-test.js'

// Goal: buffered records may be the ones that fill a segment. The next save starts a new segment,
// and must not be written before them. Found by the simulator (seed 2). Method: every segment size
// around the end of the buffered record.
test('a buffered record that fills a segment is written before the next segment', async () => {
  for (let segmentBytes = 300; segmentBytes < 420; segmentBytes += 8) {
    const { wal, disk } = createWal({ segmentBytes })
    let index = 0
    for (let round = 0; round < 12; round++) {
      const entries = [entryAt(++index)]
      await saved(wal, { entries })
      await saved(wal, { hardState: stateOf(index), mustSync: false })
    }
    await closed(wal)
    abandon(disk)
    const { entries, hardState } = readWal({ disk, directory: DIRECTORY, from: BEGINNING })
    expect(entries.length).toBe(index)
    expect(hardState?.commit).toBe(index)
  }
})

// Goal: saves that need no sync also complete when they fill a segment. Found by the simulator
// (seed 20000490): a follower's rejections waited for such a save, and its leader waited for the
// rejections.
test('an unsynced save that fills a segment completes without a following save', async () => {
  const { wal, disk } = createWal({ segmentBytes: 300 })
  for (let commit = 1; commit <= 50; commit++)
    await saved(wal, { hardState: stateOf(commit), mustSync: false })
  await closed(wal)
  abandon(disk)
  const { hardState } = readWal({ disk, directory: DIRECTORY, from: BEGINNING })
  expect(hardState?.commit).toBe(50)
})
