// Goal: the backend exports a complete and valid bbolt file. Method: random data in the real
// engine, including empty buckets, values larger than a page and three-level trees; the reader
// reads the file back, and each page must be reachable exactly once, as bbolt's check requires.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import fc from 'fast-check'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { encodeRowKey } from '../../../src/core/mvcc/row-key.js'
import { LevelEngines } from '../../../src/platform/leveldb/level-engines.js'
import type { DatabaseFile } from '../../../src/ports/key-value-engine.js'
import { BackendView } from '../../../src/store/backend/backend-view.js'
import { BUCKETS, type Bucket, engineKey } from '../../../src/store/backend/buckets.js'
import { createDatabaseFile } from '../../../src/store/backend/database-file.js'
import { promised } from '../../../src/store/backend/promised.js'
import type { StoreSnapshot } from '../../../src/store/backend/snapshot-stream.js'
import { checkDatabase } from '../../../src/store/bolt/bolt-check.js'
import { BoltFile } from '../../../src/store/bolt/bolt-file.js'
import { rowsOf } from '../../core/mvcc/plain-hash.js'
import { completed, openNamed } from '../../suites/contract/key-value-engine.contract.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import { compacted, defer, openFixture, put, remove } from './store-fixture.js'

const TMP = join(import.meta.dirname, '../../../.tmp')
let directory = ''
beforeEach(() => {
  mkdirSync(TMP, { recursive: true })
  directory = mkdtempSync(join(TMP, 'database-file-'))
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

type Row = readonly [bucket: Bucket, key: string | Uint8Array, value: Uint8Array]
const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1')

async function wholeFile(file: DatabaseFile): Promise<Buffer> {
  const parts: Uint8Array[] = []
  for (let part = await file.next(); part !== undefined; part = await file.next())
    parts.push(part.slice())
  file.close()
  const whole = Buffer.concat(parts)
  expect(whole.length).toBe(file.bytes)
  return whole
}

async function check(rows: readonly Row[]): Promise<void> {
  const engines = new LevelEngines(mkdtempSync(join(directory, 'engines-')))
  const engine = await openNamed(engines, 'store')
  const batch = engine.batch()
  for (const [bucket, key, value] of rows) batch.put(engineKey(bucket, Buffer.from(key)), value)
  await completed((done) => batch.write({ sync: false }, done))
  const whole = await wholeFile(await createDatabaseFile(await BackendView.open(engine), defer))
  await completed((done) => engine.close(done))
  const file = new BoltFile((offset, bytes) => whole.subarray(offset, offset + bytes), whole.length)
  expect(file.buckets()).toEqual([...BUCKETS])
  for (const bucket of BUCKETS) {
    const wanted = new Map(
      rows
        .filter(([of]) => of === bucket)
        .map(([, key, value]) => [latin1(Buffer.from(key)), value]),
    )
    const found = [...file.entries(bucket)].map(({ key, value }) => [latin1(key), latin1(value)])
    const sorted = [...wanted].sort(([a], [b]) => (a < b ? -1 : 1))
    expect(found).toEqual(sorted.map(([key, value]) => [key, latin1(value)]))
  }
  expect(checkDatabase(file)).toEqual([])
}

test('random data round-trips, and each page is reachable exactly once', async () => {
  const row = fc.tuple(
    fc.constantFrom(...BUCKETS),
    fc.uint8Array({ minLength: 1, maxLength: 40 }),
    fc.oneof(
      fc.uint8Array({ maxLength: 300 }),
      fc.nat(20_000).map((size) => new Uint8Array(size)),
    ),
  )
  await fc.assert(fc.asyncProperty(fc.array(row, { maxLength: 120 }), check), { numRuns: 25 })
})

test('a three-level tree round-trips', async () => {
  // A leaf page holds about 28 of these rows, and a branch page the keys of 80 pages.
  const rows = Array.from(
    { length: 6000 },
    (_, at): Row => ['key', `${String(at).padStart(8, '0')}_of_a_long_name`, new Uint8Array(100)],
  )
  await check(rows)
})

test('keys too large for two to fit a page round-trip', async () => {
  const rows = Array.from({ length: 5 }, (_, at): Row => {
    return ['authUsers', `${at}`.repeat(3000), new Uint8Array(10)]
  })
  await check(rows)
})

test('an empty backend round-trips', () => check([]))

test.each([1, 5, 3000])('the live rows of segments with %i puts are read back', async (count) => {
  // Segments of several blocks.
  const engines = new SimulatedEngines(defer, undefined, { segmentBytes: 4_000_000 })
  const fixture = await openFixture({ engines })
  const { backend, store } = fixture
  for (let at = 0; at < count; at++) put(store, `k${at % 1100}`, 'v'.repeat((at * 37) % 5000))
  store.compact(store.currentRevision)
  remove(store, 'k0')
  await compacted(store)
  const opened = await promised<DatabaseFile>((done) => void backend.whole.openDatabaseFile(done))
  const unshared = await promised<StoreSnapshot>((done) =>
    backend.whole.openSnapshot(done, undefined, 'etcd'),
  )
  const rows = await rowsOf(fixture)
  put(store, 'later', 'not in the file')
  await completed((done) => backend.defragment(done))
  const whole = await wholeFile(opened)
  // Reused buffers leave no old bytes in the unused parts of pages.
  expect(whole.equals(await wholeFile(unshared.body as DatabaseFile))).toBe(true)
  const file = new BoltFile((offset, bytes) => whole.subarray(offset, offset + bytes), whole.length)
  const found = [...file.entries('key')].map(({ key, value }) => latin1(key) + latin1(value))
  const wanted = rows.map(
    ({ main, sub, isTombstone, value }) =>
      latin1(encodeRowKey(main, sub, isTombstone)) + latin1(value),
  )
  expect(found).toEqual(wanted)
  expect(checkDatabase(file)).toEqual([])
})

test('an export cancelled during planning leaks no handles', async () => {
  const engines = new SimulatedEngines(defer)
  const { backend, store } = await openFixture({ engines })
  for (let at = 0; at < 100; at++) put(store, `k${at}`, 'v'.repeat(1000))
  for (let turns = 0; turns < 30; turns++) {
    let cancel = (): void => undefined
    const opened = new Promise<DatabaseFile | undefined>((resolve) => {
      cancel = backend.whole.openDatabaseFile((_, file) => resolve(file))
    })
    for (let turn = 0; turn < turns; turn++) await new Promise<void>(defer)
    cancel()
    ;(await opened)?.close()
    expect(engines.openHandles).toBe(0)
  }
})
