// Goal: a running WAL is read in bounded steps, up to its durable end, and corruption never yields
// other entries. Method: small segments on an in-memory disk; every byte is corrupted in turn.
import { expect, test } from 'vitest'
import { logIndex } from '../../../src/base/ids.js'
import type { Wal } from '../../../src/store/wal/wal.js'
import type { ReadResult } from '../../../src/store/wal/wal-reader.js'
import type { Entry } from '../../../src/wire/raftpb.js'
import { createWal, DIRECTORY, entryAt, saved, shown, stateOf } from './wal-under-test.js'

/** As large as a real member id, which tells a hard state with a corrupt type from an entry. */
const VOTE = 0x8e9e05c52164694dn
const ENTRIES = Array.from({ length: 9 }, (_, at) => entryAt(at + 1, 'x'.repeat(at * at)))

async function filledWal() {
  const { wal, disk } = createWal({ segmentBytes: 256 })
  for (const entry of ENTRIES)
    await saved(wal, { entries: [entry], hardState: stateOf(entry.index, 1, VOTE) })
  return { wal, disk }
}

async function readAll({ reader }: Wal, bufferBytes = 100): Promise<readonly string[] | 'failed'> {
  const entries: Entry[] = []
  const visitor = { onEntry: (entry: Entry) => entries.push(entry) }
  for (let position = reader.startFor(logIndex(0)); position !== undefined; ) {
    const from = position
    const result = await new Promise<ReadResult>((done) =>
      reader.read(from, new Uint8Array(bufferBytes), visitor, done),
    )
    if (result.kind === 'failed') break
    if (result.isAtEnd) return shown(entries)
    position = result.next
  }
  return 'failed'
}

test.each([1, 8, 100, 100_000])('a buffer of %i bytes reads all segments', async (bytes) => {
  const { wal, disk } = await filledWal()
  expect(disk.list(DIRECTORY).length).toBeGreaterThan(2)
  expect(await readAll(wal, bytes)).toEqual(shown(ENTRIES))
})

test('a write in flight is not read', async () => {
  const { wal, disk } = createWal()
  await saved(wal, { entries: [entryAt(1)] })
  disk.isHolding = true
  const saving = saved(wal, { entries: [entryAt(2)] })
  expect(await readAll(wal)).toEqual(shown([entryAt(1)]))
  disk.release()
  await saving
  expect(await readAll(wal)).toEqual(shown([entryAt(1), entryAt(2)]))
})

test('a flipped bit fails the read, or changes no entry', async () => {
  const { wal, disk } = await filledWal()
  for (const name of disk.list(DIRECTORY)) {
    const { bytes } = disk.content(`${DIRECTORY}/${name}`)
    for (const [at, byte] of bytes.slice(0, 400).entries()) {
      bytes[at] = byte ^ (1 << (at % 7))
      expect(['failed', shown(ENTRIES)]).toContainEqual(await readAll(wal))
      bytes[at] = byte
    }
  }
})

test.each([0, 1, -1])('a segment that ends early fails the read (segment %i)', async (at) => {
  const { wal, disk } = await filledWal()
  disk.content(`${DIRECTORY}/${disk.list(DIRECTORY).at(at)}`).bytes.fill(0, 40)
  expect(await readAll(wal)).toBe('failed')
})

test('a missing segment has no start', async () => {
  const { wal, disk } = await filledWal()
  disk.remove(`${DIRECTORY}/${disk.list(DIRECTORY)[1]}`)
  expect(wal.reader.startFor(logIndex(1))).toBeUndefined()
  expect(wal.reader.startFor(logIndex(9))).toBeDefined()
})
