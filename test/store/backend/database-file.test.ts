// Goal: the store as etcd's database file is whole and right. Method: random stores in the real engine, among them empty
// buckets, values larger than a page and trees of three levels; the file is read back by the reader, and each page is
// reached once, as bbolt's own check wants.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import fc from 'fast-check'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { LevelEngines } from '../../../src/platform/leveldb/level-engine.js'
import type { KeyValueEngine, PlannedFile } from '../../../src/ports/key-value-engine.js'
import { BUCKETS, type Bucket, engineKey } from '../../../src/store/backend/buckets.js'
import { createDatabaseFile } from '../../../src/store/backend/database-file.js'
import { checkDatabase } from '../../../src/store/bolt/bolt-check.js'
import { BoltFile } from '../../../src/store/bolt/bolt-file.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { completed, openNamed } from '../../contract/key-value-engine.contract.js'

const TMP = join(import.meta.dirname, '../../../.tmp')
let folder = ''
beforeEach(() => {
  mkdirSync(TMP, { recursive: true })
  folder = mkdtempSync(join(TMP, 'database-file-'))
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

type Row = readonly [bucket: Bucket, key: string | Uint8Array, value: Uint8Array]
const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1')

async function wholeFile(engine: KeyValueEngine): Promise<Buffer> {
  const file = await createDatabaseFile(engine).planned
  const parts: Uint8Array[] = []
  for (let part = await file.next(); part !== undefined; part = await file.next()) parts.push(part)
  file.close()
  const whole = Buffer.concat(parts)
  expect(whole.length).toBe(file.bytes)
  return whole
}

async function check(rows: readonly Row[]): Promise<void> {
  const engines = new LevelEngines(mkdtempSync(join(folder, 'engines-')))
  const engine = await openNamed(engines, 'store')
  const batch = engine.batch()
  for (const [bucket, key, value] of rows) batch.put(engineKey(bucket, Buffer.from(key)), value)
  await completed((done) => batch.write({ sync: false }, done))
  const whole = await wholeFile(engine)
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

test('random stores are read back, and each page is reached once', async () => {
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

test('a tree of three levels', async () => {
  // A page has about 28 of these rows, and one above it the names of 80 pages.
  const rows = Array.from(
    { length: 6000 },
    (_, at): Row => ['key', `${String(at).padStart(8, '0')}_of_a_long_name`, new Uint8Array(100)],
  )
  await check(rows)
})

test('keys of which no two fit a page, as names of users may be', async () => {
  const rows = Array.from({ length: 5 }, (_, at): Row => {
    return ['authUsers', `${at}`.repeat(3000), new Uint8Array(10)]
  })
  await check(rows)
})

test('an empty store', () => check([]))

test('what the thread of the engine cannot read, the engine reads', async () => {
  const engines = new LevelEngines(mkdtempSync(join(folder, 'engines-')))
  const engine = await openNamed(engines, 'store')
  const whole = await wholeFile(engine)
  const databaseFile = (): PlannedFile => ({
    planned: Promise.reject(new Error('a block is compressed')),
    cancel: () => undefined,
  })
  const failing = new Proxy(engine, {
    get: (target, name) => {
      const value = name === 'databaseFile' ? databaseFile : Reflect.get(target, name)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
  expect((await wholeFile(failing)).equals(whole)).toBe(true)
  await completed((done) => engine.close(done))
})

test('a file that is given up while it is planned, by the thread and without one', async () => {
  const log = new MemoryLog()
  const engines = new LevelEngines(mkdtempSync(join(folder, 'engines-')), log)
  const engine = await openNamed(engines, 'store')
  const files = Array.from({ length: 3 }, () => createDatabaseFile(engine))
  const warned = log.lines.length
  for (const file of files) file.cancel()
  const outcomes = await Promise.allSettled(files.map(({ planned }) => planned))
  expect(outcomes.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected'])
  expect(log.lines.length).toBe(warned)
  await completed((done) => engine.close(done))
})
