import { expect, test } from 'vitest'
import { getWord, putWord } from '../../../src/base/bytes/words.js'

test('a word is stored little-endian, and read as an unsigned number', () => {
  const bytes = new Uint8Array(6)
  putWord(bytes, 1, 0xf4030201)
  expect([...bytes]).toEqual([0, 1, 2, 3, 0xf4, 0])
  expect(getWord(bytes, 1)).toBe(0xf4030201)
})
