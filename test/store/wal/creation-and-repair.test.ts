// Goal: a new WAL is either durable in its directory or leaves nothing open, and corruption in an
// existing one is reported. Method: an in-memory disk that records its operations, and records with
// a changed type, which no checksum covers.
import { expect, test, vi } from 'vitest'
import { logIndex } from '../../../src/base/ids.js'
import type { Log } from '../../../src/ports/log.js'
import { readWal } from '../../../src/store/wal/replay.js'
import { segmentName, segmentsAmong } from '../../../src/store/wal/segment-name.js'
import { validSnapshots } from '../../../src/store/wal/valid-snapshots.js'
import { Wal } from '../../../src/store/wal/wal.js'
import { diskError, MemoryDisk } from './memory-disk.js'
import { BEGINNING, closed, createWal, DIRECTORY, entryAt, saved, shown } from './wal-under-test.js'

const FIRST = `${DIRECTORY}/0000000000000000-0000000000000000.wal`

test.each([
  ['wal', '.'],
  ['/wal', '/'],
  ['/data/member/wal', '/data/member'],
])('the directory %s is durable in %s before the WAL is used', async (directory, parent) => {
  const disk = new MemoryDisk()
  const synced: string[] = []
  disk.syncDirectory = (path?: string) => synced.push(path ?? '')
  const { wal } = createWal({ directory }, disk)
  expect(synced).toEqual([`${directory}.tmp`, parent])
  await closed(wal)
})

test('an existing directory gets the WAL, and keeps its other contents', async () => {
  const disk = new MemoryDisk()
  disk.makeDirectory(`${DIRECTORY}/lost+found`)
  const { wal } = createWal({}, disk)
  expect(disk.list(DIRECTORY)).toEqual([segmentName(0, logIndex(0)).name, 'lost+found'])
  await closed(wal)
})

test.each([
  false,
  true,
])('only the active segment is opened for synced writes (--unsafe-no-fsync: %s)', async (unsafeNoFsync) => {
  const { wal, disk } = createWal({ segmentBytes: 300 })
  for (let index = 1; index <= 3; index++)
    await saved(wal, { entries: [entryAt(index, 'x'.repeat(300))] })
  await closed(wal)
  const durable: boolean[] = []
  const open = disk.open.bind(disk)
  disk.open = (path, options) => {
    durable.push(options.isDurable)
    return open(path, options)
  }
  const options = { disk, directory: DIRECTORY, from: BEGINNING, segmentBytes: 300, unsafeNoFsync }
  const opened = Wal.open(options)
  await saved(opened.wal, { entries: [entryAt(4)] })
  expect(durable).toEqual([false, false, !unsafeNoFsync, !unsafeNoFsync])
  await closed(opened.wal)
})

test('a WAL cannot be read from a start that was purged', async () => {
  const { wal, disk } = createWal({ segmentBytes: 300 })
  for (let index = 1; index <= 3; index++)
    await saved(wal, { entries: [entryAt(index, 'x'.repeat(300))] })
  await closed(wal)
  disk.remove(FIRST)
  const open = () => Wal.open({ disk, directory: DIRECTORY, from: BEGINNING })
  expect(open).toThrow('wal: file not found: no files in member/wal that contain entry 1')
})

test('a WAL that cannot be created leaves no file open', () => {
  const disk = new MemoryDisk()
  const close = vi.fn()
  const open = disk.open.bind(disk)
  disk.open = (path, options) => Object.assign(open(path, options), { close })
  disk.failure = diskError('NO_SPACE', FIRST)
  expect(() => createWal({}, disk)).toThrow('NO_SPACE')
  expect(close).toHaveBeenCalledTimes(1)
  expect(disk.stat(DIRECTORY)).toBeUndefined()
})

test('a WAL that is closing rejects saves', async () => {
  const { wal } = createWal()
  expect(wal.isClosing).toBe(false)
  const closing = closed(wal)
  expect(wal.isClosing).toBe(true)
  const write = { hardState: undefined, entries: [entryAt(1)], mustSync: true }
  await expect(saved(wal, write)).rejects.toMatchObject({ code: 'CLOSED' })
  await closing
})

test('a new segment is logged with its name', async () => {
  const lines: unknown[] = []
  const log = { info: (...line: unknown[]) => lines.push(line) } as unknown as Log
  const { wal } = createWal({ segmentBytes: 300, log })
  for (const index of [1, 2]) await saved(wal, { entries: [entryAt(index, 'x'.repeat(300))] })
  const path = `${DIRECTORY}/0000000000000001-0000000000000002.wal`
  expect(lines).toEqual([['created a new WAL segment', { path }]])
  await closed(wal)
})

test('a repair is logged as etcd logs it', async () => {
  const { wal, disk } = createWal()
  await saved(wal, { entries: [entryAt(1)] })
  await closed(wal)
  const content = disk.content(FIRST)
  content.bytes = content.bytes.slice(0, content.bytes.findLastIndex((byte) => byte !== 0) - 3)
  const lines: unknown[] = []
  const log = { info: (...line: unknown[]) => lines.push(line) } as unknown as Log
  const opened = Wal.open({ disk, directory: DIRECTORY, from: BEGINNING, log })
  expect([opened.isTorn, opened.entries]).toEqual([true, []])
  expect(lines).toEqual([
    ['repairing', { path: FIRST }],
    ['repaired', { path: FIRST, error: 'unexpected EOF' }],
  ])
  await closed(opened.wal)
})

const METADATA_TYPE_AT = 16 + 8 + 1
/** A metadata record with this content, and its type changed. */
async function renamed(type: number, metadata: Uint8Array): Promise<MemoryDisk> {
  const disk = new MemoryDisk()
  const wal = Wal.create({ disk, directory: DIRECTORY, metadata })
  await closed(wal)
  const { bytes } = disk.content(FIRST)
  expect(bytes[METADATA_TYPE_AT]).toBe(1)
  bytes[METADATA_TYPE_AT] = type
  return disk
}

test.each([
  ['an entry', 2, new Uint8Array(9).fill(0xff), 'wal: record cannot be decoded'],
  ['a state', 3, new Uint8Array(9).fill(0xff), 'wal: record cannot be decoded'],
  ['a state of 34 bytes', 3, new Uint8Array(34).fill(8), 'wal: record cannot be decoded'],
  ['a snapshot', 5, new Uint8Array(9).fill(0xff), 'wal: record cannot be decoded'],
  ['an unknown type', 9, new Uint8Array(9), 'unexpected block type 9'],
])('an invalid record for %s is rejected with its location', async (_, type, metadata, reason) => {
  const disk = await renamed(type, metadata)
  const read = () => readWal({ disk, directory: DIRECTORY, from: BEGINNING })
  expect(read).toThrow(reason)
  expect(read).toThrow(`${FIRST} at offset`)
})

test('a WAL without metadata is rejected', async () => {
  // An entry with index 1 and term 1, as encoded fields.
  const disk = await renamed(2, Uint8Array.of(8, 0, 16, 1, 24, 1))
  const open = () => Wal.open({ disk, directory: DIRECTORY, from: BEGINNING })
  expect(open).toThrow('wal: no metadata found')
})

test('a record of which only the first sector was written is torn, wherever the sector ends', async () => {
  const places = new Set<number>()
  for (let length = 340; length < 420; length += 8) {
    const { wal, disk } = createWal({ segmentBytes: 4096 })
    await saved(wal, { entries: [entryAt(1, 'a'.repeat(length))] })
    const { offset = 0, bytes = 0 } = disk.writes.at(-1) ?? {}
    const start = offset + bytes
    await saved(wal, { entries: [entryAt(2, 'b'.repeat(600))] })
    await closed(wal)
    const sectorEnd = start - (start % 512) + 512
    disk.content(FIRST).bytes.fill(0, sectorEnd)
    const opened = Wal.open({ disk, directory: DIRECTORY, from: BEGINNING, segmentBytes: 4096 })
    expect([opened.isTorn, shown(opened.entries).length], `${sectorEnd - start} bytes`).toEqual([
      true,
      1,
    ])
    places.add(sectorEnd - start)
    await closed(opened.wal)
  }
  expect(places.has(8) || places.has(16)).toBe(true)
})

test('the snapshot scan rejects invalid records', async () => {
  for (const type of [3, 5]) {
    const disk = await renamed(type, new Uint8Array(9).fill(0xff))
    expect(() => validSnapshots({ disk, directory: DIRECTORY })).toThrow('cannot be decoded')
  }
  const { wal, disk } = createWal()
  await closed(wal)
  disk.content(FIRST).bytes[METADATA_TYPE_AT - 1] = 0xff
  expect(() => validSnapshots({ disk, directory: DIRECTORY })).toThrow('cannot be decoded')
})

test('segments are sorted by name, and other files are ignored', () => {
  const names = [
    [2, 9],
    [10, 40],
    [1, 7],
    [1, 5],
  ].map(([sequence = 0, index = 0]) => segmentName(sequence, logIndex(index)).name)
  const others = [
    '0.tmp',
    `${names[0]}.broken`,
    `x${names[0]}`,
    `${'f'.repeat(16)}-${'0'.repeat(16)}.wal`,
  ]
  const segments = segmentsAmong([...names, ...others])
  expect(segments.map(({ sequence, index }) => [sequence, index])).toEqual([
    [1, 5],
    [1, 7],
    [2, 9],
    [10, 40],
  ])
})

test('opening a WAL makes the names of its segments durable', async () => {
  const { wal, disk } = createWal()
  await closed(wal)
  const syncDirectory = vi.spyOn(disk, 'syncDirectory')
  await closed(Wal.open({ disk, directory: DIRECTORY, from: BEGINNING }).wal)
  expect(syncDirectory).toHaveBeenCalledWith(DIRECTORY)
})

test('on a nearly full disk, only the torn record is set aside', async () => {
  const { wal, disk } = createWal()
  await saved(wal, { entries: [entryAt(1, 'intact')] })
  await saved(wal, { entries: [entryAt(2, 'torn record')] })
  await closed(wal)
  const content = disk.content(FIRST)
  content.bytes = content.bytes.slice(0, content.bytes.findLastIndex((byte) => byte !== 0) - 3)
  disk.freeBytes = 1000
  const opened = Wal.open({ disk, directory: DIRECTORY, from: BEGINNING })
  const copy = Buffer.from(disk.read(`${FIRST}.broken`))
  expect([opened.entries.length, copy.includes('intact'), copy.includes('torn')]).toEqual([
    1,
    false,
    true,
  ])
  await closed(opened.wal)
})
