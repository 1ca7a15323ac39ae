// Goal: no password of a URL is printed, and nothing else changes. Method: tables, and JSON lines with random passwords.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { redactUrlPasswords } from '../../../src/base/format/redact-url-passwords.js'
import { redactingLog } from '../../../src/platform/log/redacting-log.js'

test.each([
  ['http://ann:sesame@h:1/x', 'http://ann:***@h:1/x'],
  [
    'a=http://h:1,b=https://u:p@h:2,c=http://v:q@h',
    'a=http://h:1,b=https://u:***@h:2,c=http://v:***@h',
  ],
  ['parse "http://ann@corp:p/s#"w@s@h": invalid', 'parse "http://ann@corp:***@h": invalid'],
  ['http://:1234@[::1]:2', 'http://:***@[::1]:2'],
])('masks %s', (text, expected) => {
  expect(redactUrlPasswords(text)).toBe(expected)
})

test.each([
  'http://ann@h:1',
  'http://h:1/v2/keys/ann@corp',
  'http://[::1]:1/ann@corp',
  'http://h:1 for ann@corp',
  '{"url":"http://h:1","user":"ann@corp"}',
])('keeps %s', (text) => {
  expect(redactUrlPasswords(text)).toBe(text)
})

test('a JSON line stays valid', () => {
  const password = fc.string({ unit: fc.constantFrom(...'ab@:"\\,}%#é\0') })
  fc.assert(
    fc.property(password, (secret) => {
      const line = JSON.stringify({ urls: [`http://u:${secret}@h:1`], user: 'ann@corp' })
      const expected = { urls: ['http://u:***@h:1'], user: 'ann@corp' }
      expect(JSON.parse(redactUrlPasswords(line))).toEqual(expected)
    }),
  )
})

test('the log of an embedding program gets no password either', () => {
  const lines: unknown[] = []
  const write = (...line: unknown[]): void => void lines.push(line)
  const target = { isDebugEnabled: false, debug: write, info: write, warn: write, error: write }
  const [url, masked] = ['http://u:p@h', 'http://u:***@h']
  redactingLog(target).warn(url, { urls: [url], error: new Error(url), count: 1 })
  expect(lines).toEqual([[masked, { urls: [masked], error: new Error(masked), count: 1 }]])
})
