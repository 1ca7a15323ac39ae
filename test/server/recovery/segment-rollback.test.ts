// Goal: a backend whose LevelDB log lists segment data that is missing opens at the last complete batch, and is left
// alone if there is none. Method: a real backend writes one row per batch; a copy of it gets shorter segments.

import { cpSync, mkdtempSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { LevelEngines } from '../../../src/platform/leveldb/level-engines.js'
import {
  applied,
  closed,
  type Fixture,
  flushed,
  openFixture,
  put,
} from '../../store/backend/store-fixture.js'
import { repairLevelDb } from './repair-leveldb.js'

let root: string
let running: Fixture
/** The length of the segment after each batch. Batches 1 and 2 are in a table, the others in the log. */
const lengths = [0]
const segmentIn = (name: string): string => join(root, name, 'leveldb/segments/00000001.seg')
const brokenIn = (name: string): string[] =>
  readdirSync(join(root, name, 'leveldb')).filter((file) => file.endsWith('.broken'))

async function write(index: number): Promise<void> {
  put(running.store, `key${index}`, 'value')
  applied(running.backend, index)
  await flushed(running.backend)
  lengths.push(statSync(segmentIn('live')).size)
}

function open(name: string): Promise<Fixture> {
  repairLevelDb(join(root, name, 'leveldb'))
  const engines = new LevelEngines(join(root, name))
  onTestFinished(() => engines.close())
  return openFixture({ engines })
}

function openCopy(name: string, segmentBytes: number): Promise<Fixture> {
  cpSync(join(root, 'live'), join(root, name), { recursive: true })
  truncateSync(segmentIn(name), segmentBytes)
  return open(name)
}

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'segment-rollback-'))
  running = await openFixture({ engines: new LevelEngines(join(root, 'live')) })
  for (const index of [1, 2]) await write(index)
  await closed(running.backend)
  running = await openFixture({ engines: running.engines })
  for (const index of [3, 4, 5]) await write(index)
})
afterAll(async () => {
  await closed(running.backend)
  rmSync(root, { recursive: true })
})

test.each([2, 3, 4, 5])('a segment that ends after batch %i opens at that batch', async (index) => {
  const { backend, store } = await openCopy(`at${index}`, (lengths[index] as number) + 3)
  expect([backend.consistentIndex, store.currentRevision]).toEqual([index, index + 1])
  expect(brokenIn(`at${index}`)).toHaveLength(index === 5 ? 0 : 1)
})

test('without a complete batch the log is kept, and the error names the segment', async () => {
  await expect(openCopy('short', lengths[1] as number)).rejects.toThrow(
    `00000001.seg at offset ${lengths[1]}: the file is truncated`,
  )
  expect(brokenIn('short')).toEqual([])
})
