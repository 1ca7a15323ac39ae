// Goal: no segment file, segment list or snapshot stream crashes or hangs the member, and a corrupt file or stream never
// yields other rows than those that were written. Method: seeded mutations of a backend with sealed segments, an open
// one and deleted rows; FUZZ_CASES sets their number.
import { beforeAll, expect, test } from 'vitest'
import { crc32c } from '../../../src/base/bytes/crc32c.js'
import type { EngineEntry, KeyValueEngine } from '../../../src/ports/key-value-engine.js'
import { BackendView, engineEntries, flattened } from '../../../src/store/backend/backend-view.js'
import { promised, promisedVoid } from '../../../src/store/backend/promised.js'
import { loadSnapshot } from '../../../src/store/backend/snapshot-loader.js'
import { createSnapshotBody } from '../../../src/store/backend/snapshot-stream.js'
import { CorruptSegment } from '../../../src/store/segments/corrupt-segment.js'
import {
  claimedRecordBytes,
  SEGMENT_HEADER_BYTES,
} from '../../../src/store/segments/segment-format.js'
import { SEGMENT_LIST_RANGE } from '../../../src/store/segments/segment-list.js'
import { compacted, flushed, openFixture, put, remove } from '../../store/backend/store-fixture.js'
import { SimulatedEngines } from '../simulation/world/engine.js'
import { CASES, mutations } from './fuzz.js'

const newEngines = () => new SimulatedEngines(queueMicrotask, () => false, { segmentBytes: 200 })
const newEngine = (): Promise<KeyValueEngine> => promised((done) => newEngines().open('x', done))

const files = new Map<number, Buffer>()
const list: EngineEntry[] = []
let stream: Buffer
let rows: string

/** Reads all rows, and all files as a snapshot does. */
async function rowsIn(engine: KeyValueEngine): Promise<string> {
  const view = await BackendView.open(engine)
  let found = ''
  for await (const { key, value } of flattened(view.entries('key'))) found += `${key}=${value}\n`
  for (const segment of view.segments) for await (const _ of view.fileChunks(segment));
  return found
}

async function engineOf(contents: ReadonlyMap<number, Buffer>, entries: readonly EngineEntry[]) {
  const engine = await newEngine()
  for (const [id, bytes] of contents) {
    await promisedVoid((done) => engine.segmentFiles.create(id, done))
    await promisedVoid((done) => engine.segmentFiles.write(id, [bytes], 0, done))
  }
  const batch = engine.batch()
  for (const { key, value } of entries) batch.put(key, value)
  await promisedVoid((done) => batch.write({ sync: true }, done))
  return engine
}

async function rowsOfStream(stream: Buffer): Promise<string> {
  const engine = await newEngine()
  async function* chunks() {
    yield* [stream.subarray(0, stream.length >> 1), stream.subarray(stream.length >> 1)]
  }
  await loadSnapshot(engine, chunks())
  return rowsIn(engine)
}

/** The error must be one that the code raises on purpose. */
function expectDeliberate(error: unknown): string {
  expect([TypeError, RangeError], String(error)).not.toContain((error as Error).constructor)
  return rows
}

beforeAll(async () => {
  const { backend, engine, store } = await openFixture({ engines: newEngines() })
  for (let count = 0; count < 10; count++) put(store, `key${count % 4}`, `value ${count}`)
  remove(store, 'key1')
  store.compact(8)
  await compacted(store)
  await flushed(backend)
  for (const [id, length] of engine.segmentFiles.list()) {
    files.set(id, Buffer.from(engine.segmentFiles.readSync({ id, offset: 0, length })))
  }
  for await (const entries of engineEntries(engine, SEGMENT_LIST_RANGE)) list.push(...entries)
  const body = createSnapshotBody(await BackendView.open(engine))
  const chunks: Uint8Array[] = []
  for (let chunk = await body.next(); chunk; chunk = await body.next()) chunks.push(chunk)
  stream = Buffer.concat(chunks)
  rows = await rowsIn(engine)
  expect(files.size).toBeGreaterThan(2)
  expect(list.length).toBeGreaterThan(files.size)
  expect(await rowsIn(await engineOf(files, list))).toBe(rows)
  expect(await rowsOfStream(stream)).toBe(rows)
})

test('a corrupt segment file is reported with its path, or has the right rows', async () => {
  for (const [id, file] of files) {
    for (const input of mutations([file], CASES / files.size)) {
      const engine = await engineOf(new Map(files).set(id, input), list)
      const found = await rowsIn(engine).catch((error: Error) => {
        expect(error).toBeInstanceOf(CorruptSegment)
        expect(error.message).toContain(`${engine.segmentFiles.pathOf(id)} at offset `)
        return rows
      })
      expect(found).toBe(rows)
    }
  }
})

test('a deleted row in the position of a live row is reported', async () => {
  // The first segment has three deleted rows and a live one, all of the same size.
  const file = files.get(1) as Buffer
  const size = claimedRecordBytes(file, SEGMENT_HEADER_BYTES)
  const at = (position: number): number => SEGMENT_HEADER_BYTES + position * size
  const shifted = Buffer.concat([file.subarray(0, at(0)), Buffer.alloc(size), file.subarray(at(0))])
  const repeated = Buffer.from(file).copyWithin(at(3), at(2), at(3)).fill(0, at(4))
  for (const input of [shifted, repeated]) {
    const engine = await engineOf(new Map(files).set(1, input), list)
    await expect(rowsIn(engine)).rejects.toThrow(CorruptSegment)
  }
})

test('any segment list is read or rejected', async () => {
  for (const [at, { key, value }] of list.entries()) {
    for (const input of mutations([Buffer.concat([key, value])], CASES / list.length)) {
      const entry = { key: input.subarray(0, key.length), value: input.subarray(key.length) }
      await rowsIn(await engineOf(files, list.with(at, entry))).catch(expectDeliberate)
    }
  }
})

test('a corrupt snapshot stream is rejected', async () => {
  for (const input of mutations([stream], CASES)) {
    const isIntact = stream.equals(input)
    const found = await rowsOfStream(input).catch((error) => void expectDeliberate(error))
    expect(found).toBe(isIntact ? rows : undefined)
  }
})

test('any snapshot stream with a valid checksum is read or rejected', async () => {
  for (const body of mutations([stream.subarray(0, -4)], CASES)) {
    const input = Buffer.concat([body, Buffer.alloc(4)])
    input.writeUInt32LE(crc32c(body), body.length)
    await rowsOfStream(input).catch(expectDeliberate)
  }
})
