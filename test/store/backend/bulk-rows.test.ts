// Goal: a bulk deletion reads like its single tombstones. Method: two row buffers are compared at every revision.

import { expect, test } from 'vitest'
import { encodeTombstone } from '../../../src/core/mvcc/stored-key-value.js'
import { RowBuffer } from '../../../src/store/backend/row-buffer.js'
import { arenaOf } from '../../base/keys/named-slots.js'

test('bulk tombstones have the positions and values of single ones', () => {
  const [bulk, single] = [new RowBuffer(), new RowBuffer()]
  const keys = ['a', 'b', 'c']
  for (const [main, sub] of [
    [2, 0],
    [2, 4],
    [4, 0],
  ] as const) {
    for (const buffer of [bulk, single]) buffer.append(main, sub, false, Uint8Array.of(main, sub))
    bulk.appendTombstones({ main, sub: sub + 1, keys: arenaOf(keys).list([0, 1, 2]) })
    for (const [at, key] of keys.entries())
      single.append(main, sub + 1 + at, true, encodeTombstone(key))
  }
  expect([...bulk.rows()]).toEqual([...single.rows()])
  for (let main = 1; main <= 5; main++) {
    for (let sub = 0; sub < 10; sub++) {
      expect(bulk.lowerBound(main, sub)).toBe(single.lowerBound(main, sub))
      expect(bulk.get(main, sub)).toEqual(single.get(main, sub))
    }
  }
})
