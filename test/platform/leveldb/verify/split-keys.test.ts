// Goal: exactly the keys that span two tables of one level are found. Method: table boundaries as
// in a manifest, and a fake database that records the rewrite.
import { expect, test } from 'vitest'
import type { Database } from '../../../../src/platform/leveldb/binding/level-iterator.js'
import type { TableEnds } from '../../../../src/platform/leveldb/format/manifest-reader.js'
import { rewriteKeys, splitKeysOf } from '../../../../src/platform/leveldb/verify/split-keys.js'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const text = (value: Uint8Array): string => new TextDecoder().decode(value)

const ends = (level: number, first: string, last: string): TableEnds => ({
  level,
  keys: [bytes(`${first}........`), bytes(`${last}........`)],
})

test('a key on the boundary of two tables in one level is found', () => {
  const tables = [
    ends(0, 'a', 'c'),
    ends(0, 'c', 'd'),
    ends(1, 'a', 'b'),
    ends(1, 'e', 'k'),
    ends(1, 'k', 'k'),
    ends(1, 'k', 'm'),
    ends(2, 'b', 'b'),
    ends(2, 'm', 'n'),
  ]
  const split = splitKeysOf({ ends: new Map(tables.map((table, number) => [number, table])) })
  expect(split.map(text)).toEqual(['k'])
})

test('split keys are rewritten with their current value or tombstone', async () => {
  const written: string[] = []
  const database = {
    getSync: (key: Uint8Array) => (text(key) === 'gone' ? undefined : bytes('value')),
    batch: () => ({
      del: (key: Uint8Array) => written.push(`delete ${text(key)}`),
      put: (key: Uint8Array, value: Uint8Array) => written.push(`${text(key)}=${text(value)}`),
      write: async () => written.push('written'),
    }),
  } as unknown as Database
  await rewriteKeys(database, [])
  expect(written).toEqual([])
  await rewriteKeys(database, [bytes('gone'), bytes('there')])
  expect(written).toEqual(['delete gone', 'there=value', 'written'])
})
