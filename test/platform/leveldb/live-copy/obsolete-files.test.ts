// Goal: a LevelDB directory that is listed first and copied later is complete, and opens. Method: a real database whose
// retention is switched by the test, with forced flushes.

import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, vi } from 'vitest'
import { RetentionPolicy } from '../../../../src/platform/fs/retention-policy.js'
import { LevelEngines } from '../../../../src/platform/leveldb/level-engines.js'
import type { KeyValueEngine } from '../../../../src/ports/key-value-engine.js'
import { UNUSED_RANGE, WHOLE_RANGE } from '../../../../src/store/backend/buckets.js'
import { promised, promisedVoid } from '../../../../src/store/backend/promised.js'
import { repairLevelDb } from '../../../server/recovery/repair-leveldb.js'
import { unixTest } from '../../../support/systems.js'

const KEY = Uint8Array.of(0x15, 1)
const PATIENT = { timeout: 30_000 }
let root: string
let engine: KeyValueEngine
let isCopying: boolean
const live = (...names: string[]): string => join(root, 'live', 'leveldb', ...names)
const tables = (): string[] => readdirSync(live()).filter((name) => name.endsWith('.ldb'))
const extras = (): string[] =>
  readdirSync(live(), { withFileTypes: true })
    .filter((entry) => entry.isDirectory() || entry.name.endsWith('.link'))
    .map(({ name }) => name)

const open = (parent: string, policy?: RetentionPolicy): Promise<KeyValueEngine> =>
  promised((done) => {
    repairLevelDb(join(root, parent, 'leveldb'))
    new LevelEngines(join(root, parent), undefined, undefined, policy).open('leveldb', done)
  })

async function put(value: number): Promise<void> {
  const batch = engine.batch()
  batch.put(KEY, Uint8Array.of(value))
  await promisedVoid((done) => batch.write({ sync: false }, done))
}

async function putAndFlush(from: number, to: number): Promise<void> {
  for (let value = from; value <= to; value++) {
    await put(value)
    await promisedVoid((done) => engine.compactRange(UNUSED_RANGE, done))
  }
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'obsolete-'))
  isCopying = false
  const detector = { poll: () => isCopying, listingCount: 1 }
  const options = { detector, nowMs: () => 0, freeBytes: () => 2 ** 40 }
  engine = await open('live', new RetentionPolicy(root, options))
  await putAndFlush(1, 4)
  await put(5)
})
afterEach(async () => {
  await promisedVoid((done) => engine.close(done))
  rmSync(root, { recursive: true })
})

/** Lists the directory, then flushes until LevelDB has compacted level 0. */
async function listThenWrite(): Promise<readonly string[]> {
  const listed = readdirSync(live())
  isCopying = true
  await putAndFlush(6, 10)
  await vi.waitFor(
    () => expect(readFileSync(live('LOG'), 'utf8')).toContain('compacted to'),
    PATIENT,
  )
  await put(11)
  return listed
}

unixTest(
  'a copy of the listed names opens with all that was written before the listing',
  async () => {
    for (const name of await listThenWrite())
      cpSync(live(name), join(root, 'copy', 'leveldb', name), { recursive: true })
    const copy = await open('copy')
    expect([...(copy.get(KEY) ?? [])]).toEqual([6])
    await promisedVoid((done) => copy.close(done))
  },
)

unixTest('the files that a crash leaves open with everything, and are cleaned up', async () => {
  await listThenWrite()
  cpSync(live(), join(root, 'crashed', 'leveldb'), { recursive: true })
  await promisedVoid((done) => engine.close(done))
  rmSync(live(), { recursive: true })
  cpSync(join(root, 'crashed', 'leveldb'), live(), { recursive: true })
  expect(extras()).not.toEqual([])
  engine = await open('live')
  expect([...(engine.get(KEY) ?? [])]).toEqual([11])
  expect(extras()).toEqual([])
})

unixTest('a removed segment stays until the copy ends, or until a defragmentation', async () => {
  const { segmentFiles } = engine
  const removeWhileCopying = async (id: number): Promise<void> => {
    isCopying = true
    await new Promise((done) => segmentFiles.create(id, done))
    segmentFiles.remove(id)
  }
  await removeWhileCopying(1)
  await put(6)
  expect([...segmentFiles.list().keys()]).toEqual([1])
  isCopying = false
  await put(7)
  await vi.waitFor(() => expect(readdirSync(live('segments'))).toEqual([]), PATIENT)
  await removeWhileCopying(2)
  await promisedVoid((done) => engine.compactRange(WHOLE_RANGE, done))
  await vi.waitFor(() => expect(readdirSync(live('segments'))).toEqual([]), PATIENT)
})

unixTest('the end of the copy frees the space without another write', async () => {
  const listed = await listThenWrite()
  const retained = tables().length
  isCopying = false
  await vi.waitFor(() => expect(tables().length).toBeLessThan(retained), PATIENT)
  expect(extras()).toEqual([])
  expect(listed.filter((name) => name.endsWith('.log') && existsSync(live(name)))).toEqual([])
})

unixTest('a defragmentation frees the retained files', async () => {
  await listThenWrite()
  await promisedVoid((done) => engine.compactRange(WHOLE_RANGE, done))
  expect(tables()).toHaveLength(1)
  expect(extras()).toEqual([])
})
