// Goal: a key list previews any value on one line, with its size and lease. Method: fixed cases.
import { expect, test } from 'vitest'
import { summaryOf } from '../../../../console/data/keys/key-summary.js'

const entryOf = (value: string | Uint8Array) => ({
  key: 'YQ==',
  value: Buffer.from(value).toString('base64'),
  create_revision: '2',
  mod_revision: '2',
})

test.each([
  ['', '(empty)'],
  ['{\n  "a": 1\n}', '{ "a": 1 }'],
  [Uint8Array.of(0xff, 0xfe), '(binary)'],
  [Uint8Array.of(0, 1), '(binary)'],
  [`a${'é'.repeat(100)}`, `a${'é'.repeat(59)}…`],
])('%j is previewed as %j', (value, preview) => {
  expect(summaryOf(entryOf(value)).preview).toBe(preview)
})

test('the size is in bytes, and the lease in hex', () => {
  expect(summaryOf({ ...entryOf('é'), lease: '255' })).toMatchObject({ valueBytes: 2, lease: 'ff' })
  expect(summaryOf(entryOf('a')).lease).toBeUndefined()
})
