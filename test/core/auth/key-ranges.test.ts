// Goal: an empty key range grants no permission. Method: an empty range alone and among others.
import { expect, test } from 'vitest'
import { KeyRanges, keyRange } from '../../../src/core/auth/key-ranges.js'

test('an empty key range is ignored', () => {
  const empty = { start: 'b', end: 'b' }
  expect(new KeyRanges([empty]).hasKey('b')).toBe(false)
  const ranges = new KeyRanges([keyRange('a', ''), empty, keyRange('c', 'e'), keyRange('c', 'd')])
  expect(['a', 'b', 'c', 'd', 'e'].filter((key) => ranges.hasKey(key))).toEqual(['a', 'c', 'd'])
  expect([ranges.covers(empty), ranges.covers({ start: 'c', end: 'e' })]).toEqual([false, true])
})
