// Goal: databases from etcd members are staged atomically as snapshots. Method: send a generated
// database file in chunks to real LevelDB directories.
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { logIndex } from '../../../src/base/ids.js'
import { openLive } from '../../../src/member/compose/engine-lifecycle.js'
import { LevelEngines } from '../../../src/platform/leveldb/level-engines.js'
import { databaseStage } from '../../../src/server/datadir/receive-etcd-snapshot.js'
import { stagedName } from '../../../src/store/backend/engine-names.js'
import { openNamed } from '../../suites/contract/key-value-engine.contract.js'
import { databaseOf, digests, putRow, readAndClose } from './database-fixture.js'

const TMP = join(import.meta.dirname, '../../../.tmp')
const INDEX = logIndex(7)
const rows = [putRow(2, 3_000_000), putRow(3)]
const image = await databaseOf({ key: rows })
let directory = ''
beforeEach(() => {
  mkdirSync(TMP, { recursive: true })
  directory = mkdtempSync(join(TMP, 'received-database-'))
  mkdirSync(join(directory, 'snap'))
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

async function* sent(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 100_000) yield bytes.subarray(at, at + 100_000)
}

test('two concurrent transfers for one index leave one complete snapshot', async () => {
  const engines = new LevelEngines(join(directory, 'member'))
  const stage = databaseStage(engines, join(directory, 'snap'))
  const outcomes = await Promise.allSettled([stage(INDEX, sent(image)), stage(INDEX, sent(image))])
  expect(outcomes.some(({ status }) => status === 'fulfilled')).toBe(true)
  expect(readdirSync(join(directory, 'snap'))).toEqual([])
  const engine = await openNamed(engines, stagedName(INDEX))
  expect(await readAndClose(engine)).toEqual(digests(rows))
})

test('concurrent transfers from two leaders are both staged', async () => {
  const engines = new LevelEngines(join(directory, 'member'))
  const stage = databaseStage(engines, join(directory, 'snap'))
  const indexes = [INDEX, logIndex(9)]
  await Promise.all(indexes.map((index) => stage(index, sent(image))))
  expect(readdirSync(join(directory, 'member')).sort()).toEqual(indexes.map(stagedName).sort())
})

test('a truncated transfer leaves no files', async () => {
  const engines = new LevelEngines(join(directory, 'member'))
  const stage = databaseStage(engines, join(directory, 'snap'))
  await expect(stage(INDEX, sent(image.subarray(0, image.length - 100_000)))).rejects.toThrow()
  expect(readdirSync(join(directory, 'snap'))).toEqual([])
  expect(readdirSync(join(directory, 'member'))).toEqual([])
})

test('a start at a staged snapshot installs it, and logs that once', async () => {
  const engines = new LevelEngines(join(directory, 'member'))
  await databaseStage(engines, join(directory, 'snap'))(INDEX, sent(image))
  const lines: string[] = []
  const log = { info: (line: string) => lines.push(line) }
  for (let starts = 0; starts < 2; starts++) {
    expect(await readAndClose(await openLive(engines, INDEX, { log }))).toEqual(digests(rows))
  }
  expect(lines).toEqual(['Recovering from snapshot backend'])
})
