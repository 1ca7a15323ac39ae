// Goal: base64 is encoded and decoded as in Go. Method: compare with Node's encoder on random
// bytes, and try invalid input.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { base64FromBytes, bytesFromBase64 } from '../../../src/base/bytes/base64.js'

test('bytes round-trip, and encode as in Node.js', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), (bytes) => {
      const text = Buffer.from(bytes).toString('base64')
      expect(base64FromBytes(bytes)).toBe(text)
      expect(bytesFromBase64(text)).toEqual(bytes)
    }),
  )
})

test('line breaks are ignored, and other invalid input is rejected', () => {
  expect(bytesFromBase64('YW\r\nJj\n')).toEqual(new Uint8Array([97, 98, 99]))
  for (const text of ['a', 'YW', 'YQ=', 'Y===', '====', 'YW J', 'YW-_', 'YQ==YQ=='])
    expect(bytesFromBase64(text), text).toBeUndefined()
})
