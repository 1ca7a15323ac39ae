// Goal: the map stays sorted while blocks are split and emptied. Method: more keys than one block
// holds, compared with a sorted array.
import { expect, test } from 'vitest'
import { SortedMap } from '../../../src/core/auth/sorted-map.js'

test('finds, replaces and deletes keys across blocks', () => {
  const map = new SortedMap<string>()
  const keys = Array.from({ length: 2000 }, (_, at) => String((at * 7919) % 2000))
  for (const key of keys) map.set(key, 'replaced')
  for (const key of keys) map.set(key, key)
  const isKept = (key: string): boolean => !key.startsWith('1') && key !== '0'
  for (const key of ['', '55x', ...keys]) if (!keys.includes(key) || !isKept(key)) map.delete(key)
  const kept = keys.filter(isKept).sort()
  expect([...map.values()]).toEqual(kept)
  expect(kept.map((key) => map.floor(`${key}!`)?.value)).toEqual(kept)
  expect([map.floor('1999'), map.get('55x'), map.get('55')]).toEqual([undefined, undefined, '55'])
})
