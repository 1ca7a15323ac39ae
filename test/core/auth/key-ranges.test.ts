// Goal: an empty key range grants no permission. Method: an empty range alone and among others.
import { expect, test } from 'vitest'
import { coverTogether, KeyRanges, keyRange } from '../../../src/core/auth/key-ranges.js'

test('an empty key range is ignored', () => {
  const empty = { start: 'b', end: 'b' }
  expect(new KeyRanges([empty]).endAfter('b')).toBeUndefined()
  const ranges = new KeyRanges([keyRange('a', ''), empty, keyRange('c', 'e'), keyRange('c', 'd')])
  expect(['a', 'b', 'c', 'd', 'e'].filter((key) => ranges.endAfter(key) !== undefined)).toEqual([
    'a',
    'c',
    'd',
  ])
  expect([
    coverTogether([ranges], empty),
    coverTogether([ranges], { start: 'c', end: 'e' }),
  ]).toEqual([false, true])
})

test('a range may be covered by several sets in turn, but not across a gap', () => {
  const sets = [
    new KeyRanges([keyRange('a', 'c'), keyRange('e', 'g'), keyRange('h', 'j')]),
    new KeyRanges([keyRange('b', 'e')]),
  ]
  const ends = ['c', 'e', 'g', 'h', 'i']
  expect(ends.filter((end) => coverTogether(sets, keyRange('a', end)))).toEqual(['c', 'e', 'g'])
})
