// Goal: replay returns what the records contain, and reports corruption with its location. The
// snapshot scan agrees with it. Method: segments assembled record by record.
import { describe, expect, test } from 'vitest'
import { logIndex, memberId, term } from '../../../src/base/ids.js'
import { decodeRecord, readWal } from '../../../src/store/wal/replay.js'
import { validSnapshots } from '../../../src/store/wal/valid-snapshots.js'
import { Entry, HardState } from '../../../src/wire/raftpb.js'
import type { MemoryDisk } from './memory-disk.js'
import { diskWith, frameOf, OPENING, type PlainRecord, pathOf, records } from './segment-bytes.js'
import { DIRECTORY, METADATA } from './wal-under-test.js'

const { chain, entry, metadata, snapshot, state } = records
const read = (disk: MemoryDisk, index = 0, inTerm = 0) =>
  readWal({ disk, directory: DIRECTORY, from: { index: logIndex(index), term: term(inTerm) } })
const snapshotsOf = (disk: MemoryDisk) =>
  validSnapshots({ disk, directory: DIRECTORY }).map(({ index }) => index)
const OPENING_BYTES = diskWith(OPENING).read(pathOf(0)).length
const NEXT = [chain, metadata()]

function failureOf(work: () => unknown): unknown {
  try {
    return { kind: 'no failure', result: work() }
  } catch (error) {
    return error
  }
}

/** The error for corruption in the first record after the initial ones. */
const damage = (code: string, text = '') => ({
  code,
  message: expect.stringContaining(`${text} (${pathOf(0)} at offset ${OPENING_BYTES})`),
})

describe('a corrupt record', () => {
  const unreadable = frameOf({ type: 2, crc: 1, data: Uint8Array.of(1, 2, 3) }).fill(0xff, 8)

  test.each([
    ['BAD_RECORD', unreadable],
    ['RECORD_CRC_MISMATCH', { ...state(1), crc: 1 }],
    ['RECORD_CRC_MISMATCH', { ...snapshot(1), crc: 1 }],
    ['CHAIN_CRC_MISMATCH', { ...chain, crc: 1 }],
  ])('is rejected with %s, its file and its offset', (code, record) => {
    const disk = diskWith([...OPENING, record, state(1)])
    expect(failureOf(() => read(disk))).toMatchObject(damage(code))
    expect(failureOf(() => snapshotsOf(disk))).toMatchObject(damage(code))
  })

  test('keeps the decoding error as its cause', () => {
    for (const record of [unreadable, { type: 2, data: Uint8Array.of(0xff) }]) {
      const failure = failureOf(() => read(diskWith([...OPENING, record])))
      expect(failure).toMatchObject({ code: 'BAD_RECORD', cause: { name: 'WireError' } })
    }
  })

  test('is detected by replay, not by the snapshot scan, if it is an entry', () => {
    const disk = diskWith([...OPENING, { ...entry(1), crc: 1 }])
    expect(snapshotsOf(disk)).toEqual([0])
    expect(failureOf(() => read(disk))).toMatchObject(damage('RECORD_CRC_MISMATCH'))
  })

  test("with an excessive length is rejected with etcd's message", () => {
    const frame = frameOf({ type: 2, crc: 1, data: Uint8Array.of(1, 2, 3) })
    frame[1] = 1
    const size = OPENING_BYTES + 24
    const text =
      'wal: max entry size limit exceeded, recBytes: 265, ' +
      `fileSize(${size}) - offset(${OPENING_BYTES}) - padBytes(7) = entryLimit(17)`
    const failure = failureOf(() => read(diskWith([...OPENING, frame])))
    expect(failure).toMatchObject(damage('RECORD_TOO_LONG', text))
  })

  test('with invalid flags in its length is rejected', () => {
    const frame = frameOf({ type: 4, crc: 1 })
    frame[7] = 0x40
    expect(failureOf(() => read(diskWith([...OPENING, frame])))).toMatchObject(damage('BAD_LENGTH'))
  })
})

describe('a partially written record', () => {
  const whole = frameOf({ ...entry(1, 1, 'x'.repeat(1500)), crc: 1 })
  const withHole = whole.slice().fill(0, 512 - OPENING_BYTES, 1024 - OPENING_BYTES)

  test.each([
    ['its end', whole.subarray(0, 100), 'TORN'],
    ['all but its length', whole.subarray(0, 8), 'TORN'],
    ['a sector', withHole, 'RECORD_CRC_MISMATCH'],
  ])('without %s ends the last segment, and is corruption in any other', (_, bytes, code) => {
    expect(read(diskWith([...OPENING, bytes]))).toMatchObject({ entries: [], isTorn: true })
    expect(snapshotsOf(diskWith([...OPENING, bytes]))).toEqual([0])
    expect(failureOf(() => read(diskWith([...OPENING, bytes], NEXT)))).toMatchObject(damage(code))
  })

  test('hides the snapshots after it', () => {
    expect(snapshotsOf(diskWith([...OPENING, withHole, snapshot(1), state(1)]))).toEqual([0])
  })

  test.each([8, 100])('fails the snapshot scan in an older segment (%i bytes)', (bytes) => {
    const disk = diskWith([...OPENING, whole.subarray(0, bytes)], NEXT)
    expect(failureOf(() => snapshotsOf(disk))).toMatchObject(damage('TORN'))
  })

  test('is distinguished from a record whose data is zeros', () => {
    const disk = diskWith([...OPENING, entry(1, 1, '\0'.repeat(1500)), snapshot(1), state(1)])
    expect(read(disk)).toMatchObject({ lastIndex: 1, isTorn: false })
    expect(snapshotsOf(disk)).toEqual([0, 1])
  })
})

describe('records with valid checksums', () => {
  const refusalOf = (record: PlainRecord) => failureOf(() => read(diskWith([...OPENING, record])))

  test('of an unknown type are rejected', () => {
    expect(refusalOf({ type: 9 })).toMatchObject({
      code: 'UNKNOWN_RECORD',
      message: expect.stringMatching(/^unexpected block type 9 /),
    })
  })

  test('are rejected if they exceed the maximum length of a hard state', () => {
    // Term, vote and commit index of ten bytes each.
    const longest = ['08', '10', '18'].map((tag) => `${tag}81${'80'.repeat(8)}00`).join('')
    const stateIn = (hex: string) => ({ type: 3, data: Buffer.from(hex, 'hex') })
    expect(read(diskWith([...OPENING, stateIn(longest)])).hardState?.commit).toBe(1)
    expect(refusalOf(stateIn(`${longest}1801`))).toMatchObject({ code: 'BAD_RECORD' })
  })

  test.each([
    ['in one byte', METADATA.with(3, 9)],
    ['by an extra byte', Uint8Array.of(...METADATA, 0)],
  ])('are rejected if their metadata differs %s', (_, other) => {
    expect(refusalOf(metadata(other))).toMatchObject({ code: 'METADATA_CONFLICT' })
  })

  test('set the last index from a snapshot beyond the entries', () => {
    const disk = diskWith([...OPENING, entry(1), entry(2), snapshot(7), snapshot(1)])
    expect(read(disk).lastIndex).toBe(7)
  })

  test('keep the entries that follow the starting snapshot', () => {
    const disk = diskWith([...OPENING, entry(6), entry(7), snapshot(5)])
    expect(read(disk, 5, 1)).toMatchObject({ entries: [{ index: 6 }, { index: 7 }], lastIndex: 7 })
    expect(read(disk, 6, 1).isSnapshotFound).toBe(false)
  })
})

test('the error for a missing WAL file names the wanted entry', () => {
  const disk = diskWith(OPENING, NEXT)
  const text = (wanted: string) =>
    `wal: file not found: no files in ${DIRECTORY} that contain ${wanted} and all later entries without a gap`
  disk.remove(pathOf(0))
  expect(() => read(disk, 4)).toThrow(text('entry 5'))
  expect(validSnapshots({ disk, directory: DIRECTORY, from: logIndex(4) })).toEqual([])
  disk.remove(pathOf(1))
  expect(() => read(disk, 4)).toThrow(text('any entry'))
})

test('a disk or programming error is not reported as corruption', () => {
  const failure = new Error('not of the log')
  const fail = (): never => {
    throw failure
  }
  const disk = diskWith(OPENING, NEXT)
  const readFile = disk.read.bind(disk)
  disk.read = (path) => (path === pathOf(1) ? fail() : readFile(path))
  const readPart = disk.readInto.bind(disk)
  disk.readInto = (path, ...part) => (path === pathOf(1) ? fail() : readPart(path, ...part))
  expect(failureOf(() => read(disk))).toBe(failure)
  expect(failureOf(() => snapshotsOf(disk))).toBe(failure)
  expect(failureOf(() => decodeRecord(fail, METADATA))).toBe(failure)
})

test.each([
  ['a hard state as an entry', 2, HardState.encode({ term: term(2), vote: memberId(2n ** 50n) })],
  ['an empty entry as a hard state', 3, Entry.encode({ term: term(2), index: logIndex(1) })],
])('a flipped record type that marks %s is rejected', (_, type, data) => {
  expect(failureOf(() => read(diskWith([...OPENING, { type, data }])))).toMatchObject({
    code: 'BAD_RECORD',
  })
})
