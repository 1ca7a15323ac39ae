// Goal: needed segments stay locked, and only the others are removed. Method: five empty segments
// on an in-memory disk.
import { expect, test, vi } from 'vitest'
import { logIndex } from '../../../src/base/ids.js'
import { segmentName } from '../../../src/store/wal/segment-name.js'
import { LockedSegments } from '../../../src/store/wal/segment-retention.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { MemoryDisk } from './memory-disk.js'

const SEGMENTS = [0, 1, 2, 3, 4].map((sequence) => segmentName(sequence, logIndex(sequence * 10)))
const NAMES = SEGMENTS.map(({ name }) => name)

function holdAll(log?: MemoryLog, hasLocks = true) {
  const disk = new MemoryDisk()
  disk.makeDirectory('wal')
  const held = new LockedSegments(log)
  for (const segment of SEGMENTS) {
    const file = disk.open(`wal/${segment.name}`, { create: true, isDurable: true })
    if (!hasLocks) file.tryLock = () => 'unsupported'
    held.add(segment, file)
  }
  const locked = () => [...disk.files.values()].filter(({ isLocked }) => isLocked).length
  return { disk, held, locked }
}

test.each([
  [0, 5],
  [10, 5],
  [11, 4],
  [40, 2],
  [41, 1],
])('releasing up to entry %i keeps %i segments locked', (index, count) => {
  const { held, locked } = holdAll()
  held.releaseTo(logIndex(index))
  expect([locked(), held.tail.segment]).toEqual([count, SEGMENTS[4]])
  held.close()
  expect(locked()).toBe(0)
})

test.each([
  [0, 0],
  [9, 0],
  [5, 0],
  [4, 1],
  [1, 2],
])('with a limit of %i files, %i of two released segments are discarded', (filesMax, count) => {
  const { disk, held } = holdAll()
  const discard = vi.spyOn(disk, 'discard')
  held.releaseTo(logIndex(25))
  expect(held.purge(disk, 'wal', filesMax)).toEqual(NAMES.slice(0, count))
  expect(disk.list('wal')).toEqual(NAMES.slice(count))
  expect(discard).toHaveBeenCalledTimes(count)
})

test.each([
  [45, 3],
  [25, 2],
  [15, 1],
  [5, 3],
])('a reader at entry %i leaves %i segments to purge, within twice the limit', (index, count) => {
  const { disk, held } = holdAll()
  held.releaseTo(logIndex(45))
  expect(held.purge(disk, 'wal', 2, logIndex(index))).toEqual(NAMES.slice(0, count))
})

test('a closed WAL purges nothing', () => {
  const { disk, held } = holdAll()
  held.close()
  expect(held.purge(disk, 'wal', 1)).toEqual([])
})

test('a segment locked by another process is rejected with its path', () => {
  const { disk } = holdAll()
  const file = disk.open(`wal/${NAMES[0]}`, { create: false, isDurable: true })
  expect(() => new LockedSegments(undefined).add(segmentName(0, logIndex(0)), file)).toThrow(
    `fileutil: file already locked: wal/${NAMES[0]}`,
  )
})

test('a disk without lock support works, with one warning if there is a logger', () => {
  const log = new MemoryLog()
  holdAll(log)
  holdAll(log, false)
  const message = 'cannot lock WAL segments: another etcd could open the same directory'
  expect(log.lines).toEqual([{ message, fields: { path: `wal/${NAMES[0]}` } }])
  expect(holdAll(undefined, false).held.tail.segment).toEqual(SEGMENTS[4])
})
