// Goal: reading LevelDB's files gives exactly what LevelDB gives. Method: random puts and deletions with a small write
// buffer, so that versions of a key are spread over several levels and the log.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Level } from 'level'
import { expect, onTestFinished, test } from 'vitest'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import { SegmentDirectory } from '../../../src/platform/fs/segment-directory.js'
import { inspectLevelDb } from '../../../src/server/recovery/inspect-leveldb.js'
import { engineEntries } from '../../../src/store/backend/backend-view.js'
import { Prng } from '../../suites/simulation/world/prng.js'

test('ranges and lookups match those of LevelDB', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'read-only-level-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const prng = new Prng(Number(process.env.TEST_SEED))
  const randomKey = (): string => `key${prng.below(3000)}`
  const database = new Level(directory, {
    compression: false,
    writeBufferSize: 200_000,
    maxFileSize: 1,
  })
  await database.open()
  for (let round = 0; round < 60; round++) {
    const batch = database.batch()
    for (let count = 0; count < 100; count++) {
      if (prng.below(4) === 0) batch.del(randomKey())
      else batch.put(randomKey(), `${round} `.repeat(prng.below(1000)))
    }
    if (round === 30) batch.put('large', 'v'.repeat(300_000))
    await batch.write()
  }
  const expected = await database.iterator().all()
  await database.close()
  const segmentFiles = new SegmentDirectory(directory)
  const { engine, repairs } = inspectLevelDb({ disk: nodeDisk, directory, segmentFiles })
  expect(repairs).toEqual([])
  const text = (bytes?: Uint8Array): string | undefined => bytes && Buffer.from(bytes).toString()
  for (const [start = '', end = ''] of [['', 'z'], [randomKey(), randomKey()].sort()]) {
    const found: unknown[] = []
    for await (const entries of engineEntries(engine, {
      start: Buffer.from(start),
      end: Buffer.from(end),
    }))
      found.push(...entries.map(({ key, value }) => [text(key), text(value)]))
    expect(found).toEqual(expected.filter(([key]) => key >= start && key < end))
  }
  const values = new Map(expected)
  for (const key of Array.from({ length: 100 }, randomKey))
    expect(text(engine.get(Buffer.from(key)))).toBe(values.get(key))
})
