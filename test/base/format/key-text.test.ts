import { expect, test } from 'vitest'
import { keyText } from '../../../src/base/format/key-text.js'

test('keyText escapes backslashes and control characters, so that they can be told apart', () => {
  expect(keyText(Buffer.from('a\\x00\0'))).toBe('a\\\\x00\\x00')
})

test('keyText truncates only a key that exceeds the maximum length', () => {
  expect([4, 3].map((lengthMax) => keyText(Buffer.from('abcd'), lengthMax))).toEqual([
    'abcd',
    'ab…',
  ])
})
