// Goal: the thread that reads LevelDB's files makes the same database file as the engine's own rows do, whatever is in
// logs, tables and levels, and whatever the store does meanwhile. Method: a store with small buffers and tables under
// random changes, the built program of the thread, and the file written from LevelDB's own iterator beside it.
import { createHash } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Level } from 'level'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { DatabaseThread } from '../../../../src/platform/leveldb/export/database-thread.js'
import type { FilesOfLevel } from '../../../../src/platform/leveldb/frozen/frozen-files.js'
import type { DatabaseFile } from '../../../../src/ports/key-value-engine.js'
import {
  BUCKETS,
  bucketRange,
  engineKey,
  PERSISTED_INDEX_BYTE,
} from '../../../../src/store/backend/buckets.js'
import { planDatabase } from '../../../../src/store/bolt/database-writer.js'

type Database = Level<Uint8Array, Uint8Array>
type Compacting = { compactRange(start: Uint8Array, end: Uint8Array): Promise<void> }

const TMP = join(import.meta.dirname, '../../../../.tmp')
const PROGRAM = new URL(
  '../../../../dist/platform/leveldb/export/database-worker.js',
  import.meta.url,
)
let folder = ''
let database: Database

async function open(): Promise<void> {
  database = new Level<Uint8Array, Uint8Array>(folder, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    compression: false,
    writeBufferSize: 64 * 1024,
    maxFileSize: 1024 * 1024,
  })
  await database.open()
}

beforeEach(async () => {
  mkdirSync(TMP, { recursive: true })
  folder = mkdtempSync(join(TMP, 'database-thread-'))
  await open()
})
afterEach(async () => {
  await database.close()
  rmSync(folder, { recursive: true, force: true })
})

const start = (program = PROGRAM): DatabaseThread =>
  new DatabaseThread(database as unknown as FilesOfLevel, { program, onEnded: () => undefined })

async function contentOf(file: DatabaseFile): Promise<Buffer> {
  const parts: Uint8Array[] = []
  for (let part = await file.next(); part !== undefined; part = await file.next()) parts.push(part)
  const content = Buffer.concat(parts)
  expect(file.sum?.()).toEqual(new Uint8Array(createHash('sha256').update(content).digest()))
  return content
}

/** The file as it must be, from the rows that LevelDB gives now. */
async function expectedFile(): Promise<Buffer> {
  const buckets = []
  for (const name of BUCKETS) {
    const { start: gte, end: lt } = bucketRange(name)
    const entries = await database.iterator({ gte, lt }).all()
    const rows = entries.map(([key, value]) => ({ key: key.subarray(1), value }))
    buckets.push({ name, rows: () => rows })
  }
  const planned = await planDatabase(buckets)
  const parts: Uint8Array[] = []
  for await (const part of planned.parts()) parts.push(part)
  return Buffer.concat(parts)
}

let seed = 1
/** A number below `limit`, the same in each run. */
function draw(limit: number): number {
  seed = (seed * 48_271) % 2_147_483_647
  return seed % limit
}

let revision = 0
async function change(): Promise<void> {
  const batch = database.batch()
  for (let count = draw(400); count > 0; count--) {
    const key = Buffer.alloc(17, revision)
    key.writeUInt32BE(draw(4) === 0 ? draw(revision + 1) : ++revision, 4)
    if (draw(5) === 0) batch.del(engineKey('key', key))
    else batch.put(engineKey('key', key), Buffer.alloc(draw(draw(50) === 0 ? 30_000 : 300), count))
  }
  const small = BUCKETS[draw(BUCKETS.length)] ?? 'meta'
  batch.put(engineKey(small, Buffer.from(`name-${draw(30)}`)), Buffer.alloc(draw(200), revision))
  batch.del(engineKey(small, Buffer.from(`name-${draw(30)}`)))
  batch.put(Uint8Array.of(PERSISTED_INDEX_BYTE, draw(9)), Buffer.alloc(5000))
  await batch.write()
}
const compact = (): Promise<void> =>
  (database as unknown as Compacting).compactRange(Uint8Array.of(0), Uint8Array.of(255))

test('the file is the one that the rows of the engine give', async () => {
  for (let round = 0; round < 8; round++) {
    for (let changes = draw(12); changes > 0; changes--) await change()
    if (draw(4) === 0) await compact()
    if (draw(4) === 0) {
      await database.close()
      await open()
    }
    const thread = await start().planned()
    const content = await contentOf(thread)
    await thread.end()
    expect(content.length).toBe(thread.bytes)
    expect(content.equals(await expectedFile())).toBe(true)
  }
}, 60_000)

test('the store changes and is compacted meanwhile', async () => {
  for (let changes = 0; changes < 30; changes++) await change()
  const wanted = await expectedFile()
  const thread = start()
  for (let changes = 0; changes < 30; changes++) await change()
  await compact()
  await thread.planned()
  await compact()
  expect((await contentOf(thread)).equals(wanted)).toBe(true)
  await thread.end()
}, 60_000)

test('a thread that fails, and one that is ended', async () => {
  await change()
  const broken = new URL('data:text/javascript,throw new Error("broken")')
  await expect(start(broken).planned()).rejects.toThrow('broken')
  const thread = start()
  const planned = thread.planned()
  await thread.end()
  await expect(planned).rejects.toThrow('has exited')
  await expect(thread.next()).rejects.toThrow('has exited')
})
