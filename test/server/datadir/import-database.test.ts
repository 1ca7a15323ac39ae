// Goal: etcd's database file becomes a backend in data format 2 once, completely or not at all. Method: generated database
// files and real directories.
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { logIndex, ZERO_INDEX } from '../../../src/base/ids.js'
import { counterBytes, textRow } from '../../../src/cmd/etcdutl/backend/stored-rows.js'
import { openLive } from '../../../src/member/compose/engine-lifecycle.js'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import { LevelEngines } from '../../../src/platform/leveldb/level-engines.js'
import {
  type ImportOptions,
  importEtcdDatabase,
} from '../../../src/server/datadir/import-database.js'
import { engineEntries, flattened } from '../../../src/store/backend/backend-view.js'
import { type Bucket, KEY_BUCKET_BYTE, UNUSED_RANGE } from '../../../src/store/backend/buckets.js'
import { INSTALLING, RECEIVING } from '../../../src/store/backend/engine-names.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { openNamed } from '../../suites/contract/key-value-engine.contract.js'
import { databaseOf, digests, putRow, readAndClose } from './database-fixture.js'

const base = fileURLToPath(new URL('../../../.tmp/', import.meta.url))
const PAGE_BYTES = 4096
const alarm = [textRow('none', 'x')]
const rows = [putRow(2), putRow(3, 3_000_000), putRow(4), putRow(5, 2_000_000), putRow(6)]
const image = await databaseOf({ alarm, key: rows })
let [path, member] = ['', '']

beforeEach(() => {
  mkdirSync(base, { recursive: true })
  const directory = mkdtempSync(join(base, 'import-'))
  path = join(directory, 'db')
  member = join(directory, 'member')
})
afterEach(() => rmSync(join(path, '..'), { recursive: true, force: true }))

function importFile(file?: Uint8Array, options: Partial<ImportOptions> = {}): Promise<void> {
  if (file !== undefined) writeFileSync(path, file)
  const engines = new LevelEngines(member)
  return importEtcdDatabase({ disk: nodeDisk, engines, path, log: new MemoryLog(), ...options })
}

/** A bucket of the backend that a start would open. */
const started = async (bucket?: Bucket): Promise<readonly string[]> =>
  readAndClose(await openLive(new LevelEngines(member), ZERO_INDEX), bucket)

test('every bucket is copied, including values of many pages', async () => {
  await importFile(image)
  expect(await started()).toEqual(digests(rows))
  expect(await started('alarm')).toEqual(digests(alarm))
})

test('the format is recorded before the backend has a name that a start would open', async () => {
  const seen: unknown[] = []
  await importFile(image, { beforeSwitch: () => void seen.push(readdirSync(member)) })
  expect(seen).toEqual([[RECEIVING]])
  expect(readdirSync(member)).toEqual([INSTALLING])
})

test('an existing backend is left alone', async () => {
  expect(await started()).toEqual([])
  await importFile(image)
  expect(await started()).toEqual([])
})

test('without a database file nothing happens', async () => {
  await importFile()
  expect(await started()).toEqual([])
})

test('a corrupt file is rejected every time, and an intact one is imported afterwards', async () => {
  const corrupt = Buffer.from(image)
  const leaf = Math.floor(corrupt.indexOf('key/') / PAGE_BYTES) * PAGE_BYTES
  corrupt.fill(0xff, leaf, leaf + 8)
  await expect(importFile(corrupt)).rejects.toThrow(`cannot import ${path}: page `)
  await expect(importFile()).rejects.toThrow(`cannot import ${path}: page `)
  expect(readdirSync(member)).toEqual([])
  await importFile(image)
  expect(await started()).toEqual(digests(rows))
})

test('a row whose key is not a revision is rejected with the name of the file', async () => {
  const file = await databaseOf({ key: [textRow('a', 'one')] })
  await expect(importFile(file)).rejects.toThrow(`cannot import ${path}: store: a row`)
})

test('rows that are out of order are sorted, and nothing of the sorting remains', async () => {
  const log = new MemoryLog()
  await importFile(await databaseOf({ alarm, key: rows.toReversed() }), { log })
  expect(log.lines.map(({ message }) => message)).toContainEqual(expect.stringContaining('order'))
  const engine = await openNamed(new LevelEngines(member), INSTALLING)
  const range = { start: Uint8Array.of(KEY_BUCKET_BYTE), end: UNUSED_RANGE.end }
  expect((await flattened(engineEntries(engine, range)).next()).done).toBe(true)
  expect(await readAndClose(engine)).toEqual(digests(rows))
  expect(await started('alarm')).toEqual(digests(alarm))
})

test('a shutdown ends the import, and leaves nothing behind', async () => {
  const engines = new LevelEngines(member)
  const imported = importFile(image, { engines })
  imported.catch(() => undefined)
  while (!existsSync(join(member, RECEIVING, 'segments'))) await new Promise(setImmediate)
  await engines.close()
  await expect(imported).rejects.toThrow()
  expect(readdirSync(member)).toEqual([])
})

test.each([
  [9, 7, 7],
  [5, 7, 5],
  [5, undefined, 5],
])('the index %i of a backup whose WAL ends at %s becomes %i', async (found, last, expected) => {
  const meta = (index: number) => [textRow('consistent_index', counterBytes(index))]
  const indexMax = last === undefined ? undefined : logIndex(last)
  await importFile(await databaseOf({ meta: meta(found) }), { indexMax })
  expect(await started('meta')).toEqual(digests(meta(expected)))
})
