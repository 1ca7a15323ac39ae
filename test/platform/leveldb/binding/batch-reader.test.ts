// Goal: no deletion comes into a table of LevelDB while a read of many keys from before it holds a snapshot. Method: a
// database that ends its reads when the test says so.
import { expect, test } from 'vitest'
import { BatchReader } from '../../../../src/platform/leveldb/binding/batch-reader.js'
import type { Database } from '../../../../src/platform/leveldb/binding/level-iterator.js'

const KEY = Uint8Array.of(1)
const VALUE = Uint8Array.of(2)
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

test('writes and compactions wait for the reads before them, and later reads hold up neither', async () => {
  const ends: ((values: readonly Uint8Array[]) => void)[] = []
  const database = {
    getMany: () => new Promise<readonly Uint8Array[]>((resolve) => ends.push(resolve)),
    getSync: () => VALUE,
  }
  const reads = new BatchReader(database as unknown as Database)
  const events: string[] = []
  const write = (name: string) => async () => {
    events.push(name)
  }
  await reads.beforeWrite(write('first write'))
  const read = reads.read([KEY])
  const second = reads.beforeWrite(write('second write'))
  void reads.read([KEY])
  await settled()
  expect(events).toEqual(['first write'])
  ends[0]?.([VALUE])
  expect(await read).toEqual([VALUE])
  await second
  expect(events).toEqual(['first write', 'second write'])

  const compaction = reads.runCompaction(write('compaction'))
  // No snapshot: it need not end before the compaction begins.
  expect(await reads.read([KEY, KEY])).toEqual([VALUE, VALUE])
  expect(ends).toHaveLength(2)
  expect(events).toHaveLength(2)
  ends[1]?.([VALUE])
  await compaction
  expect(events.at(-1)).toBe('compaction')
  void reads.read([KEY])
  expect(ends).toHaveLength(3)
})
