// Goal: a deleted row never reappears in LevelDB, whichever iterators were open during its
// deletion. Method: a compaction keeps both the tombstone and the value, in different tables; then
// only the first table is compacted.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { Level } from 'level'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { FrozenLevel } from '../../../../src/platform/leveldb/binding/frozen-level.js'
import { LevelIterator } from '../../../../src/platform/leveldb/binding/level-iterator.js'
import type { FilesOfLevel } from '../../../../src/platform/leveldb/binding/table-list.js'
import { LevelEngines } from '../../../../src/platform/leveldb/level-engines.js'
import type { EngineEntry, EngineIterator } from '../../../../src/ports/key-value-engine.js'
import { completed, given, openNamed } from '../../../suites/contract/key-value-engine.contract.js'
import { until } from '../../../support/until.js'

const TMP = join(import.meta.dirname, '../../../../.tmp')
const TABLE_BYTES = 1024 * 1024
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
/** Its deletion fills a block, and with that the table. */
const LOST = bytes('k'.repeat(5000))
const WHOLE = { start: bytes('!'), end: bytes('~~') }

interface NodeLevel extends FilesOfLevel {
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>
}

let directory = ''
let database: NodeLevel

async function open(): Promise<void> {
  const opened = new Level<Uint8Array, Uint8Array>(directory, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    compression: false,
    maxFileSize: TABLE_BYTES,
  })
  await opened.open()
  database = opened as unknown as NodeLevel
}

beforeEach(async () => {
  mkdirSync(TMP, { recursive: true })
  directory = mkdtempSync(join(TMP, 'level-iterator-'))
  await open()
})
afterEach(async () => {
  await database.close()
  rmSync(directory, { recursive: true, force: true })
})

/** Writes a table of its own. */
async function writeTable(changes: Readonly<Record<string, Uint8Array | undefined>>) {
  for (const [key, value] of Object.entries(changes)) {
    if (value === undefined) await database.del(bytes(key))
    else await database.put(bytes(key), value)
  }
  await database.compactRange(bytes('~~'), bytes('~~~'))
}

const tables = (): string => database.getProperty('leveldb.sstables')

/**
 * Deletes the key while the iterators from `read` are open, and compacts the deletion into level 1.
 */
async function deleteBeside(read: () => () => Promise<unknown>): Promise<void> {
  const small = bytes('1')
  await writeTable({ '!': small, b: small })
  await writeTable({ m: small, '~': small })
  await writeTable({ '!': small, '~': small })
  const lost = new TextDecoder().decode(LOST)
  await writeTable({ a: new Uint8Array(TABLE_BYTES - 2000), [lost]: bytes('old') })
  const close = read()
  await writeTable({ [lost]: undefined, z: small })
  await writeTable({ '!': small })
  // The fourth table of level 0 begins a compaction into level 1.
  await writeTable({ '!': small })
  await until(() => !/level 0 ---\n /.test(tables()))
  await close()
}

/** The key's value after the first table of level 1 has been compacted. */
async function valueAfterCompaction(): Promise<string | undefined> {
  const before = tables()
  // LevelDB compacts a table after a hundred lookups that miss in it.
  for (let count = 0; count < 200; count++) database.getSync(bytes('b'))
  await until(() => tables() !== before)
  const value = database.getSync(LOST)
  return value && new TextDecoder().decode(value)
}

async function keysOf(iterator: EngineIterator): Promise<string> {
  const keys: string[] = []
  for (;;) {
    const entries = await given<readonly EngineEntry[]>((done) => iterator.next(2, done))
    if (entries.length === 0) break
    for (const { key } of entries) keys.push(new TextDecoder().decode(key.subarray(0, 1)))
  }
  iterator.close()
  return keys.join('')
}

const iteratorOfLevel = (): (() => Promise<void>) => {
  const iterator = database.iterator()
  return () => iterator.close()
}

test('LevelDB resurrects a row that was deleted while a `level` iterator was open', async () => {
  // If this fails, LevelDB has fixed its issue 320, and openIterator is no longer needed.
  await deleteBeside(iteratorOfLevel)
  expect(await valueAfterCompaction()).toBe('old')
})

test('opening the engine prevents the resurrection of a row that an earlier version deleted', async () => {
  await deleteBeside(iteratorOfLevel)
  await database.close()
  const engines = new LevelEngines(TMP)
  const engine = await openNamed(engines, basename(directory))
  await completed((done) => engine.close(done))
  await open()
  expect(await valueAfterCompaction()).toBeUndefined()
})

test('a row that was deleted while our iterators were open stays deleted', async () => {
  const seen: string[] = []
  await deleteBeside(() => {
    const range = new LevelIterator(database, WHOLE)
    const frozen = new FrozenLevel(database, async () => undefined)
    return async () => {
      seen.push(await keysOf(range), await keysOf(frozen.iterator(WHOLE)))
      frozen.close()
    }
  })
  expect(await valueAfterCompaction()).toBeUndefined()
  // They still read the state at their creation.
  expect(seen).toEqual(['!abkm~', '!abkm~'])
})
