/**
 * Goal: a torn write is repaired, corruption is rejected, and there is no third outcome. Method:
 * every prefix and every bit flip of a small WAL, zeroed sectors, and the same in an earlier
 * segment.
 */
import { beforeAll, describe, expect, test } from 'vitest'
import { logIndex, term } from '../../../src/base/ids.js'
import { readWal } from '../../../src/store/wal/replay.js'
import { validSnapshots } from '../../../src/store/wal/valid-snapshots.js'
import { Wal } from '../../../src/store/wal/wal.js'
import { WalError, type WalErrorCode } from '../../../src/store/wal/wal-error.js'
import { MemoryDisk } from './memory-disk.js'
import {
  BEGINNING,
  closed,
  createWal,
  DIRECTORY,
  entryAt,
  saved,
  savedSnapshot,
  shown,
  snapshotAt,
  stateOf,
} from './wal-under-test.js'

const FIRST = `${DIRECTORY}/0000000000000000-0000000000000000.wal`

/** The length of a record, its type and checksum, and the length of its data. */
const HEAD_BYTES = 20

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

/** Frame borders: offsets at which a record ends, from the start of the file on. */
function bordersOf(bytes: Uint8Array): number[] {
  const borders = [0]
  for (let at = 0; at < bytes.length && bytes[at] !== 0; ) {
    const view = new DataView(bytes.buffer, bytes.byteOffset + at)
    at += 8 + view.getUint32(0, true) + ((bytes[at + 7] as number) & 7)
    borders.push(at)
  }
  return borders
}

/** A disk with one segment of the given content. */
function diskOf(bytes: Uint8Array): MemoryDisk {
  const disk = new MemoryDisk()
  disk.makeDirectory(DIRECTORY)
  disk.files.set(FIRST, { bytes, isLocked: false })
  return disk
}

type Outcome =
  | { readonly kind: 'opened'; readonly entries: readonly string[]; readonly isTorn: boolean }
  | { readonly kind: 'refused'; readonly code: WalErrorCode }

/** Opens, appends, and reopens: a WAL that opens must be usable. */
async function outcomeOf(disk: MemoryDisk, from = BEGINNING): Promise<Outcome> {
  try {
    const opened = Wal.open({ disk, directory: DIRECTORY, from, segmentBytes: 16_384 })
    const { entries, isTorn, wal } = opened
    const next = entryAt(wal.lastIndex + 1, 'after')
    await saved(wal, { entries: [next] })
    await closed(wal)
    const again = readWal({ disk, directory: DIRECTORY, from })
    expect(shown(again.entries)).toEqual(shown([...entries, next]))
    expect(again.isTorn).toBe(false)
    return { kind: 'opened', entries: shown(entries), isTorn }
  } catch (error) {
    if (!(error instanceof WalError)) throw error
    return { kind: 'refused', code: error.code }
  }
}

const ENTRIES = [1, 2, 3, 4, 5, 6].map((index) => entryAt(index, 'v'.repeat(index * 7)))
let used: Uint8Array
let borders: number[]

beforeAll(async () => {
  const { wal, disk } = createWal()
  for (const entry of ENTRIES) await saved(wal, { entries: [entry], hardState: stateOf(0) })
  await closed(wal)
  const whole = disk.read(FIRST)
  borders = bordersOf(whole)
  used = whole.slice(0, borders.at(-1))
})

/** The number of complete entries before an offset. */
const entriesBelow = (offset: number): number =>
  borders.filter((border, at) => border <= offset && at >= 4 && (at - 4) % 2 === 0).length

describe('a truncated WAL', () => {
  test('every prefix opens with its complete entries; the torn tail is truncated and backed up', async () => {
    const headEnd = borders[3] as number
    for (let length = headEnd; length <= used.length; length++) {
      const disk = diskOf(used.slice(0, length))
      const outcome = await outcomeOf(disk)
      const isTorn = !borders.includes(length)
      expect(outcome, `prefix of ${length}`).toEqual({
        kind: 'opened',
        entries: shown(ENTRIES.slice(0, entriesBelow(length))),
        isTorn,
      })
      const copy = disk.files.get(`${FIRST}.broken`)?.bytes
      expect(copy && hex(copy)).toBe(isTorn ? hex(used.subarray(0, length)) : undefined)
    }
  })

  test('a WAL without its initial snapshot record is rejected and not modified', async () => {
    for (let length = 0; length < (borders[3] as number); length++) {
      const disk = diskOf(used.slice(0, length))
      expect(await outcomeOf(disk)).toMatchObject({ kind: 'refused', code: 'SNAPSHOT_NOT_FOUND' })
      expect(hex(disk.read(FIRST))).toBe(hex(used.subarray(0, length)))
      expect(disk.list(DIRECTORY).length).toBe(1)
    }
  })

  test('a read-only open skips the torn tail and modifies nothing', () => {
    const disk = diskOf(used.slice(0, used.length - 3))
    const contents = readWal({ disk, directory: DIRECTORY, from: BEGINNING })
    expect(contents).toMatchObject({ isTorn: true, entries: ENTRIES })
    expect(disk.read(FIRST).length).toBe(used.length - 3)
  })

  test('a zero length ends the WAL, and later bytes are zeroed on open', async () => {
    const border = borders[6] as number
    const bytes = new Uint8Array(8192)
    bytes.set(used.subarray(0, border))
    bytes.fill(0x77, 1024, 1600)
    const disk = diskOf(bytes)
    const { wal, entries } = Wal.open({ disk, directory: DIRECTORY, from: BEGINNING })
    expect(entries).toEqual(ENTRIES.slice(0, entriesBelow(border)))
    expect(
      disk
        .read(FIRST)
        .subarray(border)
        .every((byte) => byte === 0),
    ).toBe(true)
    await closed(wal)
  })
})

describe('a corrupt WAL', () => {
  test('a zeroed length with data later in the same sector is rejected as corruption', async () => {
    for (const border of borders.slice(3, -1)) {
      // A length at the very end of a sector may have been lost with that sector.
      if (border % 512 === 504) continue
      const bytes = new Uint8Array(used.length + 1024)
      bytes.set(used)
      bytes.fill(0, border, border + 8)
      const disk = diskOf(bytes)
      expect(await outcomeOf(disk)).toEqual({ kind: 'refused', code: 'BAD_LENGTH' })
      expect(hex(disk.read(FIRST))).toBe(hex(bytes))
    }
  })

  test('a bit flip is either rejected or leaves the entries and their order unchanged', async () => {
    const answers = new Map<string, number>()
    // The format's checksum does not cover a record's type: docs/internals/formats/wal.md says what that can do.
    const types = new Set(borders.map((border) => border + 9))
    /** The frame header and the fields before the data, where each bit has a different meaning. */
    const isHead = (at: number): boolean =>
      borders.some((border) => at >= border && at < border + HEAD_BYTES)
    for (let bit = 0; bit < used.length * 8; bit++) {
      const at = bit >> 3
      if (types.has(at) || (!isHead(at) && bit % 8 !== at % 8)) continue
      const bytes = new Uint8Array(used.length + 1024)
      bytes.set(used)
      bytes[bit >> 3] = (bytes[bit >> 3] as number) ^ (1 << (bit & 7))
      const outcome = await outcomeOf(diskOf(bytes))
      const answer = outcome.kind === 'refused' ? outcome.code : 'opened'
      answers.set(answer, (answers.get(answer) ?? 0) + 1)
      // Padding is outside the checksum; entries must never be dropped or changed.
      if (outcome.kind === 'opened') expect(outcome.entries, `bit ${bit}`).toEqual(shown(ENTRIES))
    }
    expect(answers.get('RECORD_CRC_MISMATCH')).toBeGreaterThan(500)
    expect(answers.get('RECORD_TOO_LONG')).toBeGreaterThan(100)
  })

  test.each([
    ['flags that do not match its length', 7, 0x81],
    ['flags without their marker bit', 7, 0x01],
    ['no leading type field', 8, 0x10],
    ['a type below the valid range', 9, 0],
    ['a type above the valid range', 9, 6],
    ['no checksum after the type', 10, 0x18],
  ])('a truncated last record with %s is rejected', async (_what, at, byte) => {
    // A record with padding, whose length is in its flags.
    const start = borders.slice(3).find((border) => ((used[border + 7] ?? 0) & 7) > 1) ?? 0
    const bytes = used.slice(0, start + 30)
    expect(await outcomeOf(diskOf(bytes.slice()))).toMatchObject({ isTorn: true })
    bytes[start + at] = byte
    expect(await outcomeOf(diskOf(bytes))).toMatchObject({ kind: 'refused' })
  })

  test('a bit flip in a value is rejected when records follow it', async () => {
    const bytes = used.slice()
    const at = (borders[5] as number) + 30
    bytes[at] = (bytes[at] as number) ^ 1
    const disk = diskOf(bytes)
    expect(await outcomeOf(disk)).toEqual({ kind: 'refused', code: 'RECORD_CRC_MISMATCH' })
    expect(hex(disk.read(FIRST))).toBe(hex(bytes))
  })
})

describe('a record that spans several sectors', () => {
  const big = entryAt(1, 'z'.repeat(3000))

  async function bigLog(): Promise<{ bytes: Uint8Array; start: number; end: number }> {
    const { wal, disk } = createWal()
    await saved(wal, { entries: [big] })
    await closed(wal)
    const bytes = disk.read(FIRST)
    const found = bordersOf(bytes)
    return { bytes, start: found[3] as number, end: found[4] as number }
  }

  test('is truncated as torn if one sector is zero', async () => {
    const { bytes, end } = await bigLog()
    for (let sector = 512; sector + 512 < end; sector += 512) {
      const torn = bytes.slice()
      torn.fill(0, sector, sector + 512)
      const outcome = await outcomeOf(diskOf(torn))
      expect(outcome).toEqual({ kind: 'opened', entries: [], isTorn: true })
    }
  })

  test('is rejected if a sector has garbage or is only partly zero', async () => {
    const { bytes } = await bigLog()
    const garbage = bytes.slice().fill(0xa5, 1024, 1536)
    expect(await outcomeOf(diskOf(garbage))).toMatchObject({ code: 'RECORD_CRC_MISMATCH' })
    const hole = bytes.slice().fill(0, 1024, 1535)
    expect(await outcomeOf(diskOf(hole))).toMatchObject({ code: 'RECORD_CRC_MISMATCH' })
  })

  test('is corrupt, not torn, if its length contradicts its content', async () => {
    const { bytes, start, end } = await bigLog()
    const long = bytes.slice(0, end)
    long[start + 2] = 1
    expect(await outcomeOf(diskOf(long))).toMatchObject({ code: 'RECORD_TOO_LONG' })
    expect(() => readWal({ disk: diskOf(long), directory: DIRECTORY, from: BEGINNING })).toThrow(
      /^wal: max entry size limit exceeded, recBytes: \d+, fileSize\(\d+\) - offset\(\d+\)/,
    )
  })
})

describe('several segments', () => {
  async function segmentsLog(): Promise<MemoryDisk> {
    const { wal, disk } = createWal({ segmentBytes: 400 })
    for (let index = 1; index <= 9; index++) {
      await saved(wal, { entries: [entryAt(index, 'x'.repeat(150))], hardState: stateOf(index) })
      if (index === 4) await savedSnapshot(wal, snapshotAt(3))
    }
    await savedSnapshot(wal, snapshotAt(9))
    await closed(wal)
    return disk
  }

  test('a torn record is corruption in any segment but the last', async () => {
    const disk = await segmentsLog()
    const content = disk.content(FIRST)
    content.bytes = content.bytes.slice(0, -5)
    expect(await outcomeOf(disk)).toEqual({ kind: 'refused', code: 'TORN' })
    expect(() => validSnapshots({ disk, directory: DIRECTORY })).toThrow('unexpected EOF')
  })

  test('a segment that lost its last record breaks the CRC chain', async () => {
    const disk = await segmentsLog()
    const content = disk.content(FIRST)
    content.bytes = content.bytes.slice(0, bordersOf(content.bytes).at(-2))
    expect(await outcomeOf(disk)).toEqual({ kind: 'refused', code: 'CHAIN_CRC_MISMATCH' })
    expect(() => validSnapshots({ disk, directory: DIRECTORY })).toThrow('wal: crc mismatch')
  })

  test('a last segment that lost its header records gets new ones', async () => {
    const disk = await segmentsLog()
    const last = disk.list(DIRECTORY).at(-1)
    const content = disk.content(`${DIRECTORY}/${last}`)
    const found = bordersOf(content.bytes)
    for (const length of [0, 9, found[1], (found[1] as number) + 9, found[2], found[3]]) {
      const copy = new MemoryDisk()
      for (const path of disk.directories) copy.directories.add(path)
      for (const [path, { bytes }] of disk.files) copy.files.set(path, { bytes, isLocked: false })
      copy.content(`${DIRECTORY}/${last}`).bytes = content.bytes.slice(0, length)
      expect(await outcomeOf(copy)).toMatchObject({ kind: 'opened' })
      const alone = readWal({
        disk: copy,
        directory: DIRECTORY,
        from: { index: logIndex(9), term: term(1) },
      })
      expect(alone.metadata).toBeDefined()
    }
  })

  test('valid snapshots are those at or below the last commit index', async () => {
    const disk = await segmentsLog()
    const indexes = (): number[] =>
      validSnapshots({ disk, directory: DIRECTORY }).map(({ index }) => index)
    expect(indexes()).toEqual([0, 3, 9])
    const { wal } = Wal.open({ disk, directory: DIRECTORY, from: BEGINNING })
    await saved(wal, { entries: [entryAt(10)] })
    await savedSnapshot(wal, snapshotAt(10))
    await closed(wal)
    expect(indexes()).toEqual([0, 3, 9])
    const tail = disk.content(`${DIRECTORY}/${disk.list(DIRECTORY).at(-1)}`)
    const end = bordersOf(tail.bytes).at(-1) as number
    const whole = tail.bytes
    tail.bytes = whole.slice(0, end - 3)
    expect(indexes()).toEqual([0, 3, 9])
    tail.bytes = whole.slice()
    tail.bytes[end - 5] = (whole[end - 5] as number) ^ 4

    expect(() => indexes()).toThrow('walpb: crc mismatch')
  })
})

describe('inconsistent records with valid checksums', () => {
  async function append(write: (wal: Wal) => Promise<void>): Promise<MemoryDisk> {
    const { wal, disk } = createWal()
    await write(wal)
    await closed(wal)
    return disk
  }

  test('a gap between entries is rejected', async () => {
    const disk = await append(async (wal) => {
      await saved(wal, { entries: [entryAt(1)] })
      await savedSnapshot(wal, snapshotAt(7))
      await saved(wal, { entries: [entryAt(8)] })
    })
    expect(await outcomeOf(disk)).toEqual({ kind: 'refused', code: 'ENTRY_GAP' })
    expect(await outcomeOf(disk, { index: logIndex(7), term: term(1) })).toMatchObject({
      kind: 'opened',
    })
  })

  test('conflicting metadata records are rejected', async () => {
    const one = createWal({ segmentBytes: 100 })
    await saved(one.wal, { entries: [entryAt(1, 'x'.repeat(100))] })
    await saved(one.wal, { entries: [entryAt(2)] })
    await closed(one.wal)
    const second = one.disk.list(DIRECTORY)[1] as string
    const other = new MemoryDisk()
    const metadata = Uint8Array.from([8, 9])
    const wal = Wal.create({ disk: other, directory: DIRECTORY, metadata })
    await closed(wal)
    // The running checksum is 0 only at the start, so a restarted log chains to an empty first
    // segment.
    one.disk.content(FIRST).bytes = new Uint8Array(8)
    one.disk.content(`${DIRECTORY}/${second}`).bytes = other.read(FIRST)
    expect(await outcomeOf(one.disk)).toMatchObject({ kind: 'opened' })
    const joined = new Uint8Array(1024)
    const both = [createWal().disk.read(FIRST), other.read(FIRST)].map((bytes) =>
      bytes.slice(0, bordersOf(bytes).at(-1)),
    )
    joined.set(both[0] as Uint8Array)
    const chained = (both[1] as Uint8Array).slice(bordersOf(both[1] as Uint8Array)[1])
    joined.set(chained, (both[0] as Uint8Array).length)
    expect(await outcomeOf(diskOf(joined))).toMatchObject({ kind: 'refused' })
  })
})
