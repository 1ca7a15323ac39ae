// Goal: LevelDB itself reads and goes on with a database that was built of sorted entries. Method: stores of many shapes,
// opened by the engine and compared entry by entry, also after writes and a compaction.
import { createHash } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { nodeDisk } from '../../../../src/platform/fs/disk.js'
import { scanLog } from '../../../../src/platform/leveldb/format/level-format.js'
import { readManifest } from '../../../../src/platform/leveldb/format/manifest-reader.js'
import { manifestOf } from '../../../../src/platform/leveldb/format/manifest-writer.js'
import { LevelEngines } from '../../../../src/platform/leveldb/level-engine.js'
import {
  checkLevelDirectory,
  checkTableContent,
} from '../../../../src/platform/leveldb/verify/level-check.js'
import type { EngineEntry, KeyValueEngine } from '../../../../src/ports/key-value-engine.js'
import { completed, given, openNamed } from '../../../contract/key-value-engine.contract.js'

const base = new URL('../../../../.tmp/', import.meta.url).pathname
const ALL = { start: new Uint8Array(), end: new Uint8Array([0xff, 0xff]) }
let folder = ''
let engines: LevelEngines

beforeEach(() => {
  mkdirSync(base, { recursive: true })
  folder = mkdtempSync(join(base, 'level-builder-'))
  // With limits no thread is wanted for the check of large stores.
  const memory = { cacheBytes: 8_000_000, writeBufferBytes: 4_000_000 }
  engines = new LevelEngines(folder, undefined, undefined, memory)
})
afterEach(async () => {
  await engines.close()
  rmSync(folder, { recursive: true, force: true })
})

/** Keys of 1 to 40 bytes that share beginnings, values of `bytes` on average. */
function entriesOf(count: number, bytes: number): EngineEntry[] {
  let state = 7
  const below = (limit: number): number => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0
    return Math.floor((state / 2 ** 32) * limit)
  }
  const byKey = new Map<string, EngineEntry>()
  while (byKey.size < count) {
    const key = Uint8Array.from({ length: 1 + below(40) }, (_, at) => (at < 8 ? 97 : below(256)))
    const value = new Uint8Array(below(2 * bytes)).fill(below(256))
    byKey.set(Buffer.from(key).toString('latin1'), { key, value })
  }
  return [...byKey.values()].sort((a, b) => Buffer.compare(a.key, b.key))
}

const hashOf = (value: Uint8Array): string => createHash('sha1').update(value).digest('hex')
/** An entry as text; of a long value only its length and hash. */
const hex = ({ key, value }: EngineEntry): string => {
  const shown = value.length < 64 ? Buffer.from(value).toString('hex') : hashOf(value)
  return `${Buffer.from(key).toString('hex')} ${value.length} ${shown}`
}

async function contentOf(engine: KeyValueEngine): Promise<string[]> {
  const iterator = engine.iterator(ALL)
  const found: string[] = []
  for (;;) {
    const entries = await given<readonly EngineEntry[]>((done) => iterator.next(1000, done))
    if (entries.length === 0) break
    found.push(...entries.map(hex))
  }
  iterator.close()
  return found
}

const shapes = [
  { name: 'no entry', tables: 0, entries: [] },
  {
    name: 'an empty key',
    tables: 1,
    entries: [{ key: new Uint8Array(), value: Uint8Array.of(1) }],
  },
  { name: 'small entries', tables: 1, entries: entriesOf(5000, 20) },
  { name: 'tables of 8 MB', tables: 2, entries: entriesOf(120, 100_000) },
  {
    name: 'a value larger than a table',
    tables: 2,
    entries: [1, 8_500_000, 1].map((bytes, at) => ({
      key: Uint8Array.of(at),
      value: new Uint8Array(bytes).fill(at),
    })),
  },
]
test.each(shapes)('LevelDB reads what was built: $name', async ({ tables, entries }) => {
  expect(await engines.build('built', entries)).toBe(entries.length)
  const built = checkLevelDirectory(nodeDisk, join(folder, 'built')).tables
  expect(built).toHaveLength(tables)
  for (const path of built) {
    expect(checkTableContent(path, nodeDisk.read(path))).toBeUndefined()
  }
  const engine = await openNamed(engines, 'built')
  const expected = entries.map(hex)
  expect(await contentOf(engine)).toEqual(expected)
  for (const entry of entries.slice(0, 100)) {
    expect(hex({ ...entry, value: engine.get(entry.key) ?? new Uint8Array() })).toBe(hex(entry))
  }

  const batch = engine.batch()
  const [first] = entries
  if (first !== undefined) batch.delete(first.key)
  batch.put(Uint8Array.of(0xff), Uint8Array.of(1))
  await completed((done) => batch.write({ sync: true }, done))
  await completed((done) => engine.compactRange(ALL, done))
  expect(await contentOf(engine)).toEqual([...expected.slice(1), 'ff 1 01'])
  await completed((done) => engine.close(done))
})

test('keys that are not in order are refused', async () => {
  const value = new Uint8Array()
  const keys = [Uint8Array.of(1, 2), Uint8Array.of(1), Uint8Array.of(1, 2)]
  const twice = [keys[0], keys[2]].map((key) => ({ key: key as Uint8Array, value }))
  await expect(engines.build('twice', twice)).rejects.toThrow('keys are not in order')
  const back = keys.slice(0, 2).map((key) => ({ key, value }))
  await expect(engines.build('back', back)).rejects.toThrow('keys are not in order')
  // The first one fills a table.
  const apart = back.map((entry) => ({ ...entry, value: new Uint8Array(8_500_000) }))
  await expect(engines.build('apart', apart)).rejects.toThrow('keys are not in order')
})

test('a manifest may be longer than a block of it', () => {
  const table = { count: 1, firstKey: new Uint8Array(30), lastKey: new Uint8Array(300) }
  const tables = Array.from({ length: 600 }, (_, at) => ({ ...table, bytes: 8_000_000 + at }))
  const { records, damage, goodEnd } = scanLog(manifestOf(tables))
  expect(damage).toBeUndefined()
  expect(goodEnd).toBeGreaterThan(6 * 32_768)
  expect([...(readManifest(records)?.tables.values() ?? [])]).toEqual(
    tables.map(({ bytes }) => bytes),
  )
})
