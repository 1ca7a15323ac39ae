// Goal: corruption in the backend's files is detected before LevelDB opens them, or loses only the
// newest batches. Method: a small real backend with tables and a log; change bytes in every file,
// or truncate or remove the file.

import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { crc32c } from '../../../src/base/bytes/crc32c.js'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import { checkTable, masked, scanLog } from '../../../src/platform/leveldb/format/level-format.js'
import { LevelEngines } from '../../../src/platform/leveldb/level-engines.js'
import { BackendCorrupt } from '../../../src/platform/leveldb/verify/level-check.js'
import type { EngineEntry, KeyValueEngine } from '../../../src/ports/key-value-engine.js'
import {
  type Changes,
  readLevelFiles,
  writeLevelFiles,
} from '../../suites/simulation/world/level-files.js'
import { repairLevelDb } from './repair-leveldb.js'

const BATCHES = 24
const base = join(import.meta.dirname, '../../../.tmp/level-check')
let parent: string
let pristine: string

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
const promised = (run: (done: (failure: Error | undefined) => void) => void): Promise<void> =>
  new Promise((resolve, reject) => {
    run((failure) => (failure === undefined ? resolve() : reject(failure)))
  })

function open(name: string): Promise<KeyValueEngine> {
  return new Promise((resolve, reject) => {
    repairLevelDb(join(parent, name))
    new LevelEngines(parent).open(name, (failure, engine) =>
      engine === undefined ? reject(failure) : resolve(engine),
    )
  })
}

/** Batch `n` puts a row of its own and the number n under `last`. */
async function writeBatch(engine: KeyValueEngine, n: number): Promise<void> {
  const batch = engine.batch()
  batch.put(bytesOf(`row${String(n).padStart(3, '0')}`), bytesOf(`${n}`.repeat(400)))
  batch.put(bytesOf('last'), bytesOf(String(n)))
  await promised((done) => batch.write({ sync: false }, done))
}

/** The number of the last batch; throws when the content is not that of all batches up to it. */
async function lastBatch(name: string): Promise<number> {
  const engine = await open(name)
  const iterator = engine.iterator({ start: bytesOf('a'), end: bytesOf('z') })
  const entries = await new Promise<readonly EngineEntry[]>((resolve, reject) => {
    iterator.next(1000, (failure, found) =>
      failure === undefined ? resolve(found) : reject(failure),
    )
  })
  iterator.close()
  await promised((done) => engine.close(done))
  const text = new TextDecoder()
  const found = new Map(entries.map(({ key, value }) => [text.decode(key), text.decode(value)]))
  const last = Number(found.get('last') ?? 0)
  expect(found.size).toBe(last === 0 ? 0 : last + 1)
  for (let n = 1; n <= last; n++) {
    expect(found.get(`row${String(n).padStart(3, '0')}`)).toBe(`${n}`.repeat(400))
  }
  return last
}

async function writePristine(): Promise<void> {
  rmSync(pristine, { recursive: true, force: true })
  for (let n = 1; n <= BATCHES; n++) {
    const engine = await open('pristine')
    await writeBatch(engine, n)
    // Opening again turns the log into a table; the last batches stay in a log.
    if (n >= BATCHES - 5) for (n++; n <= BATCHES; n++) await writeBatch(engine, n)
    await promised((done) => engine.close(done))
  }
}

/** A compaction that the last close interrupts leaves tables that the backend does not use. */
const wasCompacting = (): boolean =>
  filesOf()
    .filter((name) => /^\d/.test(name))
    .sort()
    .at(-1)
    ?.endsWith('.ldb') === true

beforeAll(async () => {
  mkdirSync(base, { recursive: true })
  parent = mkdtempSync(join(base, 'run-'))
  pristine = join(parent, 'pristine')
  do await writePristine()
  while (wasCompacting())
})
afterAll(() => rmSync(parent, { recursive: true, force: true }))

let copies = 0
function damaged(damage: (directory: string) => void): string {
  const name = `copy${copies++}`
  cpSync(pristine, join(parent, name), { recursive: true })
  damage(join(parent, name))
  return name
}

/** Opens a copy. Returns the number of the last batch, or the error that names a file. */
async function outcomeOf(damage: (directory: string) => void): Promise<number | string> {
  const name = damaged(damage)
  try {
    return await lastBatch(name)
  } catch (error) {
    if (!(error instanceof BackendCorrupt)) throw error
    return error.message.replace(/^store: .*\//, '')
  }
}

const LIVE_FILE = /^(\d+\.(ldb|log)|CURRENT|MANIFEST-\d+)$/
const filesOf = (): readonly string[] =>
  readdirSync(pristine).filter((name) => LIVE_FILE.test(name))

test('an intact, empty or missing database passes', async () => {
  expect(await outcomeOf(() => undefined)).toBe(BATCHES)
  expect(filesOf().some((name) => name.endsWith('.ldb'))).toBe(true)
  expect(filesOf().some((name) => name.endsWith('.log'))).toBe(true)
  repairLevelDb(join(parent, 'nowhere'))
  mkdirSync(join(parent, 'empty'))
  repairLevelDb(join(parent, 'empty'))
})

test('any changed byte is rejected with file and offset, or loses only the newest batches', async () => {
  const seen = new Set<string>()
  for (const file of filesOf()) {
    const { length } = readFileSync(join(pristine, file))
    for (let at = 0; at < length; at += Math.max(1, Math.floor(length / 12))) {
      const outcome = await outcomeOf((directory) => {
        const bytes = readFileSync(join(directory, file))
        bytes[at] = (bytes[at] as number) ^ 0x41
        writeFileSync(join(directory, file), bytes)
      })
      if (typeof outcome === 'string') expect(outcome).toMatch(/^\S+ at offset \d+: .+/)
      // A footer has a few bytes that LevelDB does not read.
      else if (!file.endsWith('.ldb')) expect(outcome).toBeLessThan(BATCHES)
      else expect(outcome).toBe(BATCHES)
      seen.add(`${file.replace(/.*\.|-.*/, '')} ${typeof outcome}`)
    }
  }
  expect(seen).toEqual(
    new Set(['ldb string', 'log number', 'CURRENT string', 'MANIFEST string', ...seenFooter(seen)]),
  )
})

/** Whether a byte that LevelDB ignores was changed depends on the sampled offsets. */
const seenFooter = (seen: ReadonlySet<string>): string[] =>
  seen.has('ldb number') ? ['ldb number'] : []

test('a truncated or missing file is rejected, or loses only the newest batches', async () => {
  for (const file of filesOf()) {
    const cut = await outcomeOf((directory) => {
      const bytes = readFileSync(join(directory, file))
      writeFileSync(join(directory, file), bytes.subarray(0, bytes.length >> 1))
    })
    const removed = await outcomeOf((directory) => rmSync(join(directory, file)))
    for (const outcome of [cut, removed]) {
      if (typeof outcome === 'string') expect(outcome).toContain(' at offset ')
      else expect(file).toMatch(/\.log$|MANIFEST/)
    }
  }
})

test('log data after a corrupt record is truncated and saved in a .broken file', () => {
  const name = damaged((directory) => {
    const file = filesOf().find((one) => one.endsWith('.log')) ?? ''
    const bytes = readFileSync(join(directory, file))
    bytes[Math.floor(bytes.length / 2)] = 0xee
    writeFileSync(join(directory, file), bytes)
    writeFileSync(join(directory, '999999.log'), bytes)
  })
  repairLevelDb(join(parent, name))
  const kept = readdirSync(join(parent, name)).filter((one) => one.endsWith('.broken'))
  expect(kept).toHaveLength(2)
  expect(kept).toContain('999999.log.broken')
  repairLevelDb(join(parent, name))
  expect(readdirSync(join(parent, name))).toContain(kept[0])
})

test('a log is set aside when the previous log or the manifest is truncated', () => {
  const changes = (...keys: string[]): Changes => keys.map((key) => [key, bytesOf(key)])
  const whole = {
    layers: [changes('a', 'b'), changes('c')],
    logs: [[changes('d'), changes('e')], [changes('f')]],
  }
  const rowsAfter = (damage: (directory: string) => void): string => {
    const directory = join(parent, `logs${copies++}`)
    writeLevelFiles(nodeDisk, directory, whole)
    damage(directory)
    repairLevelDb(directory)
    return [...readLevelFiles(nodeDisk, directory).keys()].join('')
  }
  const cutInHalf = (path: string): void => {
    const bytes = readFileSync(path)
    writeFileSync(path, bytes.subarray(0, bytes.length / 2))
  }
  expect(rowsAfter(() => undefined)).toBe('abcdef')
  // Both records have the same size, so the log ends at a record boundary.
  expect(rowsAfter((directory) => cutInHalf(join(directory, '000006.log')))).toBe('abcd')
  expect(rowsAfter((directory) => writeFileSync(join(directory, '000006.log'), ''))).toBe('abc')
  expect(rowsAfter((directory) => cutInHalf(join(directory, 'MANIFEST-000002')))).toBe('ab')
})

test('trailing zeros in a log or manifest are treated as a torn write', async () => {
  for (const file of filesOf().filter((name) => /\.log$|^MANIFEST/.test(name))) {
    const outcome = await outcomeOf((directory) => {
      const bytes = readFileSync(join(directory, file))
      writeFileSync(join(directory, file), Buffer.concat([bytes, Buffer.alloc(5000)]))
    })
    expect(outcome).toBe(BATCHES)
  }
})

describe('files left by earlier releases', () => {
  const firstTable = (): string =>
    join(pristine, filesOf().find((name) => name.endsWith('.ldb')) ?? '')

  test('a link to an unverified table is verified, although the table was rewritten', async () => {
    const withLink = (flip: number) => (directory: string) => {
      const bytes = readFileSync(firstTable())
      bytes[10] = (bytes[10] as number) ^ flip
      mkdirSync(join(directory, 'unchecked'))
      writeFileSync(join(directory, 'unchecked', basename(firstTable())), bytes)
    }
    expect(await outcomeOf(withLink(1))).toMatch(/ldb at offset 0: block checksum mismatch/)
    const name = damaged(withLink(0))
    expect(await lastBatch(name)).toBe(BATCHES)
    expect(existsSync(join(parent, name, 'unchecked'))).toBe(false)
  })

  test('the corruption marker of 0.2.0 fails the start until the backend is moved away', async () => {
    const name = damaged(() => undefined)
    // A crash may have truncated the marker.
    for (const note of ['', 'store: x.ldb at offset 0: block checksum mismatch\n']) {
      writeFileSync(join(parent, 'leveldb.damaged'), note)
      await expect(open(name)).rejects.toThrow(/^store: .*an earlier version found a corrupt table/)
    }
    expect(await lastBatch('new')).toBe(0)
    rmSync(join(parent, 'leveldb.damaged'))
    expect(await lastBatch(name)).toBe(BATCHES)
  })
})

test('an error that only LevelDB detects is reported with recovery advice', async () => {
  const directory = join(parent, 'without-next-file')
  mkdirSync(directory)
  // A manifest record with the log number and last sequence, but no next file number.
  const record = Buffer.from([0, 0, 0, 0, 6, 0, 1, 2, 0, 9, 0, 4, 0])
  record.writeUInt32LE(masked(crc32c(record, 6)), 0)
  writeFileSync(join(directory, 'MANIFEST-000001'), record)
  writeFileSync(join(directory, 'CURRENT'), 'MANIFEST-000001\n')
  await expect(open('without-next-file')).rejects.toThrow(
    /^store: .*without-next-file cannot be read: Corruption: .*; replace this member/,
  )
})

test('log and table scans do not throw on garbage', () => {
  for (const length of [0, 3, 7, 47, 48, 200, 40_000]) {
    for (const fill of [0, 1, 0xff]) {
      const bytes = new Uint8Array(length).fill(fill)
      expect(scanLog(bytes).goodEnd).toBe(0)
      expect(checkTable(bytes)).toBeDefined()
    }
  }
})
