/** Goal: a snapshot file has its final name only when it is complete. Method: an in-memory disk. */
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { chunksOf, measureChunks, wholeBytes } from '../../../src/base/bytes/large-bytes.js'
import { logIndex, memberId, term } from '../../../src/base/ids.js'
import { runAtOnce } from '../../../src/base/scheduling/sliced-work.js'
import type { Log } from '../../../src/ports/log.js'
import { readSnapshotFile } from '../../../src/store/snapshot/read-snapshot-file.js'
import {
  decodeSnapshotFile,
  decodeSnapshotHeader,
  encodeSnapshotFile,
  type LargeSnapshot,
  snapshotFileParts,
} from '../../../src/store/snapshot/snapshot-file.js'
import { SnapshotFiles } from '../../../src/store/snapshot/snapshot-files.js'
import { snapshotName } from '../../../src/store/snapshot/snapshot-name.js'
import { SnapshotFile } from '../../../src/wire/disk-messages.js'
import { Snapshot } from '../../../src/wire/raftpb.js'
import { diskError, MemoryDisk } from '../wal/memory-disk.js'

const DIRECTORY = 'member/snap'
const at = (index: number, inTerm = 1) => ({ index: logIndex(index), term: term(inTerm) })
const nameOf = (index: number, inTerm = 1): string => snapshotName(at(index, inTerm))
const snapshotOf = (index: number, inTerm = 1): Snapshot =>
  Snapshot.create({
    data: new TextEncoder().encode(`{"at":${index}}`),
    metadata: {
      ...at(index, inTerm),
      confState: {
        voters: [memberId(1n)],
        learners: [],
        votersOutgoing: [],
        learnersNext: [],
        autoLeave: false,
      },
    },
  })

let disk: MemoryDisk
let files: SnapshotFiles
let warn: ReturnType<typeof vi.fn<Log['warn']>>

beforeEach(() => {
  disk = new MemoryDisk()
  warn = vi.fn<Log['warn']>()
  const log = { isDebugEnabled: false, debug: vi.fn(), info: vi.fn(), warn, error: vi.fn() }
  files = new SnapshotFiles({ disk, directory: DIRECTORY, log })
  files.prepare()
})

const save = (snapshot: LargeSnapshot): Promise<Error | undefined> =>
  new Promise((resolve) => files.save(snapshot, resolve))
const put = (name: string, bytes = new Uint8Array(0)): void => {
  disk.files.set(`${DIRECTORY}/${name}`, { bytes, isLocked: false })
}

describe('a snapshot file', () => {
  test('round-trips', () => {
    expect(decodeSnapshotFile(encodeSnapshotFile(snapshotOf(7)))).toEqual(snapshotOf(7))
  })

  test.each([
    2 ** 20 - 20,
    2 ** 20,
    2 ** 20 + 1,
    2 ** 21 - 8,
    2 ** 21,
  ])('has the same bytes when %d bytes of data are written and read in chunks', async (bytes) => {
    const snapshot = { ...snapshotOf(7), data: new Uint8Array(bytes).map((_, at) => at % 251) }
    const data = runAtOnce(measureChunks(() => chunksOf(snapshot.data)))
    expect(await save({ ...snapshot, data })).toBeUndefined()
    const path = `${DIRECTORY}/${nameOf(7)}`
    expect(Buffer.compare(disk.read(path), encodeSnapshotFile(snapshot))).toBe(0)
    const read = readSnapshotFile(disk, path)
    expect(read.metadata).toEqual(snapshot.metadata)
    expect(Buffer.compare(wholeBytes(read.data), snapshot.data)).toBe(0)
  })

  test('that is large is verified when it is opened, and whenever its data is read', () => {
    const bytes = encodeSnapshotFile({ ...snapshotOf(7), data: new Uint8Array(1_100_000) })
    const read = (length = bytes.length) => {
      const readInto = (_: string, offset: number, target: Uint8Array): number => {
        target.set(bytes.subarray(offset, offset + target.length))
        return target.length
      }
      const stat = () => ({ kind: 'file', bytes: length }) as const
      return readSnapshotFile({ stat, readInto, read: () => expect.fail('read whole') }, 'file')
    }
    const { data } = read()
    expect(() => read(bytes.length - 1)).toThrow('cannot be decoded')
    for (const at of [...Array(16).keys(), 1_050_000, bytes.length - 1]) {
      bytes[at] = (bytes[at] as number) ^ 1
      expect(() => read(), `byte ${at}`).toThrow(/^snap: /)
      if (at === 1_050_000) expect(() => wholeBytes(data)).toThrow('crc mismatch')
      bytes[at] = (bytes[at] as number) ^ 1
    }
  })

  test('has a header that can describe more than 4 GiB', () => {
    const data = { length: 2 ** 33 + 5, crc: 1, chunks: () => [] }
    const [header = new Uint8Array(0)] = snapshotFileParts({ ...snapshotOf(7), data })
    expect(decodeSnapshotHeader(header)).toMatchObject({ dataBytes: data.length })
  })

  test('is not created when a later part cannot be written', async () => {
    const saved = save({ ...snapshotOf(7), data: new Uint8Array(2 ** 21) })
    disk.failure = diskError('NO_SPACE', DIRECTORY)
    expect([await saved, disk.list(DIRECTORY)]).toEqual([disk.failure, []])
  })

  test('no truncation or bit flip decodes to a different snapshot', () => {
    const bytes = encodeSnapshotFile(snapshotOf(7))
    for (let length = 0; length < bytes.length; length++) {
      expect(() => decodeSnapshotFile(bytes.slice(0, length))).toThrow(/^snap: /)
    }
    for (let bit = 0; bit < bytes.length * 8; bit++) {
      const flipped = bytes.slice()
      flipped[bit >> 3] = (flipped[bit >> 3] as number) ^ (1 << (bit & 7))
      // The checksum's fifth byte has unused bits.
      if (bit >= 44 && bit <= 46) expect(decodeSnapshotFile(flipped)).toEqual(snapshotOf(7))
      else expect(() => decodeSnapshotFile(flipped), `bit ${bit}`).toThrow(/^snap: /)
    }
  })

  test("errors match etcd's", () => {
    const data = Snapshot.encode(snapshotOf(1))
    const error = (bytes: Uint8Array): unknown => {
      try {
        return decodeSnapshotFile(bytes)
      } catch (thrown) {
        return thrown
      }
    }
    expect(error(new Uint8Array(0))).toMatchObject({
      code: 'EMPTY',
      message: 'snap: empty snapshot',
    })
    expect(error(SnapshotFile.encode({ crc: 0, data }))).toMatchObject({ code: 'EMPTY' })
    expect(error(SnapshotFile.encode({ crc: 9 }))).toMatchObject({ code: 'EMPTY' })
    const wrong = error(SnapshotFile.encode({ crc: 9, data }))
    expect(wrong).toMatchObject({ code: 'CRC_MISMATCH', message: 'snap: crc mismatch' })
    expect(error(Uint8Array.from([255]))).toMatchObject({ code: 'UNREADABLE' })
  })
})

describe('saving', () => {
  test('a file is written under a temporary name, then renamed and listed newest first', async () => {
    expect(await save(snapshotOf(9, 2))).toBeUndefined()
    expect(await save(snapshotOf(10, 2))).toBeUndefined()
    expect(disk.writes[0]?.path).toBe(`${DIRECTORY}/tmp.${nameOf(9, 2)}`)
    expect(files.list()).toEqual([
      '0000000000000002-000000000000000a.snap',
      '0000000000000002-0000000000000009.snap',
    ])
    expect(files.read(nameOf(9, 2))).toEqual(snapshotOf(9, 2))
  })

  test('a failed write or rename leaves nothing behind', async () => {
    disk.failure = diskError('NO_SPACE', 'x')
    expect(await save(snapshotOf(1))).toMatchObject({ code: 'NO_SPACE' })
    expect(disk.list(DIRECTORY)).toEqual([])
    disk.failure = undefined
    disk.rename = () => {
      throw diskError('IO', 'x')
    }
    expect(await save(snapshotOf(1))).toMatchObject({ code: 'IO' })
    expect(disk.list(DIRECTORY)).toEqual([])
  })

  test('a failed create is reported like a failed write', async () => {
    disk.open = () => {
      throw diskError('NO_SPACE', 'x')
    }
    expect(await save(snapshotOf(1))).toMatchObject({ code: 'NO_SPACE' })
  })

  test('an empty snapshot or two concurrent saves violate an invariant', () => {
    expect(() => files.save(Snapshot.create(), () => undefined)).toThrow('empty snapshot')
    files.save(snapshotOf(1), () => undefined)
    expect(() => files.save(snapshotOf(2), () => undefined)).toThrow('one snapshot')
  })
})

describe('the directory', () => {
  test('temporary files are removed at startup, and other files are kept', () => {
    for (const name of ['tmp123', 'db.tmp42', 'db', nameOf(1), '0000000000000001.snap.db'])
      put(name)
    expect(files.prepare()).toEqual(['db.tmp42', 'tmp123'])
    expect(disk.list(DIRECTORY)).toEqual([nameOf(1), '0000000000000001.snap.db', 'db'])
  })

  test('only unexpected files cause a warning', () => {
    for (const name of ['db', 'tmp1', nameOf(1), `${nameOf(2)}.broken`, 'letter.txt']) put(name)
    expect(files.list()).toEqual([nameOf(1)])
    expect(warn.mock.calls).toEqual([
      ['found unexpected non-snap file; skipping', { path: 'letter.txt' }],
    ])
  })

  test('purging keeps the newest (--max-snapshots) and the databases that belong to them', () => {
    for (const index of [1, 2, 3, 4]) put(nameOf(index))
    for (const index of [1, 2, 3]) put(`000000000000000${index}.snap.db`)
    expect(files.purge(9, logIndex(4))).toEqual([])
    expect(files.purge(2, logIndex(4))).toEqual([
      nameOf(2),
      nameOf(1),
      '0000000000000001.snap.db',
      '0000000000000002.snap.db',
    ])
    expect(files.purge(0, logIndex(4))).toEqual([])
    expect(files.list()).toEqual([nameOf(4), nameOf(3)])
  })

  test('purging keeps the snapshot that the WAL starts from, and newer unrecorded ones', () => {
    for (const index of [1, 2, 3]) put(nameOf(index))
    expect(files.purge(1, logIndex(2))).toEqual([nameOf(1)])
    expect(files.list()).toEqual([nameOf(3), nameOf(2)])
  })
})
