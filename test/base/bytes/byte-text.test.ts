// Goal: any bytes round-trip through a string. Method: random bytes mixed with valid UTF-8,
// compared with Node's decoder where they are valid.
import { isUtf8 } from 'node:buffer'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { bytesFromText, textFromBytes } from '../../../src/base/bytes/byte-text.js'
import { compareGo, quoteExact, quoteGo } from '../../../src/base/format/go-json.js'

const piece = fc.oneof(
  fc.uint8Array({ maxLength: 3 }),
  fc.string({ unit: 'binary', maxLength: 2 }).map((text) => Buffer.from(text)),
  fc.constantFrom(
    ...[
      [0xe2, 0x82],
      [0xc0, 0x80],
      [0xed, 0xa0, 0x80],
      [0xf4, 0x90, 0x80, 0x80],
      [0xef, 0xbf, 0xbd],
    ].map((bytes) => Uint8Array.from(bytes)),
  ),
)
const bytes = fc.array(piece, { maxLength: 6 }).map((pieces) => Buffer.concat(pieces))

test('any bytes round-trip through a string', () => {
  fc.assert(
    fc.property(bytes, (given) => {
      const text = textFromBytes(given)
      expect(Buffer.from(bytesFromText(text)).equals(given)).toBe(true)
      if (text.isWellFormed()) expect(text).toBe(given.toString('utf8'))
    }),
  )
})

test('long input round-trips too', () => {
  const given = Buffer.alloc(20_000, Buffer.from([0xf0, 0x9f, 0x98, 0x80, 0xff, 0x41]))
  expect(Buffer.from(bytesFromText(textFromBytes(given))).equals(given)).toBe(true)
})

test('each invalid UTF-8 byte becomes one character, as in Go', () => {
  expect(textFromBytes(Uint8Array.of(0x61, 0xe2, 0x82, 0x62))).toBe('a\udce2\udc82b')
  expect(Buffer.from(bytesFromText('\ud800\udc00\udc41\ud800')).toString('hex')).toBe(
    'f0908080efbfbdefbfbd',
  )
})

/**
 * Reference decoder: the shortest valid UTF-8 prefix is a character, and any other byte is escaped.
 */
function signs(given: Buffer): string {
  let text = ''
  for (let at = 0; at < given.length; ) {
    const lengths = [1, 2, 3, 4].filter((length) => at + length <= given.length)
    const length = lengths.find((one) => isUtf8(given.subarray(at, at + one)))
    if (length === undefined) text += String.fromCharCode(0xdc00 + (given[at] ?? 0))
    else text += given.toString('utf8', at, at + length)
    at += length ?? 1
  }
  return text
}

test('valid and invalid sequences are distinguished exactly as UTF-8 defines', () => {
  const first = [0x7f, 0x80, 0xc1, 0xc2, 0xdf, 0xe0, 0xe1, 0xec, 0xed, 0xee, 0xef, 0xf0, 0xf1]
  const second = [0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc0]
  const third = [0x7f, 0x80, 0xbf, 0xc0]
  const given = [...first, 0xf3, 0xf4, 0xf5].flatMap((a) =>
    second.flatMap((b) =>
      third.flatMap((c) =>
        [[], [0x7f], [0xbf], [0xc0]].map((end) => Buffer.from([0xff, a, b, c, ...end])),
      ),
    ),
  )
  expect(given.map(textFromBytes)).toEqual(given.map(signs))
})

test('strings are ordered by their bytes', () => {
  const texts = ['', 'a', 'é', '\uffff', '😀'].flatMap((text) => [
    Buffer.from(text),
    ...[[0xff], [0xc3], [0xff, 0x61], [0xff, 0xff]].map((end) =>
      Buffer.from([...Buffer.from(text), ...end]),
    ),
  ])
  for (const a of texts)
    for (const b of texts)
      expect(compareGo(textFromBytes(a), textFromBytes(b))).toBe(Buffer.compare(a, b))
  fc.assert(
    fc.property(bytes, bytes, (a, b) => {
      expect(compareGo(textFromBytes(a), textFromBytes(b))).toBe(Buffer.compare(a, b))
    }),
  )
})

test('quoteGo replaces an invalid byte, and quoteExact preserves it', () => {
  const text = textFromBytes(Uint8Array.of(0x3c, 0xff))
  expect(quoteGo(text)).toBe('"\\u003c\\ufffd"')
  expect(quoteExact(text)).toBe('"\\u003c\\udcff"')
  expect(JSON.parse(quoteExact(text))).toBe(text)
})
