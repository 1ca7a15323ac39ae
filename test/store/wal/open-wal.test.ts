// Goal: a WAL is created and repaired in an order that is safe against power loss, and an intact
// one is not modified. Method: a disk that records its operations.
import { expect, test } from 'vitest'
import { createWalFiles, openWalFiles } from '../../../src/store/wal/open-wal.js'
import { MemoryDisk } from './memory-disk.js'
import { diskWith, frameOf, OPENING, pathOf, records } from './segment-bytes.js'
import { stepsOn } from './steps-on.js'
import { BEGINNING, DIRECTORY, METADATA } from './wal-under-test.js'

const FIRST = '0000000000000000-0000000000000000.wal'
const OPENING_BYTES = diskWith(OPENING).read(pathOf(0)).length
const open = (disk: MemoryDisk, unsafeNoFsync = false) =>
  openWalFiles({ disk, directory: DIRECTORY, from: BEGINNING, unsafeNoFsync })

test.each([
  ['member/wal', 'member'],
  ['wal', '.'],
  ['/wal', '/'],
])('%s is built under a temporary name, and then synced in %s', (directory, parent) => {
  const disk = new MemoryDisk()
  disk.makeDirectory(`${directory}.tmp`)
  disk.open(`${directory}.tmp/left-over`, { create: true, isDurable: false })
  const steps = stepsOn(disk)
  const { contents, offset } = createWalFiles({
    disk,
    directory,
    metadata: METADATA,
    segmentBytes: 9,
  })
  expect(steps).toEqual([
    `create ${directory}.tmp/${FIRST} durable`,
    'write 4096 at 0',
    'close',
    `sync ${directory}.tmp`,
    `rename ${directory}.tmp ${directory}`,
    `open ${directory}/${FIRST} durable`,
    `sync ${parent}`,
  ])
  expect([disk.list(directory), offset]).toEqual([[FIRST], OPENING_BYTES])
  expect(contents).toEqual(open(diskWith(OPENING)).contents)
})

test('in an existing directory, the segment is built under a temporary name', () => {
  const disk = diskWith()
  const steps = stepsOn(disk)
  createWalFiles({ disk, directory: DIRECTORY, metadata: METADATA })
  expect(steps).toEqual([
    `create ${pathOf(0)}.tmp durable`,
    `write ${1024 * 1024} at 0`,
    `rename ${pathOf(0)}.tmp ${pathOf(0)}`,
    `sync ${DIRECTORY}`,
  ])
})

test.each([
  [false, ' durable'],
  [true, ''],
])('opening an intact WAL writes nothing, and only its last segment may sync (unsafe: %s)', (isUnsafe, how) => {
  const disk = diskWith(OPENING, [records.chain, records.metadata(), new Uint8Array(70_000)])
  const steps = stepsOn(disk)
  expect(open(disk, isUnsafe).tailHasMetadata).toBe(true)
  expect(steps).toEqual([`open ${pathOf(0)}`, `open ${pathOf(1)}${how}`])
})

test('a torn record is truncated only after its backup is durable', () => {
  const disk = diskWith([...OPENING, frameOf({ ...records.entry(1), crc: 1 }).subarray(0, 12)])
  const steps = stepsOn(disk)
  open(disk)
  expect(steps.slice(1)).toEqual([
    ...[`create ${pathOf(0)}.broken.tmp`, `write ${OPENING_BYTES + 12} at 0`, 'sync', 'close'],
    `rename ${pathOf(0)}.broken.tmp ${pathOf(0)}.broken`,
    ...[`sync ${DIRECTORY}`, `truncate ${OPENING_BYTES}`, 'sync'],
  ])
})

test.each([
  [600, 0],
  [600, 140_000],
  [140_000, 65_536],
])('a stray byte %i bytes after the last record, followed by %i zeros, is zeroed durably', (gap, behind) => {
  const stray = new Uint8Array(gap + 1 + behind).fill(1, gap, gap + 1)
  const disk = diskWith([...OPENING, stray])
  const steps = stepsOn(disk)
  open(disk)
  expect(disk.read(`${pathOf(0)}.broken`)[OPENING_BYTES + gap]).toBe(1)
  expect(steps.slice(-3)).toEqual([
    `sync ${DIRECTORY}`,
    `write ${gap + 1} at ${OPENING_BYTES}`,
    'sync',
  ])
})
