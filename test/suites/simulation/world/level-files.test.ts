import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { bytesFromLatin1, latin1FromBytes } from '../../../../src/base/bytes/latin1.js'
import { nodeDisk } from '../../../../src/platform/fs/disk.js'
import { LevelEngines } from '../../../../src/platform/leveldb/level-engines.js'
import type { EngineEntry, KeyValueEngine } from '../../../../src/ports/key-value-engine.js'
import { type Changes, readLevelFiles, writeLevelFiles } from './level-files.js'

// Goal: the files that the simulator corrupts are valid LevelDB files. Method: LevelDB itself opens
// them.
const base = join(import.meta.dirname, '../../../../.tmp')
mkdirSync(base, { recursive: true })
const parent = mkdtempSync(join(base, 'level-files-'))
afterAll(() => rmSync(parent, { recursive: true, force: true }))

const rows = (from: number, to: number, text: string): Changes =>
  Array.from({ length: to - from }, (_, at) => [
    `key${from + at}`,
    bytesFromLatin1(text.repeat(90)),
  ])

test('LevelDB and the simulator both read back the generated files', async () => {
  const content = {
    layers: [rows(0, 300, 'old'), [...rows(200, 250, 'new'), ['key7', undefined]] as Changes],
    logs: [
      [rows(240, 260, 'newer'), [['key8', undefined]] as Changes],
      // A record that spans several blocks.
      [[['key9', new Uint8Array(80_000).fill(65)]] as Changes, rows(400, 401, 'last')],
    ],
  }
  const expected = new Map<string, string>()
  for (const changes of [...content.layers, ...content.logs.flat()]) {
    for (const [key, value] of changes) {
      if (value === undefined) expected.delete(key)
      else expected.set(key, latin1FromBytes(value))
    }
  }
  writeLevelFiles(nodeDisk, join(parent, 'store'), content)
  const read = readLevelFiles(nodeDisk, join(parent, 'store'))
  expect(new Map([...read].map(([key, value]) => [key, latin1FromBytes(value)]))).toEqual(expected)
  const engine = await new Promise<KeyValueEngine>((resolve, reject) => {
    new LevelEngines(parent).open('store', (failure, opened) =>
      opened === undefined ? reject(failure) : resolve(opened),
    )
  })
  const iterator = engine.iterator({ start: new Uint8Array([0]), end: new Uint8Array([255]) })
  const found = await new Promise<readonly EngineEntry[]>((resolve, reject) => {
    iterator.next(1000, (failure, entries) =>
      failure === undefined ? resolve(entries) : reject(failure),
    )
  })
  iterator.close()
  expect(
    new Map(found.map(({ key, value }) => [latin1FromBytes(key), latin1FromBytes(value)])),
  ).toEqual(expected)
  await new Promise((resolve) => engine.close(resolve))
})
